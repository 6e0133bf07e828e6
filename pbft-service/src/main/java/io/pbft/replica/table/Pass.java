package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The stored position of the pass through a table that follows an activation.
 *
 * @param processed the rows and entries so far
 * @param next the key at which the pass through the rows continues
 */
record Pass(Phase phase, long processed, Bytes next) {
    private static final int HEADER_BYTES = 1 + Long.BYTES;

    /** The first letter of each name is stored. */
    enum Phase {
        VERIFYING,
        CONVERTING,
        DROPPING,
        FINISHED
    }

    static Optional<Pass> read(StateView view, String table) {
        return view.get(Layout.path(Layout.PASSES, table)).flatMap(Pass::decode);
    }

    static Optional<Pass> decode(Bytes value) {
        return Stream.of(Phase.values())
                .filter(phase -> value.size() >= HEADER_BYTES && phase.name().charAt(0) == value.get(0))
                .findFirst()
                .map(phase ->
                        new Pass(phase, value.asReadOnlyBuffer().getLong(1), value.slice(HEADER_BYTES, value.size())));
    }

    void store(State state, String table) {
        state.put(Layout.path(Layout.PASSES, table), encode());
    }

    Bytes encode() {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
        header.put((byte) phase.name().charAt(0)).putLong(processed);
        return Bytes.wrap(header.array()).concat(next);
    }

    boolean isFinished() {
        return phase == Phase.FINISHED;
    }
}

package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.GenesisRegistry;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Tracks the sequence number after which the {@link Registry} is active. Not thread-safe. */
final class RegistryActivation {
    private static final byte AFTER = 'A';

    private final GenesisRegistry founders;
    private final int window;

    /** The sequence number after which the registry is active. */
    private long after;

    /** Whether {@code Begin} was executed since the last checkpoint. */
    private boolean begun;

    private boolean noticed;

    RegistryActivation(GenesisRegistry founders, int window) {
        this.founders = founders;
        this.window = window;
        this.after = founders.after();
    }

    long after() {
        return after;
    }

    boolean isInForce(long seq) {
        return founders.exist() && seq > after;
    }

    long awaited(long lastExecuted) {
        return lastExecuted < after && after != GenesisRegistry.NOT_YET ? after : 0;
    }

    boolean hasBegun(long lastExecuted) {
        boolean has = !noticed && founders.after() == GenesisRegistry.NOT_YET && isInForce(lastExecuted + 1);
        noticed |= has;
        return has;
    }

    boolean acceptsAdminRequests(long lastExecuted) {
        return isInForce(lastExecuted + 1) || (founders.exist() && after == GenesisRegistry.NOT_YET);
    }

    void begin(long seq) {
        if (after == GenesisRegistry.NOT_YET) {
            after = seq + window;
            begun = true;
        }
    }

    void drain(Map<Bytes, Optional<Bytes>> changes) {
        if (begun) {
            changes.put(
                    Bytes.wrap(new byte[] {AFTER}),
                    Optional.of(Bytes.wrap(
                            ByteBuffer.allocate(Long.BYTES).putLong(after).array())));
            begun = false;
        }
    }

    void load(List<StateView.Entry> entries) {
        begun = false;
        after = founders.after();
        for (StateView.Entry entry : entries) {
            if (entry.key().get(0) == AFTER) {
                after = entry.value().asReadOnlyBuffer().getLong();
            }
        }
    }
}

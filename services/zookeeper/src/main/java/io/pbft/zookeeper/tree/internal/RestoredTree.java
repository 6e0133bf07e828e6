package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import java.util.List;
import java.util.Optional;

/** Adapts a tree from a backup to the clients that kept using the original cluster after that backup. */
public final class RestoredTree {
    /** 2025-01-01T00:00:00Z. */
    private static final long ORIGIN_MILLIS = 1_735_689_600_000L;

    /** Exceeds the write rate of a cluster. At this rate, the clock reaches {@link #CLOCK_ZXID_MAX} after 114 years. */
    private static final long ZXIDS_PER_MILLI = 10_000;

    /** A session ID has 56 bits for its zxid. Half of them remain even if the clock of a restore is wrong. */
    private static final long CLOCK_ZXID_MAX = 1L << 55;

    /** The jump if the clock is behind, which equals one epoch of ZooKeeper. */
    private static final long JUMP_MIN = 1L << 32;

    private static final int SCAN_ENTRIES = 256;

    private RestoredTree() {}

    /**
     * Moves the tree to a zxid that no client has seen. The backup may have been restored before, so the zxid derives from
     * the time. Does nothing if the service has never been used.
     */
    public static void advance(State state, long nowMillis) {
        state.get(Keys.COUNTERS).flatMap(RestoredTree::decodeCounters).ifPresent(counters -> {
            advance(counters, state, nowMillis);
            state.put(Keys.COUNTERS, counters.encode());
            revokeSessions(state);
        });
    }

    /** An embedded replica may use the name of this service for a different one, whose entries must not change. */
    private static Optional<TreeCounters> decodeCounters(Bytes value) {
        try {
            return Optional.of(TreeCounters.decode(value));
        } catch (MalformedMessage differentService) {
            return Optional.empty();
        }
    }

    /** Advances the counters, which the caller must store, and empties the log. */
    static void advance(TreeCounters counters, State state, long nowMillis) {
        long byClock = Math.min((nowMillis - ORIGIN_MILLIS) * ZXIDS_PER_MILLI, CLOCK_ZXID_MAX);
        counters.lastZxid = Math.max(counters.lastZxid + JUMP_MIN, byClock);
        TreeLog.clear(state, counters);
    }

    /**
     * A client that resumed its session would not notice that its later locks and the changes that it has watched are gone.
     * Without its key, the session is reported as expired, and keeps its ephemeral nodes until its timeout.
     */
    private static void revokeSessions(State state) {
        List<StateView.Entry> page = state.scan(Keys.SESSIONS, Keys.SESSIONS, SCAN_ENTRIES);
        while (!page.isEmpty()) {
            for (StateView.Entry entry : page) {
                SessionRecord old = TreeCodec.decodeSession(entry.value());
                SessionRecord revoked = new SessionRecord(
                        old.client(), old.frontEndId(), old.generation(), old.timeoutMillis(), Bytes.EMPTY);
                state.put(entry.key(), TreeCodec.encode(revoked));
            }
            Bytes next = StateBuffer.keyPlusZeroByte(page.get(page.size() - 1).key());
            page = state.scan(Keys.SESSIONS, next, SCAN_ENTRIES);
        }
    }
}

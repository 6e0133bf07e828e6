package io.pbft.replica.frontend;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;

/**
 * A replicated clock for expiring sessions and leases. A <i>speaker</i> is one run of a front end, identified by a
 * random number.
 *
 * <p>Only the heartbeats of speakers advance the clock. Each step is the minimum of the elapsed agreed time, the time
 * that elapsed on the speaker's own clock, and {@link #STEP_MILLIS_MAX}. Neither a faulty primary nor a faulty front
 * end can therefore speed it up alone, and an outage does not count against sessions.
 *
 * <p>An instance is valid during one operation. Not thread-safe.
 */
public final class SessionClock {
    public static final int STEP_MILLIS_MAX = 1_250;

    /** The maximum number of speakers, including those that have stopped but have not been evicted yet. */
    public static final int FRONT_ENDS_MAX = 256;

    /** The idle time after which a service should evict a speaker. */
    public static final int EVICTION_MILLIS = 60_000;

    /** The clock's counters, which the service stores together with its own. */
    public static final class Counters {
        private long clockMillis;
        private long lastHeartbeatMillis;
        private int frontEndCount;

        /** Creates the counters of a clock that has received no heartbeat. */
        public Counters() {}

        public static Counters read(WireReader in) {
            Counters counters = new Counters();
            counters.clockMillis = in.i64("clock");
            counters.lastHeartbeatMillis = in.i64("beat");
            counters.frontEndCount = in.u32("speakers", Integer.MAX_VALUE);
            return counters;
        }

        public void write(WireWriter out) {
            out.i64(clockMillis);
            out.i64(lastHeartbeatMillis);
            out.u32(frontEndCount);
        }

        /** Returns the value of the clock, which starts at 0. */
        public long millis() {
            return clockMillis;
        }

        /** Returns the number of registered speakers. */
        public int frontEndCount() {
            return frontEndCount;
        }
    }

    /** A speaker and the distance between the clock and its last heartbeat. */
    public record FrontEndIdleTime(long frontEndId, long idleMillis) {}

    private final State state;
    private final Bytes prefix;
    private final Counters counters;

    /** Creates a clock that stores each speaker under {@code prefix} and updates {@code counters} in place. */
    public SessionClock(State state, Bytes prefix, Counters counters) {
        this.state = state;
        this.prefix = prefix;
        this.counters = counters;
    }

    /**
     * Records a heartbeat and advances the clock. The first heartbeat of a speaker only registers it.
     *
     * @param ownMillis the speaker's monotonic clock when it sent the heartbeat
     * @param timeMillis the agreed time of the operation
     * @throws IllegalStateException if there are too many speakers, or if the speaker belongs to a different client
     */
    public void heartbeat(long frontEndId, long ownMillis, int client, long timeMillis) {
        Optional<FrontEndRecord> known = state.get(key(frontEndId)).map(FrontEndRecord::decode);
        if (known.isEmpty() && counters.frontEndCount >= FRONT_ENDS_MAX) {
            throw new IllegalStateException("there are " + FRONT_ENDS_MAX + " front ends, which is as many as may be");
        }
        if (known.isPresent() && known.get().client() != client) {
            throw new IllegalStateException("this front end is another client's");
        }
        if (known.isPresent()) {
            long frontEndMillis =
                    ownMillis - known.get().localMillis() + known.get().sessionClockMillis() - counters.clockMillis;
            long agreed = timeMillis - counters.lastHeartbeatMillis;
            counters.clockMillis += Math.max(0, Math.min(STEP_MILLIS_MAX, Math.min(frontEndMillis, agreed)));
        } else {
            counters.frontEndCount++;
        }
        counters.lastHeartbeatMillis = timeMillis;
        state.put(key(frontEndId), new FrontEndRecord(client, counters.clockMillis, ownMillis).encode());
    }

    /** Returns whether the speaker has sent a heartbeat as this cluster client and has not been evicted since. */
    public boolean isRegistered(long frontEndId, int client) {
        return state.get(key(frontEndId))
                .map(FrontEndRecord::decode)
                .filter(known -> known.client() == client)
                .isPresent();
    }

    /** Returns all registered speakers in the order of their keys. */
    public List<FrontEndIdleTime> frontEndIdleTimes() {
        return state.scan(prefix, prefix, FRONT_ENDS_MAX).stream()
                .map(entry -> new FrontEndIdleTime(
                        entry.key().getLong(prefix.size()),
                        counters.clockMillis
                                - FrontEndRecord.decode(entry.value()).sessionClockMillis()))
                .toList();
    }

    /** Removes a registered speaker. The caller must also discard the speaker's {@link Upload}. */
    public void evictFrontEnd(long frontEndId) {
        state.delete(key(frontEndId));
        counters.frontEndCount--;
    }

    private Bytes key(long frontEndId) {
        WireWriter out = new WireWriter();
        out.raw(prefix);
        out.i64(frontEndId);
        return out.toBytes();
    }
}

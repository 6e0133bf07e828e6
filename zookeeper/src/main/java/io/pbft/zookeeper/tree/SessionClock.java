package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The replicated clock that expires the sessions of failed front ends.
 *
 * <p>Only heartbeats advance it. Each step is the minimum of the elapsed agreed time, the time that elapsed on the
 * front end's clock, and {@link #STEP_MILLIS_MAX}. Neither a faulty primary nor a faulty front end can therefore speed
 * it up alone, and an outage does not count against sessions.
 *
 * <p>A session's idle time is the distance between this clock and the last heartbeat of its front end. Not thread-safe.
 */
final class SessionClock {
    static final int STEP_MILLIS_MAX = 1_250;

    /**
     * How long a front end may respond to clients after it sent a heartbeat. This is added to each session timeout, so
     * that the front end has stopped responding before a session expires.
     */
    static final int LEASE_MILLIS = 2_000;

    /** The maximum number of speakers, including those that stopped within the last minute. */
    private static final int SPEAKERS_MAX = 256;

    private static final int EVICTION_MILLIS = 60_000;

    private final Draft draft;
    private final TreeCounters counters;

    SessionClock(Draft draft, TreeCounters counters) {
        this.draft = draft;
        this.counters = counters;
    }

    /** Records a heartbeat and advances the clock. */
    void beat(TreeRequest.Beat beat, int client, long timeMillis) {
        Optional<Speaker> known = draft.get(Keys.speaker(beat.speaker())).map(Speaker::decode);
        if (known.isEmpty() && counters.speakers >= SPEAKERS_MAX) {
            throw new IllegalStateException("there are " + SPEAKERS_MAX + " front ends, which is as many as may be");
        }
        if (known.isPresent() && known.get().client() != client) {
            throw new IllegalStateException("this front end is another client's");
        }
        if (known.isPresent()) {
            long own =
                    beat.clockMillis() - known.get().ownMillis() + known.get().atMillis() - counters.clockMillis;
            long agreed = timeMillis - counters.beatMillis;
            counters.clockMillis += Math.max(0, Math.min(STEP_MILLIS_MAX, Math.min(own, agreed)));
        } else {
            counters.speakers++;
        }
        counters.beatMillis = timeMillis;
        draft.put(Keys.speaker(beat.speaker()), new Speaker(client, counters.clockMillis, beat.clockMillis()).encode());
    }

    /** Returns whether the speaker has sent a recent heartbeat as this cluster client. */
    boolean isRegistered(long speaker, int client) {
        return draft.get(Keys.speaker(speaker))
                .map(Speaker::decode)
                .filter(known -> known.client() == client)
                .isPresent();
    }

    /**
     * Returns up to {@code limit} expired sessions. Also removes speakers that have no sessions and have been idle for
     * a minute.
     */
    List<Long> expired(int limit) {
        List<Long> expired = new ArrayList<>();
        for (Bytes key : draft.keys(Keys.SPEAKERS, Keys.SPEAKERS, SPEAKERS_MAX)) {
            long speaker = Keys.number(key, 0);
            long idle = counters.clockMillis
                    - draft.get(key).map(Speaker::decode).orElseThrow().atMillis();
            Bytes timeouts = Keys.timeouts(speaker);
            List<Bytes> sessions = idle <= LEASE_MILLIS ? List.of() : draft.keys(timeouts, timeouts, limit);
            for (Bytes session : sessions) {
                if (expired.size() < limit && idle > Keys.number(session, 1) + LEASE_MILLIS) {
                    expired.add(Keys.number(session, 2));
                }
            }
            if (idle > EVICTION_MILLIS && sessions.isEmpty()) {
                draft.delete(key);
                new Upload(draft, speaker).discard();
                counters.speakers--;
            }
        }
        return expired;
    }
}

package io.pbft.guest.machine;

import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The forwarders of one guest. Sessions expire by a clock that advances by a bounded amount per step, so that an outage
 * of the cluster does not count as a forwarder's silence.
 */
final class Sessions {
    static final long TIMEOUT_MILLIS = 30_000;
    static final long CLOCK_STEP_MILLIS_MAX = 1_250;

    /** One forwarder's sequence of steps. */
    static final class Session {
        final long id;
        final int client;

        /** Distinguishes this session's connections in the guest's kernel. It is positive and never reused. */
        final int serial;

        long nextStepNumber;
        long lastSeenMillis;

        /** Whether the forwarder was notified of waiting output since its last step. */
        boolean notified;

        private Session(long id, int client, int serial) {
            this.id = id;
            this.client = client;
            this.serial = serial;
        }
    }

    private final List<Session> sessions = new ArrayList<>();
    private int lastSerial;
    private long clockMillis;
    private long lastAgreedMillis;

    /** Returns the session that {@code step} continues or begins, or null if the step is out of sequence. */
    @Nullable
    Session admitStep(GuestRequest.Step step, int client) {
        Session session = find(step, client);
        if (step.number() != (session == null ? 0 : session.nextStepNumber)) {
            return null;
        }
        if (session == null) {
            session = new Session(step.session(), client, Math.incrementExact(lastSerial));
            lastSerial = session.serial;
            sessions.add(session);
        }
        session.nextStepNumber++;
        session.notified = false;
        return session;
    }

    /** Restarts the timeout of the session that {@code step} continues, and returns whether that changed anything. */
    boolean keepAlive(GuestRequest.Step step, int client) {
        Session session = find(step, client);
        if (session == null || session.lastSeenMillis == clockMillis) {
            return false;
        }
        session.lastSeenMillis = clockMillis;
        return true;
    }

    private @Nullable Session find(GuestRequest.Step step, int client) {
        return sessions.stream()
                .filter(known -> known.id == step.session() && known.client == client)
                .findFirst()
                .orElse(null);
    }

    /**
     * Advances the clock, and removes the sessions that have expired.
     *
     * @param active the session of the current step
     * @param last whether {@code active} ends with this step
     * @return the serial numbers of the removed sessions
     */
    List<Integer> advanceClockAndExpire(long timeMillis, @Nullable Session active, boolean last) {
        clockMillis += Math.max(0, Math.min(CLOCK_STEP_MILLIS_MAX, timeMillis - lastAgreedMillis));
        lastAgreedMillis = timeMillis;
        if (active != null) {
            active.lastSeenMillis = clockMillis;
        }
        List<Integer> ended = new ArrayList<>();
        for (Session session : sessions) {
            if (clockMillis - session.lastSeenMillis > TIMEOUT_MILLIS || (last && session.equals(active))) {
                ended.add(session.serial);
            }
        }
        sessions.removeIf(session -> ended.contains(session.serial));
        if (sessions.size() > GuestLimits.SESSIONS_MAX) {
            // Failing the step would also undo the clock, so a table of dead sessions would never empty.
            ended.add(evictLongestIdle());
        }
        return ended;
    }

    private int evictLongestIdle() {
        Session oldest = sessions.get(0);
        for (Session session : sessions) {
            oldest = session.lastSeenMillis < oldest.lastSeenMillis ? session : oldest;
        }
        sessions.remove(oldest);
        return oldest.serial;
    }

    List<Session> all() {
        return sessions;
    }

    void put(WireWriter out) {
        out.u32(lastSerial);
        out.i64(clockMillis);
        out.i64(lastAgreedMillis);
        FieldCodec.putList(out, sessions, session -> {
            out.i64(session.id);
            out.u32(session.client);
            out.u32(session.serial);
            out.i64(session.nextStepNumber);
            out.i64(session.lastSeenMillis);
            out.bool(session.notified);
        });
    }

    void read(WireReader in) {
        lastSerial = FieldCodec.readNonNegativeInt(in, "serial");
        clockMillis = in.i64("clock");
        lastAgreedMillis = in.i64("time");
        sessions.addAll(FieldCodec.readList(in, "sessions", GuestLimits.SESSIONS_MAX, () -> {
            Session session = new Session(
                    in.signedI64("id"),
                    FieldCodec.readNonNegativeInt(in, "client"),
                    FieldCodec.readNonNegativeInt(in, "serial"));
            session.nextStepNumber = in.i64("step");
            session.lastSeenMillis = in.i64("seen");
            session.notified = in.bool("notified");
            return session;
        }));
    }
}

package io.pbft.replica.core.state;

import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.replica.core.Input;
import java.util.Map;
import java.util.TreeMap;

/**
 * Slows down a client whose operations are expensive to execute, so that it cannot take most of the execution time from
 * other clients (rule: paced clients). Not thread-safe.
 *
 * <p>A client's <em>turn</em> is the execution of its requests in one batch. After an expensive turn, the primary
 * <em>pauses</em> the client, which means that it proposes none of the client's requests for a time that grows with the
 * work. The client's next turn has only one request, and for a minute the client may have requests in only one batch at
 * a time.
 *
 * <p>To a backup, such a pause looks like censorship. Each backup therefore measures the same turn and <em>excuses</em>
 * the pause by not running its timers for that client. The measured steps differ between replicas, so a backup allows
 * for a primary that counts twice as many. It excuses a pause from half the work at which a primary starts one, and for
 * twice as long.
 */
public final class ClientPacing {
    /**
     * The shortest pause. It gives the primary time to read and propose the requests that arrived from other clients
     * while it was executing the turn.
     */
    private static final int PAUSE_TICKS_MIN = 3;

    /**
     * Roughly the most work that a turn can do within the batch budget. Work up to this amount lengthens the pause only
     * if a different client had a turn in the last {@link #BUSY_MILLIS}.
     */
    private static final long BUDGETED_STEPS = 20_000_000;

    private static final long STEPS_PER_MILLI = 100_000;
    private static final int MEMORY_MILLIS = 60_000;
    private static final int BUSY_MILLIS = 250;
    private static final int MARGIN = 2;

    private static final class Pace {
        long turnTick = -1;
        boolean wasTurnExpensive;
        long pausedUntilTick;
        long excusedUntilTick;
        long limitedUntilTick;
        long forgetAtTick;
    }

    private final Map<Integer, Pace> paces = new TreeMap<>();
    private final Pace unpaced = new Pace();
    private final int tickMillis;
    private final long memoryTicks;
    private long tick;
    private long wallMillis;
    private int lastClient = -1;
    private long lastClientTick = Long.MIN_VALUE / 2;
    private long otherClientTick = Long.MIN_VALUE / 2;

    ClientPacing(int tickMillis) {
        this.tickMillis = tickMillis;
        this.memoryTicks = MEMORY_MILLIS / tickMillis;
    }

    /**
     * Advances the time, and shortens the pauses that started since the previous tick. A pause is computed from
     * {@link #STEPS_PER_MILLI}, but real steps can be much faster. The wall time between the two ticks includes the
     * turn, so the pause is cut to that time, though not below {@link #PAUSE_TICKS_MIN}.
     */
    public void tick(long newTick, long newWallMillis) {
        long latest = tick + Math.max(PAUSE_TICKS_MIN, (newWallMillis - wallMillis) / tickMillis);
        for (Pace pace : paces.values()) {
            if (pace.turnTick == tick && pace.wasTurnExpensive) {
                pace.pausedUntilTick = Math.min(pace.pausedUntilTick, latest);
            }
        }
        tick = newTick;
        wallMillis = newWallMillis;
        paces.values().removeIf(pace -> pace.forgetAtTick < newTick);
    }

    /**
     * Records that the running batch has a request of the client. If the client {@link #isPaced}, the caller must skip
     * requests that were already executed, so that a primary cannot fake a turn by replaying one.
     */
    public void onTurn(int client) {
        if (client != lastClient) {
            otherClientTick = lastClientTick;
            lastClient = client;
        }
        lastClientTick = tick;
        Pace pace = paces.get(client);
        if (pace != null) {
            pace.wasTurnExpensive &= pace.turnTick == tick;
            pace.turnTick = tick;
        }
    }

    /**
     * Records the work of a turn. This always extends the time that a backup excuses. It starts a pause only if the
     * turn was expensive and a different client had a turn in the last minute, so a client that has the cluster to
     * itself is not slowed down.
     */
    public void onWork(int client, long steps) {
        Pace pace = paces.computeIfAbsent(client, unused -> new Pace());
        pace.turnTick = tick;
        pace.excusedUntilTick = Math.max(pace.excusedUntilTick, tick + PAUSE_TICKS_MIN + pauseTicks(MARGIN * steps));
        pace.forgetAtTick = pace.excusedUntilTick + MARGIN * memoryTicks;
        long otherTick = client == lastClient ? otherClientTick : lastClientTick;
        if (steps >= MARGIN * Input.WorkMeasured.STEPS_MIN && tick - otherTick < memoryTicks) {
            pace.wasTurnExpensive = true;
            long freeSteps = tick - otherTick <= BUSY_MILLIS / tickMillis ? 0 : BUDGETED_STEPS;
            // The timers of services are paced like one client, but backups do not excuse their pause. A backup runs
            // its request timer whenever a service's timer is overdue, so a long pause would make it replace a correct
            // primary. Timers therefore always get the shortest pause.
            long ticks = client == FiredTimer.CLIENT ? PAUSE_TICKS_MIN : pauseTicks(steps - freeSteps);
            pace.pausedUntilTick = Math.max(pace.pausedUntilTick, tick + ticks);
            pace.limitedUntilTick = pace.pausedUntilTick + memoryTicks;
        }
    }

    /**
     * Extends the excused pauses by one tick, while this backup assumes that the primary is still executing. The
     * primary starts a pause only when it has finished the turn. Without the extension, a faster backup would stop
     * excusing the pause before it ends on the primary.
     */
    void excuseTick() {
        for (Pace pace : paces.values()) {
            if (pace.excusedUntilTick >= tick) {
                pace.excusedUntilTick++;
                pace.forgetAtTick++;
            }
        }
    }

    private long pauseTicks(long steps) {
        return PAUSE_TICKS_MIN + Math.max(0, steps) / STEPS_PER_MILLI / tickMillis;
    }

    /**
     * Ends all pauses when a view starts. The new primary may have executed a turn much later than its backups. Its
     * pause would then outlast the time that they excuse, and they would suspect it.
     */
    void onViewStarted() {
        paces.clear();
    }

    public boolean isPaced(int client) {
        return paces.containsKey(client);
    }

    public boolean isPaused(int client) {
        return tick < paceOf(client).pausedUntilTick;
    }

    boolean isLimitedToOneBatch(int client) {
        return tick < paceOf(client).limitedUntilTick;
    }

    boolean isLimitedToOneRequest(int client) {
        return paceOf(client).wasTurnExpensive;
    }

    /** Returns the tick of a paced client's last turn, or -1. */
    public long turnTick(int client) {
        return paceOf(client).turnTick;
    }

    /** Returns the tick until which a correct primary may pause the client. */
    public long excusedUntilTick(int client) {
        return paceOf(client).excusedUntilTick;
    }

    private Pace paceOf(int client) {
        return paces.getOrDefault(client, unpaced);
    }
}

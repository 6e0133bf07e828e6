package io.pbft.replica.core.state;

import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.replica.core.Input;
import java.util.Map;
import java.util.TreeMap;

/**
 * Slows down the clients whose calls were expensive on this replica (rule: paced clients). The primary pauses such a client after
 * its turn, and does not overlap its batches. Measurements differ between replicas, so a backup expects this from half the work,
 * and for twice as long. Not thread-safe.
 */
public final class ClientPacing {
    /** Lets the primary read and propose the requests that arrived during the turn. */
    private static final int PAUSE_TICKS_MIN = 3;

    /** About the most work of a turn within the batch budget. It causes a longer pause only if other clients are busy. */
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

    /** Shortens each new pause to the real duration of its turn, because steps can be much faster than assumed. */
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

    /** Records that the running batch has a request of the client, which is unsettled if the client {@link #isPaced}. */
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

    /** Records the work of a turn. A client that has the cluster to itself is not slowed down. */
    public void onWork(int client, long steps) {
        Pace pace = paces.computeIfAbsent(client, unused -> new Pace());
        pace.turnTick = tick;
        pace.excusedUntilTick = Math.max(pace.excusedUntilTick, tick + PAUSE_TICKS_MIN + pauseTicks(MARGIN * steps));
        pace.forgetAtTick = pace.excusedUntilTick + MARGIN * memoryTicks;
        long otherTick = client == lastClient ? otherClientTick : lastClientTick;
        if (steps >= MARGIN * Input.WorkMeasured.STEPS_MIN && tick - otherTick < memoryTicks) {
            pace.wasTurnExpensive = true;
            long freeSteps = tick - otherTick <= BUSY_MILLIS / tickMillis ? 0 : BUDGETED_STEPS;
            // Backups excuse no pause of the timers, so it stays far below the request timeout.
            long ticks = client == FiredTimer.CLIENT ? PAUSE_TICKS_MIN : pauseTicks(steps - freeSteps);
            pace.pausedUntilTick = Math.max(pace.pausedUntilTick, tick + ticks);
            pace.limitedUntilTick = pace.pausedUntilTick + memoryTicks;
        }
    }

    /** A primary that is still executing has not started to count the pauses. */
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

    /** Ends the pauses, because the new primary may have executed a turn much later than its backups. */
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

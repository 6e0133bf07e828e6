package io.pbft.client.runtime;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/** Runs the ticks of all clients on an event loop with one timer per tick length. Confined to that event loop. */
public final class TickTimer {
    private final ScheduledExecutorService eventLoop;
    private final ClientClock clock;
    private final Map<Long, List<Runnable>> waitingByTickNanos = new HashMap<>();

    public TickTimer(ScheduledExecutorService eventLoop) {
        this(eventLoop, ClientClock.system());
    }

    public TickTimer(ScheduledExecutorService eventLoop, ClientClock clock) {
        this.clock = clock;
        this.eventLoop = eventLoop;
    }

    /** Returns the clock that the ticks follow. */
    public ClientClock clock() {
        return clock;
    }

    /** Runs {@code tick} once at the next multiple of the tick length. */
    public void schedule(int tickMillis, Runnable tick) {
        waitingByTickNanos
                .computeIfAbsent(TimeUnit.MILLISECONDS.toNanos(tickMillis), this::startTimer)
                .add(tick);
    }

    private List<Runnable> startTimer(long tickNanos) {
        List<Runnable> ticks = new ArrayList<>();
        Runnable runTicks = () -> {
            waitingByTickNanos.remove(tickNanos);
            ticks.forEach(TickTimer::runIsolated);
        };
        long delay = tickNanos - Math.floorMod(clock.nanoTime(), tickNanos);
        var unused = eventLoop.schedule(runTicks, delay, TimeUnit.NANOSECONDS);
        return ticks;
    }

    private static void runIsolated(Runnable tick) {
        try {
            tick.run();
        } catch (RuntimeException | Error e) {
            LoggerFactory.getLogger(TickTimer.class).error("a client's tick failed", e);
        }
    }
}

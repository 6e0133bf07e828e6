package io.pbft.simulator.byzantine;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a simulation with a user's attack, while the caller watches for an attack that blocks or loops inside a library, which has
 * no step counter. Java cannot stop a thread, so the caller then abandons the run.
 */
public final class SimulationThread extends Thread {
    static final int SECONDS_MAX = 10;
    private static final int SAMPLES_PER_SECOND = 10;

    /** An attack that completes this many calls within the limit is merely busy. */
    private static final int CALLS_MIN = 1_000;

    private final Supplier<SimResult> simulation;
    private final AtomicInteger calls = new AtomicInteger();
    private volatile @Nullable UserAttack running;
    private @Nullable SimResult result;

    /** Starts as the error for exhausted memory, because a full heap would have no space for it later. */
    private Throwable failure;

    private SimulationThread(SimOptions options, Supplier<SimResult> simulation) {
        super("simulation");
        this.simulation = simulation;
        this.failure = new AttackException(
                String.join(", ", options.userAttacks()) + ": the run exhausted the JVM's memory. Check whether the"
                        + " attack retains or sends too much data",
                new OutOfMemoryError());
        setDaemon(true);
    }

    /** Returns the result of the simulation, which runs on the caller's thread unless it has a user's attack. */
    public static SimResult call(SimOptions options, Supplier<SimResult> simulation) {
        try {
            return options.userAttacks().isEmpty()
                    ? simulation.get()
                    : new SimulationThread(options, simulation).watch();
        } catch (InterruptedException e) {
            currentThread().interrupt();
            throw new IllegalStateException("the simulation was interrupted", e);
        }
    }

    /** Records that the current thread calls an attack, or with null that the call has ended. */
    static void setRunning(@Nullable UserAttack attack) {
        if (currentThread() instanceof SimulationThread thread) {
            thread.running = attack;
            thread.calls.addAndGet(attack == null ? 1 : 0);
        }
    }

    /** Counts samples instead of reading a clock, so that a suspended JVM does not reach the limit. */
    private SimResult watch() throws InterruptedException {
        start();
        for (int samples = 1; isAlive(); samples++) {
            join(1_000 / SAMPLES_PER_SECOND);
            UserAttack attack = running;
            if (attack == null || calls.get() >= CALLS_MIN) {
                calls.set(0);
                samples = 0;
            } else if (samples == SECONDS_MAX * SAMPLES_PER_SECOND) {
                throw attack.abandon(this);
            }
        }
        if (result != null) {
            return result;
        } else if (failure instanceof Error error) {
            throw error;
        }
        throw failure instanceof RuntimeException cause ? cause : new IllegalStateException(failure);
    }

    @Override
    public void run() {
        try {
            result = simulation.get();
        } catch (Throwable thrown) {
            failure = thrown instanceof OutOfMemoryError ? failure : thrown;
        }
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/** Runs a simulation with a user's attack. Java cannot stop a thread, so the caller abandons the run if the attack hangs. */
public final class SimulationThread extends Thread {
    private final CompletableFuture<SimResult> result = new CompletableFuture<>();
    private final SimOptions options;
    private final Supplier<SimResult> simulation;

    private SimulationThread(SimOptions options, Supplier<SimResult> simulation) {
        super("simulation");
        this.options = options;
        this.simulation = simulation;
        setDaemon(true);
    }

    /** Returns the result of the simulation, which runs on the caller's thread unless it has a user's attack. */
    public static SimResult call(SimOptions options, Supplier<SimResult> simulation) {
        if (options.userAttacks().isEmpty()) {
            return simulation.get();
        }
        SimulationThread thread = new SimulationThread(options, simulation);
        thread.start();
        try {
            return thread.result.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    void abandon(AttackException failure) {
        result.completeExceptionally(failure);
    }

    @Override
    public void run() {
        // Created in advance, because the heap may be full later.
        Throwable failure = new AttackException(
                String.join(", ", options.userAttacks()) + ": the run exhausted the JVM's memory. Check whether the"
                        + " attack retains or sends too much data",
                new OutOfMemoryError());
        try {
            result.complete(simulation.get());
            return;
        } catch (Throwable thrown) {
            failure = thrown instanceof OutOfMemoryError ? failure : thrown;
        }
        result.completeExceptionally(failure);
    }
}

package io.pbft.cli.demo;

import io.pbft.client.ClientConfig;
import io.pbft.support.CliException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Runs a scenario against a cluster under load and checks all results. */
final class LoadTrial {
    private static final Duration OPERATION_DEADLINE = Duration.ofSeconds(60);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final long STEP_SECONDS_MAX = 120;

    /** The actions to perform while the load runs. */
    interface Scenario {
        void perform(DemoWorkload load) throws InterruptedException;
    }

    private LoadTrial() {}

    /**
     * Starts the load, waits for {@code warmUpSeconds}, and runs {@code events}.
     *
     * @throws CliException if an operation failed, was lost or was executed twice
     */
    static void run(
            DemoCluster cluster,
            int clients,
            int workersPerClient,
            int warmUpSeconds,
            Scenario events,
            Consumer<String> progress)
            throws InterruptedException {
        List<ClientConfig> identities = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            identities.add(ClientConfig.of(
                            cluster.config(),
                            i,
                            cluster.clusterDirectory().clientDirectory(i).resolve("key.pem"))
                    .withDeadline(OPERATION_DEADLINE));
        }
        try (DemoWorkload load = new DemoWorkload(identities, workersPerClient)) {
            load.start();
            progress.accept(clients * workersPerClient + " operations outstanding; warming up");
            TimeUnit.SECONDS.sleep(warmUpSeconds);
            events.perform(load);
            load.stop();
            requireCorrectResults(load);
            requireNoProblems(load.checkCounter().stream().toList());
            requireNoProblems(load.checkState().stream().toList());
            progress.accept(load.completedCount() + " operations, each executed once");
        }
    }

    /** @throws CliException if an operation received no reply or an incorrect result */
    static void requireCorrectResults(DemoWorkload load) {
        requireNoProblems(load.failedOperations());
        requireNoProblems(load.incorrectResults());
    }

    private static void requireNoProblems(List<String> problems) {
        if (!problems.isEmpty()) {
            throw CliException.failed(String.join("; ", problems));
        }
    }

    /** @param statusText describes the replicas' states for the timeout message */
    static void await(String description, BooleanSupplier condition, Supplier<String> statusText) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(STEP_SECONDS_MAX);
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw CliException.unreachable("timed out waiting for " + description + ": " + statusText.get());
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }
}

package io.pbft.cli.demo;

import com.google.errorprone.annotations.FormatMethod;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.run.ReplicaProcess;
import io.pbft.client.ClientConfig;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/**
 * Runs the demo scenario under load and checks the results. The first primary is Byzantine. Once it is a backup, it is
 * killed and restarted as a correct replica. The new primary is killed only after that, so at most one replica is faulty.
 */
final class Demo {
    /** Longer than the stall timeout, so that one slow operation does not fail a run that is making progress. */
    private static final Duration OPERATION_DEADLINE = Duration.ofMinutes(5);

    /** A replica that needs more CPU time than this to start is spinning, not starting. */
    private static final long STARTUP_CPU_SECONDS_MAX = 30;

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private static final long STAGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(6);
    private static final long STAGE_OPERATIONS_MIN = 50;

    /** If the misbehavior is still not visible after this many further operations, its checks fail. */
    private static final long MISBEHAVIOR_OPERATIONS_MAX = 10_000;

    private final DemoCluster cluster;
    private final int clients;
    private final int workersPerClient;
    private final long targetOperationCount;
    private final Timeouts timeouts;
    private final Consumer<String> progress;
    private final long startNanos = System.nanoTime();
    private final List<DemoReport.Check> checks = new ArrayList<>();

    /**
     * Limits on waiting. Exceeding one ends the run with {@link Exit#UNREACHABLE}, because no check has failed.
     *
     * @param stall the longest time that a step may make no progress
     * @param total an optional limit for the whole run
     */
    record Timeouts(Duration stall, Optional<Duration> total) {}

    Demo(
            DemoCluster cluster,
            int clients,
            int workersPerClient,
            long targetOperationCount,
            Timeouts timeouts,
            Consumer<String> progress) {
        this.cluster = cluster;
        this.clients = clients;
        this.workersPerClient = workersPerClient;
        this.targetOperationCount = targetOperationCount;
        this.timeouts = timeouts;
        this.progress = progress;
    }

    DemoReport run() throws InterruptedException {
        ClusterConfig config = cluster.config();
        printProgress(
                "created a cluster of %d replicas, of which %d may be faulty, in %s",
                config.replicas().size(),
                config.quorum().faulty(),
                cluster.clusterDirectory().path());
        List<String> byzantine = ReplicaProcess.byzantineOptions(Misbehavior.BEHAVIORS);
        for (int id : config.era().members().ids()) {
            cluster.start(id, id == Misbehavior.REPLICA ? byzantine : List.of());
        }
        awaitAllReplicas();
        printProgress(
                "%d replica processes are up; replica %d, the primary, will equivocate and forge replies",
                config.replicas().size(), Misbehavior.REPLICA);
        try (DemoWorkload load = new DemoWorkload(clientConfigs(), workersPerClient)) {
            return run(load);
        }
    }

    private DemoReport run(DemoWorkload load) throws InterruptedException {
        awaitConnections(load);
        load.start();
        long loadStartNanos = System.nanoTime();
        printProgress("started %d clients with %d operations in flight each", clients, workersPerClient);
        awaitCompleted(load, targetOperationCount / 6);
        Misbehavior misbehavior = awaitMisbehavior(load);
        DemoReport.KillResult backup = killAndRestart(load, "the Byzantine replica", Misbehavior.REPLICA);
        awaitCompleted(load, load.completedCount() + targetOperationCount / 6);
        DemoReport.KillResult primary = killAndRestart(load, "the primary", primary(awaitAllReplicas()));
        awaitCompleted(load, Math.max(targetOperationCount, load.completedCount() + targetOperationCount / 6));
        double seconds = (System.nanoTime() - loadStartNanos) / 1e9;
        load.stop();
        printProgress("%,d operations completed; checking the results", load.completedCount());
        recordCheck("answered", "every operation was answered", load.failedOperations());
        recordCheck("results", "every result is the one that the model predicts", load.incorrectResults());
        boolean usable = !load.hasFailed();
        recordCheck(
                "counter",
                "the shared counter counted every increment once",
                usable ? load.checkCounter() : skippedCheckReason());
        recordCheck(
                "state",
                "the service holds exactly what was written",
                usable ? load.checkState() : skippedCheckReason());
        if (usable) {
            checkReceipt(load.putAndGetReceipt());
        }
        DemoReport.FinalState agreement = awaitAgreement();
        checks.addAll(misbehavior.check(cluster.clusterDirectory()));
        return new DemoReport(
                cluster.config().replicas().size(),
                cluster.config().quorum().faulty(),
                clients,
                DemoReport.LoadSummary.of(load.completedCount(), seconds, load.latencyMicros()),
                misbehavior,
                backup,
                primary,
                agreement,
                checks);
    }

    /** Waits for every connection, because the backups would replace an unreachable primary before it can equivocate. */
    private void awaitConnections(DemoWorkload load) {
        int replicas = cluster.config().replicas().size();
        await(
                "all clients and replicas to connect",
                () -> awaitAllReplicas().stream()
                        .mapToInt(row -> row.requireStatus().connectedReplicas().size())
                        .reduce(load.connectionCount(), Integer::sum),
                count -> count == replicas * (replicas - 1 + clients),
                Integer::longValue);
    }

    private Misbehavior awaitMisbehavior(DemoWorkload load) {
        long limit = load.completedCount() + MISBEHAVIOR_OPERATIONS_MAX;
        Path directory = cluster.clusterDirectory().path();
        Misbehavior observed = await(
                "forged replies, evidence and a view change",
                () -> {
                    requireNoFailure(load);
                    List<StatusResult> rows = awaitAllReplicas();
                    List<Path> evidence = Misbehavior.findEvidence(directory, rows.size());
                    return new Misbehavior(load.outvotedReplies(), medianView(rows), primary(rows), evidence);
                },
                seen -> seen.isComplete() || load.completedCount() >= limit,
                seen -> load.completedCount());
        printProgress(
                "the backups stored %s of equivocation; replica %d is now the primary, in view %d",
                Phrases.pluralize(observed.evidence().size(), "proof"), observed.primary(), observed.view());
        printProgress("clients received and outvoted %,d forged replies", observed.outvotedReplies());
        return observed;
    }

    private List<ClientConfig> clientConfigs() {
        List<ClientConfig> identities = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            identities.add(ClientConfig.of(
                            cluster.config(),
                            i,
                            cluster.clusterDirectory().clientDirectory(i).resolve("key.pem"))
                    .withDeadline(OPERATION_DEADLINE));
        }
        return identities;
    }

    /** Kills a replica, continues the load without it, restarts it, and waits until it has caught up. */
    private DemoReport.KillResult killAndRestart(DemoWorkload load, String description, int id) {
        long viewBefore = medianView(awaitAllReplicas());
        long after = load.completedCount();
        load.pauseMeter().reset();
        cluster.kill(id);
        printProgress("%,d operations; killed replica %d, %s (SIGKILL)", after, id, description);
        awaitCompleted(load, after + targetOperationCount / 6);
        double pause = load.pauseMeter().longestMillis();
        printProgress(
                "%,d operations without it; longest client wait %.0f ms; restarting it as a correct replica",
                load.completedCount() - after, pause);
        long goal = highestExecuted(awaitReplicas(cluster.config().quorum().quorum()));
        long restarted = System.nanoTime();
        long pid = cluster.start(id).pid();
        await(
                "replica " + id + " to catch up",
                () -> {
                    requireNoFailure(load);
                    return StatusResult.query(cluster.clusterDirectory(), id);
                },
                row -> row.isRunning()
                        && row.requireStatus().pid() == pid
                        && row.requireStatus().lastExecuted() >= goal,
                this::progressCounter);
        long catchUpMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - restarted);
        printProgress("replica %d restarted and caught up in %.1f s", id, catchUpMillis / 1e3);
        return new DemoReport.KillResult(id, after, viewBefore, medianView(awaitAllReplicas()), pause, catchUpMillis);
    }

    private void checkReceipt(Receipt receipt) {
        Receipt.Verdict verdict = receipt.verify(cluster.config(), new Ed25519());
        recordCheck(
                "receipt",
                "a receipt is valid, checked with cluster.json alone",
                problemUnless(verdict.valid(), verdict.reason()));
        Receipt forged = new Receipt(
                receipt.clusterId(), receipt.leaf(), receipt.operation(), Bytes.utf8("forged"), receipt.trees());
        recordCheck(
                "forgery",
                "the same receipt with another result is not valid",
                problemUnless(
                        !forged.verify(cluster.config(), new Ed25519()).valid(), "a forged receipt was believed"));
    }

    /** Waits until all replicas of the idle cluster, including the restarted ones, report the same state. */
    private DemoReport.FinalState awaitAgreement() {
        List<StatusResult> rows;
        try {
            rows = await("all replicas to agree", cluster::queryStatus, Demo::allAgree, this::progressCounter);
        } catch (CliException e) {
            rows = cluster.queryStatus();
            // Only replicas that respond and have stopped converging show a disagreement.
            if (isPastTotalTimeout() || !rows.stream().allMatch(StatusResult::isRunning)) {
                throw e;
            }
        }
        boolean all = allAgree(rows);
        List<String> statusLines = new ArrayList<>();
        for (StatusResult row : rows) {
            ReplicaStatus status = row.status();
            statusLines.add("replica " + row.id()
                    + (status == null
                            ? ": " + row.problem()
                            : " at " + status.lastExecuted() + " with root " + status.stateRoot()));
        }
        recordCheck("agreement", "all replicas ended in the same state", all ? List.of() : statusLines);
        String root = rows.stream()
                .filter(StatusResult::isRunning)
                .findFirst()
                .map(row -> row.requireStatus().stateRoot())
                .orElse("");
        return new DemoReport.FinalState(medianView(rows), highestExecuted(rows), root, all);
    }

    private static boolean allAgree(List<StatusResult> rows) {
        if (!rows.stream().allMatch(StatusResult::isRunning)) {
            return false;
        }
        ReplicaStatus first = rows.get(0).requireStatus();
        return rows.stream()
                .map(StatusResult::requireStatus)
                .allMatch(status -> status.lastExecuted() == first.lastExecuted()
                        && status.stateRoot().equals(first.stateRoot()));
    }

    private static int primary(List<StatusResult> rows) {
        long view = medianView(rows);
        return (int) (view % rows.size());
    }

    /** Returns the median view of the working replicas. While the service runs, a quorum shares that view. */
    private static long medianView(List<StatusResult> rows) {
        List<Long> views = new ArrayList<>();
        rows.stream()
                .filter(StatusResult::isRunning)
                .forEach(row -> views.add(row.requireStatus().view()));
        views.sort(null);
        return views.isEmpty() ? 0 : views.get(views.size() / 2);
    }

    private static long highestExecuted(List<StatusResult> rows) {
        return rows.stream()
                .filter(StatusResult::isRunning)
                .mapToLong(row -> row.requireStatus().lastExecuted())
                .max()
                .orElse(0);
    }

    private static Optional<String> problemUnless(boolean holds, String problem) {
        return holds ? Optional.empty() : Optional.of(problem);
    }

    private static Optional<String> skippedCheckReason() {
        return Optional.of("not checked, as the load failed");
    }

    private void recordCheck(String name, String sentence, Optional<String> problem) {
        recordCheck(name, sentence, problem.stream().toList());
    }

    private void recordCheck(String name, String sentence, List<String> problems) {
        checks.add(new DemoReport.Check(name, sentence, problems.isEmpty(), String.join("; ", problems)));
    }

    /** Waits for one stage of the load. On a slow machine, the stage ends early to keep the demo short. */
    private void awaitCompleted(DemoWorkload load, long count) {
        long first = load.completedCount();
        long sinceNanos = System.nanoTime();
        await(
                count + " answered operations",
                () -> {
                    requireNoFailure(load);
                    return load.completedCount();
                },
                completed -> completed >= count
                        || (System.nanoTime() - sinceNanos > STAGE_NANOS_MAX
                                && completed >= first + STAGE_OPERATIONS_MIN),
                Long::longValue);
    }

    private static void requireNoFailure(DemoWorkload load) {
        if (!load.incorrectResults().isEmpty()) {
            throw CliException.failed(
                    "The service returned incorrect results: " + String.join("; ", load.incorrectResults()));
        }
        if (!load.failedOperations().isEmpty()) {
            throw CliException.unreachable(
                    "Operations received no reply: " + String.join("; ", load.failedOperations()));
        }
    }

    private List<StatusResult> awaitAllReplicas() {
        return awaitReplicas(cluster.config().replicas().size());
    }

    private List<StatusResult> awaitReplicas(int count) {
        return await(
                count + " replicas to respond",
                cluster::queryStatus,
                rows -> rows.stream().filter(StatusResult::isRunning).count() >= count,
                rows -> rows.stream()
                        .mapToLong(row -> startupProgress(row.id()))
                        .sum());
    }

    private long progressCounter(List<StatusResult> rows) {
        return rows.stream().mapToLong(this::progressCounter).sum();
    }

    /** Returns a counter that grows while the replica starts, fetches the state or executes operations. */
    private long progressCounter(StatusResult row) {
        ReplicaStatus status = row.status();
        if (status == null) {
            return startupProgress(row.id());
        }
        // The demo's state is far smaller than the weight of one sequence number.
        long received = status.transfer() == null ? 0 : status.transfer().bytesReceived();
        return STARTUP_CPU_SECONDS_MAX + 1 + (status.lastExecuted() << 24) + received;
    }

    /** CPU time is the only sign of progress that a process gives before it opens its admin endpoint. */
    private long startupProgress(int id) {
        return Math.min(STARTUP_CPU_SECONDS_MAX, cluster.process(id).cpuTime().toSeconds());
    }

    /** Polls until an observation is {@code done} and returns it. Waits for as long as {@code counter} grows. */
    private <T> T await(String description, Supplier<T> poll, Predicate<T> done, ToLongFunction<T> counter) {
        StallDetector detector = new StallDetector(timeouts.stall(), System::nanoTime);
        while (true) {
            T observed = poll.get();
            if (done.test(observed)) {
                return observed;
            }
            if (detector.isStalled(counter.applyAsLong(observed))) {
                throw CliException.unreachable("The demo made no progress for "
                        + timeouts.stall().toSeconds() + " s while waiting for " + description
                        + ". Check the replica logs above and the load on this machine, then run it again.");
            }
            if (isPastTotalTimeout()) {
                throw CliException.unreachable("The demo exceeded --time-limit while waiting for " + description + ".");
            }
            for (ClusterConfig.ReplicaInfo replica : cluster.config().replicas()) {
                requireNotExited(replica.id());
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    private boolean isPastTotalTimeout() {
        return timeouts.total()
                .filter(total -> System.nanoTime() - startNanos > total.toNanos())
                .isPresent();
    }

    /** Fails if a replica exited by itself. Its log contains the reason. */
    private void requireNotExited(int id) {
        Integer code = cluster.process(id).exitCode().getNow(null);
        if (code != null && code <= Exit.UNREACHABLE) {
            throw CliException.failed("replica " + id + " " + ReplicaProcess.describeExit(code));
        }
    }

    @FormatMethod
    private void printProgress(String format, Object... values) {
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        progress.accept(String.format(Locale.ROOT, "%5.1f s  ", seconds) + String.format(Locale.ROOT, format, values));
    }
}

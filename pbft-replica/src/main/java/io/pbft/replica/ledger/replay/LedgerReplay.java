package io.pbft.replica.ledger.replay;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.execution.LedgerCommitment;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.host.CompilerBug;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes the entries of a ledger on a state on disk, and compares each outcome root, the state root at each era
 * boundary and the state root of each given head. It continues from the state's last checkpoint after a restart.
 *
 * <p>One thread owns the replay. Other threads may call only {@link #read}, {@link #missingJar} and {@link #stop}.
 */
public final class LedgerReplay implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LedgerReplay.class);

    /** Execution overlaps with the writing of this many checkpoints, which bounds the changes in memory. */
    private static final int CHECKPOINTS_IN_FLIGHT_MAX = 2;

    private static final int WAITING_TASKS_MAX = 1_024;

    private static final long JAR_POLL_MILLIS = 250;

    /** A restored cluster starts far above this sequence number, which null requests alone never reach. */
    public static final long FIRST_SEQ_MAX = 1L << 32;

    private static final String BACKUP_ADVICE = ". Pass --backup with a backup that was taken after the ledger began";

    /** Reports that the replay lacks code or data, or that its result differs from the certified one. */
    public static final class ReplayException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final @Nullable String difference;
        private final boolean mismatch;

        ReplayException(String message) {
            this(message, null, false, null);
        }

        private ReplayException(
                String message, @Nullable String difference, boolean mismatch, @Nullable Throwable cause) {
            super(message, cause);
            this.difference = difference;
            this.mismatch = mismatch;
        }

        /** Returns the position at which a result differed, even if unpinned code may be the cause. */
        public Optional<String> difference() {
            return Optional.ofNullable(difference);
        }

        /** Returns whether the agreed code contradicts the ledger. Otherwise the replay lacked the means to check it. */
        public boolean isMismatch() {
            return mismatch;
        }
    }

    private final LedgerReader reader;
    private final ClusterConfig genesis;
    private final SignatureScheme scheme;
    private final StateMachine stateMachine;

    /** The store's callbacks and the requests of other threads. */
    private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

    private final StateStore store;
    private ClusterConfig era;
    private @Nullable ClusterConfig nextEra;
    private @Nullable ReplayDriver driver;
    private long executedSeq;
    private long nextEntry;
    private long releasedSeq;
    private volatile boolean stopped;
    private @Nullable BiConsumer<IndexRecord, List<ExecutedOperation>> observer;
    private BiConsumer<IndexRecord, LedgerBody> repairListener = (record, body) -> {};
    private boolean waitsForJars;
    private volatile Optional<String> missingJar = Optional.empty();

    /** The pinned jars before the last executed batch. */
    private List<JarVersion> jarsBeforeBatch = List.of();

    /** The newest head whose state root this replay has reproduced. The store retains its checkpoint. */
    private volatile Optional<CheckpointCertificate> reproducedHead = Optional.empty();

    /** Opens or creates the state in {@code directory}. */
    public LedgerReplay(
            LedgerSource source, ClusterConfig genesis, SignatureScheme scheme, StateMachine machine, Path directory) {
        FeatureLevel.requireSupported(ClusterIds.generation(genesis.clusterId()));
        this.reader = new LedgerReader(source);
        this.genesis = genesis;
        this.era = genesis;
        this.scheme = scheme;
        this.stateMachine = machine;
        this.store = LmdbStateStore.open(directory, tasks::add, failure -> {
            throw failure;
        });
        this.executedSeq = store.durableSeq();
        try {
            List<StateView.Entry> system = store.systemEntries();
            SystemEntry.requireKnown(system);
            this.nextEntry = LedgerCommitment.frontier(system).size();
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    public long executedSeq() {
        return executedSeq;
    }

    /** Returns the position of the first entry that has not been executed. */
    public long nextEntry() {
        return nextEntry;
    }

    /** Returns the newest head whose state root was reproduced. Thread-safe. */
    public Optional<CheckpointCertificate> reproducedHead() {
        return reproducedHead;
    }

    /** Makes {@link #advanceTo} wait until a missing pinned jar arrives, instead of failing. */
    public void waitForMissingJars() {
        waitsForJars = true;
    }

    /** Describes the jar for which the replay is waiting, if there is one. Thread-safe. */
    public Optional<String> missingJar() {
        return missingJar;
    }

    private boolean awaitJar(MissingJarError missing) {
        if (!waitsForJars || stopped) {
            return false;
        }
        if (!missingJar.equals(Optional.ofNullable(missing.getMessage()))) {
            missingJar = Optional.ofNullable(missing.getMessage());
            LOG.warn("The replay is waiting: {}", missing.getMessage());
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(JAR_POLL_MILLIS));
        return !Thread.currentThread().isInterrupted();
    }

    /** Reports the operations of each entry once their outcomes have matched. Call it before {@link #advanceTo}. */
    public void observe(BiConsumer<IndexRecord, List<ExecutedOperation>> listener) {
        observer = listener;
    }

    /** Reports the entry of each repair, and the entries before it that a kept state replaces, which are not executed. */
    public void observeRepairs(BiConsumer<IndexRecord, LedgerBody> listener) {
        repairListener = listener;
    }

    private static List<ExecutedOperation> combine(
            List<LedgerBody.Operation> operations, List<ReplayDriver.Details> details) {
        return IntStream.range(0, operations.size())
                .mapToObj(i -> new ExecutedOperation(
                        details.get(i)
                                .timer()
                                .map(timer -> new LedgerBody.Operation(
                                        operations.get(i).leaf(), timer, Optional.empty()))
                                .orElse(operations.get(i)),
                        details.get(i).result(),
                        details.get(i).caller(),
                        details.get(i).writes()))
                .toList();
    }

    /**
     * Executes everything up to a verified head, and compares its state root.
     *
     * @param progress receives each entry after its execution
     * @throws ReplayException if a jar is missing or a result differs from the ledger. The replay must then not continue
     * @throws io.pbft.replica.ledger.LedgerException if the copy lacks an entry. The replay may continue later
     * @throws CancellationException if {@link #stop} was called
     */
    public void advanceTo(CheckpointCertificate head, Consumer<IndexRecord> progress) {
        if (head.seq() < executedSeq) {
            return;
        }
        LedgerHead tree = HeadFrames.tree(head);
        long lastEra = HeadFrames.era(head);
        List<ApprovedRepair> repairs = LedgerScan.repairs(reader, tree, nextEntry);
        LedgerScan.forEach(reader, tree, nextEntry, tree.size(), (record, body) -> {
            LedgerEntry entry = record.entry();
            for (ApprovedRepair approved : repairs) {
                Repair repair = approved.repair();
                if (repair.kept().isPresent() && executedSeq <= repair.baseSeq() && entry.seq() > repair.baseSeq()) {
                    installKeptState(approved, tree, lastEra);
                }
            }
            if (record.index() < nextEntry || body.repair().isPresent()) {
                if (record.index() >= nextEntry) {
                    recordRepair(body.repair().orElseThrow(), entry, lastEra);
                }
                repairListener.accept(record, body);
                progress.accept(record);
                return;
            }
            executeNullRequests(entry.seq() - 1, lastEra);
            if (!execute(entry.batch(), body.batch(), lastEra).equals(Optional.of(entry))) {
                throw mismatch(
                        "the outcomes of entry " + record.index() + " at sequence number " + entry.seq()
                                + " differ from the certified ones",
                        body.operations(record));
            }
            nextEntry++;
            if (observer != null && driver != null) {
                observer.accept(record, combine(body.operations(record), driver.details()));
            }
            progress.accept(record);
        });
        executeNullRequests(head.seq(), lastEra);
        awaitCheckpoints(0);
        if (driver != null && store.durableSeq() < head.seq()) {
            driver.takeExtraCheckpoint();
            awaitCheckpoints(0);
        }
        requireRoot(head);
        reproducedHead = Optional.of(head);
    }

    /** A replay cannot reproduce non-deterministic results, so it continues from the approved state, as the replicas did. */
    private void installKeptState(ApprovedRepair approved, LedgerHead tree, long lastEra) {
        executeNullRequests(approved.repair().baseSeq(), lastEra);
        ReplayDriver current = driverForNextSeq(lastEra);
        requireSigned(approved);
        awaitCheckpoints(0);
        if (store.durableSeq() < executedSeq) {
            current.takeExtraCheckpoint();
            awaitCheckpoints(0);
        }
        KeptState kept = approved.repair().kept().orElseThrow();
        // The state is durable once it is installed, so a restarted replay would skip any later check.
        LedgerFrontier frontier = kept.system()
                .getOrDefault(SystemEntry.LEDGER_FRONTIER.key(), Optional.empty())
                .map(LedgerFrontier::decode)
                .orElseGet(() -> LedgerCommitment.frontier(store.systemEntries()));
        if (frontier.size() < nextEntry
                || frontier.size() >= tree.size()
                || !LedgerReader.await(reader.verifiedFrontier(frontier.size(), tree))
                        .equals(frontier)) {
            throw invalidRepair(approved, "the ledger has different entries than its kept state");
        }
        current.installKeptState(approved).ifPresent(problem -> {
            throw invalidRepair(approved, problem);
        });
        awaitCheckpoints(0);
        driver = null;
        executedSeq = kept.seq();
        nextEntry = frontier.size();
    }

    private void recordRepair(ApprovedRepair approved, LedgerEntry entry, long lastEra) {
        executeNullRequests(entry.seq() - 1, lastEra);
        ReplayDriver current = driverForNextSeq(lastEra);
        requireSigned(approved);
        if (entry.seq() != approved.repair().resumeSeq()) {
            throw invalidRepair(approved, "the ledger records it at sequence number " + entry.seq());
        }
        if (!current.recordRepair(approved).equals(Optional.of(entry))) {
            throw invalidRepair(approved, RepairRules.NOT_APPROVED);
        }
        executedSeq++;
        nextEntry++;
    }

    private void requireSigned(ApprovedRepair approved) {
        if (!approved.isSigned(genesis.clusterId(), scheme)
                || approved.repair().era() != era.era().number()) {
            throw invalidRepair(approved, "it was not signed for this cluster and era");
        }
    }

    private static ReplayException invalidRepair(ApprovedRepair approved, String problem) {
        String difference = "the replicas certified the repair at sequence number "
                + approved.repair().resumeSeq() + ", but " + problem;
        return new ReplayException(difference, difference, true, null);
    }

    private void executeNullRequests(long lastSeq, long lastEra) {
        if (executedSeq == 0 && genesis.era().predecessor().isPresent()) {
            throw new ReplayException("the cluster started from the state of its predecessor" + BACKUP_ADVICE
                    + ", or --predecessor-backup with the backup that the genesis names");
        }
        if (executedSeq == 0 && lastSeq > FIRST_SEQ_MAX) {
            throw new ReplayException("the cluster started from a restored or imported state" + BACKUP_ADVICE);
        }
        while (executedSeq < lastSeq) {
            execute(Digest.ZERO, Batch.NULL, lastEra);
        }
    }

    private Optional<LedgerEntry> execute(Digest digest, Batch batch, long lastEra) {
        if (stopped) {
            throw new CancellationException("the replay was stopped");
        }
        ReplayDriver current = driverForNextSeq(lastEra);
        jarsBeforeBatch = current.jars();
        Optional<LedgerEntry> entry;
        try {
            entry = current.execute(digest, batch);
        } catch (MissingJarError | ConfigException e) {
            throw stopped
                    ? new CancellationException("the replay was stopped")
                    : new ReplayException(String.valueOf(e.getMessage()), null, false, e);
        } finally {
            missingJar = Optional.empty();
        }
        executedSeq++;
        awaitCheckpoints(CHECKPOINTS_IN_FLIGHT_MAX);
        return entry;
    }

    private ReplayDriver driverForNextSeq(long lastEra) {
        while (era.era().number() < lastEra) {
            if (nextEra == null) {
                nextEra = LedgerReader.await(
                        reader.newestEra(era, scheme, era.era().number() + 1));
            }
            ClusterConfig next = nextEra;
            CheckpointCertificate base = next.era().base();
            if (base.seq() > executedSeq) {
                break;
            }
            if (base.seq() == executedSeq) {
                awaitCheckpoints(0);
                requireRoot(base);
            }
            era = next;
            nextEra = null;
            driver = null;
        }
        if (driver == null) {
            if (!era.parameters().hasLedger()) {
                throw new ReplayException("era " + era.era().number() + " has no ledger, so the operations after"
                        + " sequence number " + executedSeq + " are unknown" + BACKUP_ADVICE);
            }
            driver = new ReplayDriver(genesis, era, store, stateMachine);
            driver.enforceDeclaration();
            driver.setJarWaiter(this::awaitJar);
            if (observer != null) {
                driver.trackDetails();
            }
        }
        return driver;
    }

    private void requireRoot(CheckpointCertificate certified) {
        if (!store.durableRoot().equals(certified.state())) {
            throw mismatch(
                    "the state root at sequence number " + certified.seq() + " differs from the certified one",
                    List.of());
        }
    }

    private ReplayException mismatch(String difference, List<LedgerBody.Operation> operations) {
        List<String> unpinned = UnpinnedCode.services(stateMachine, operations, jarsBeforeBatch);
        if (!unpinned.isEmpty()) {
            return new ReplayException(
                    difference + ", but the ledger does not name the code of the services "
                            + unpinned
                            + ". Pass every jar that they have run with --service."
                            + " If a service was added or removed with"
                            + " --allow-service-change, also pass a later backup as --backup." + javaAdvice(),
                    difference,
                    false,
                    null);
        }
        return new ReplayException(
                difference
                        + ". Unless the replicas are embedded in an application with different code, a service is not"
                        + " deterministic, or the replicas certified a wrong result." + javaAdvice(),
                difference,
                true,
                null);
    }

    /** Names the auditor's own Java as a possible cause of a difference. The ledger does not record the replicas' Java. */
    public static String javaAdvice() {
        return " The cause can also be that this replay runs on Java "
                + Runtime.version().feature()
                + ", so repeat it on the Java release that the replicas ran at that time"
                + (CompilerBug.threatensServices() ? ". In addition, " + CompilerBug.ADVICE : "");
    }

    /** Runs the waiting tasks, waits until at most {@code left} checkpoints are in flight, and releases old ones. */
    private void awaitCheckpoints(int left) {
        // Tasks that arrive in the meantime wait for the next batch, so that requests cannot stop the replay.
        for (int count = tasks.size(); count > 0; count--) {
            tasks.remove().run();
        }
        while (driver != null && driver.checkpointsInFlight() > left) {
            runNextTask(Long.MAX_VALUE);
        }
        if (driver != null && driver.checkpointSeq() > releasedSeq) {
            releasedSeq = driver.checkpointSeq();
            store.markStable(
                    releasedSeq, reproducedHead.map(head -> Set.of(head.seq())).orElse(Set.of()));
        }
    }

    /** Waits for a request of another thread and runs it. The owner calls this while it has nothing to replay. */
    public void runNextTask(long timeoutMillis) {
        try {
            Runnable task = tasks.poll(timeoutMillis, TimeUnit.MILLISECONDS);
            if (task != null) {
                task.run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CancellationException("the replay was interrupted");
        }
    }

    /** Reads the state at {@link #reproducedHead}. The owner runs the function between two batches. Thread-safe. */
    public <T> CompletableFuture<T> read(Function<CertifiedState, T> function) {
        if (tasks.size() >= WAITING_TASKS_MAX) {
            return CompletableFuture.failedFuture(new RejectedExecutionException("too many requests are waiting"));
        }
        return CompletableFuture.supplyAsync(
                () -> function.apply(new CertifiedState(reproducedHead.orElseThrow(), store)), tasks::add);
    }

    /** Makes {@link #advanceTo} fail before its next batch. Thread-safe. */
    public void stop() {
        stopped = true;
    }

    @Override
    public void close() {
        store.close();
    }
}

package io.pbft.cli.backup;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.service.Rejection;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.OperationFailure;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.recovery.MergedHistory;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.jar.ServiceJar;
import io.pbft.support.text.PhaseReporter;
import io.pbft.support.text.Phrases;
import io.pbft.support.text.ProgressReporter;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Executes the batches of a {@link JournalPlan} on a temporary copy of the backup's state. Each instance is used once. */
public final class JournalReplay {
    /** A slow batch is only reported, because a timeout must not decide which operations survive. */
    private static final long SLOW_BATCH_SECONDS = 5;

    private final JournalPlan plan;
    private final JournalOptions options;
    private final PrintWriter err;
    private final List<LedgerEntry> entries = new ArrayList<>();
    private final List<OperationFailure> failures = new ArrayList<>();

    /** The batches since the last certified outcome whose chained outcome was computed again. */
    private final List<PreparedBatch> uncertified = new ArrayList<>();

    /** The batches that may have run a jar, and whose outcomes the replicas never compared. */
    private final List<PreparedBatch> unchained = new ArrayList<>();

    private Optional<String> difference = Optional.empty();
    private MergedHistory outcomes;
    private Digest root = Digest.ZERO;
    private @Nullable BiConsumer<Long, List<ReplayDriver.Details>> onBatch;

    public JournalReplay(JournalPlan plan, JournalOptions options, PrintWriter err) {
        this.plan = plan;
        this.options = options;
        this.err = err;
        this.outcomes = plan.history();
    }

    /** Runs the service for every batch, regardless of the journaled outcomes, and reports the new outcomes. */
    void setBatchListener(BiConsumer<Long, List<ReplayDriver.Details>> listener) {
        onBatch = listener;
        outcomes = new MergedHistory(0, List.of(), List.of());
    }

    /**
     * Verifies the entries of the backup, and builds the resulting state in a temporary directory.
     *
     * @param in the backup, after its header
     * @throws CliException if code is missing or a batch cannot be executed
     */
    public BackupFile.EntrySummary load(DataInputStream in, Path work, PhaseReporter phases) throws IOException {
        plan.executed().forEach(this::requireMatchingRegistry);
        Optional<ServiceFiles> files =
                plan.executed().isEmpty() ? Optional.empty() : Optional.of(ServiceFiles.of(options.services));
        long total = plan.header().entryCount();
        ProgressReporter loaded = new ProgressReporter(err, "loaded", total);
        BackupFile.ProgressListener progress = (count, bytes) -> {
            loaded.onProgress(count, bytes);
            if (count == total) {
                phases.start("indexing the keys");
            }
        };
        BackupFile.EntrySummary totals = ReplayBackup.write(in, plan.header(), progress, work);
        if (files.isPresent()) {
            phases.start("executing the journal");
            root = executeAll(files.get(), work);
        }
        phases.pause();
        return totals;
    }

    /**
     * Works like {@link #load}, but passes the entries of the resulting state to {@code sink}.
     *
     * @param parent the directory for a temporary state, which is not needed if there is nothing to execute
     */
    public BackupFile.EntrySummary run(DataInputStream in, String activity, Path parent, BackupFile.EntrySink sink)
            throws IOException {
        if (plan.executed().isEmpty()) {
            BackupFile.Header header = plan.header();
            return BackupFile.readEntries(in, header, new ProgressReporter(err, activity, header.entryCount()), sink);
        }
        try (WorkDirectory work = new WorkDirectory(parent, "pbft-journal-");
                PhaseReporter phases = new PhaseReporter(err)) {
            BackupFile.EntrySummary totals = load(in, work.path(), phases);
            phases.start("reading the resulting state");
            try (StateSnapshot state =
                    StateSnapshot.open(work.path(), false, plan.lastSeq(), root).orElseThrow()) {
                for (Iterator<StateEntry> all = state.entries(); all.hasNext(); ) {
                    sink.accept(all.next());
                }
            }
            return totals;
        }
    }

    /** A batch lists client keys only if the registry is active. Execution silently skips any other batch. */
    private void requireMatchingRegistry(PreparedBatch prepared) {
        boolean hasKeys = !prepared.batch().keys().isEmpty();
        if (!prepared.batch().requests().isEmpty()
                && hasKeys != plan.era().administrators().exist()) {
            throw CliException.usage("cannot execute the journal, because 'pbft upgrade activate' added administrators,"
                    + " and only one of the journal and cluster.json reflects that. Use the latest cluster.json,"
                    + " restart a quorum and back up again, or "
                    + limitAdvice(prepared.certificate().seq()));
        }
    }

    private Digest executeAll(ServiceFiles files, Path work) {
        StateMachine machine = files.forReplay(BuiltInServices.of(plan.era()));
        try (TemporaryState state = new TemporaryState(work)) {
            StateStore store = state.store();
            ReplayDriver driver = new ReplayDriver(plan.era(), plan.era(), store, machine);
            driver.enforceDeclaration();
            driver.setFailureListener(failures::add);
            plan.executed().stream().filter(outcomes::needsService).findFirst().ifPresent(first -> {
                long seq = first.certificate().seq();
                plan.journals().forEach(journal -> requireCode(journal, files, machine, driver, seq));
            });
            requireNoOtherCode(files);
            if (onBatch != null) {
                driver.trackDetails();
            }
            for (PreparedBatch prepared : plan.executed()) {
                Digest parent = driver.lastOutcome();
                outcomes.certifiedAt(prepared.certificate().seq()).ifPresent(driver::addOutcome);
                boolean hadJar = hasJar(files, driver);
                execute(driver, prepared);
                if ((hadJar || hasJar(files, driver))
                        && outcomes.needsService(prepared)
                        && parent.equals(driver.lastOutcome())) {
                    unchained.add(prepared);
                }
                compareOutcome(prepared, parent, driver.lastOutcome());
                if (onBatch != null) {
                    onBatch.accept(prepared.certificate().seq(), driver.details());
                }
                state.awaitCheckpoints(() -> driver.checkpointsInFlight() == 0);
            }
            if (store.durableSeq() < plan.lastSeq()) {
                driver.takeExtraCheckpoint();
                state.awaitCheckpoints(() -> driver.checkpointsInFlight() == 0);
            }
            if (JournalPlan.isEmbedded(plan.journals()) && !failures.isEmpty()) {
                throw CliException.usage("cannot execute the journal, because an operation fails here that may have"
                        + " succeeded in the replicas' own state machine. Restart a quorum and back up again, or "
                        + limitAdvice(failures.get(0).seq()));
            }
            return store.durableRoot();
        }
    }

    private static boolean hasJar(ServiceFiles files, ReplayDriver driver) {
        return !files.releasesJars().isEmpty() || driver.jars().stream().anyMatch(jar -> !jar.isRetired());
    }

    /** An outcome without a certificate could be forged, so it is never applied. See spec/recovery.md. */
    private void compareOutcome(PreparedBatch prepared, Digest parent, Digest digest) {
        long seq = prepared.certificate().seq();
        if (outcomes.contradictsCertificate(seq, digest)) {
            throw CliException.failed("cannot execute the journal, because the backups lack an outcome that the"
                    + " replicas certified at sequence number " + seq + ", and it was not reproduced. Add the backups"
                    + " of more replicas with --other-backup, or "
                    + limitAdvice(
                            uncertified.isEmpty()
                                    ? seq
                                    : uncertified.get(0).certificate().seq()));
        }
        if (outcomes.certifiedAt(seq).isPresent()) {
            uncertified.clear();
            return;
        }
        if (!digest.equals(parent)) {
            uncertified.add(prepared);
        }
        if (difference.isEmpty() && outcomes.contradictsJournal(seq, parent, digest)) {
            difference = Optional.of("sequence number " + seq + " now has a different outcome than in a journal, and a"
                    + " replica without a backup may have acknowledged the earlier one");
            if (!options.allowsDifferentOutcomes) {
                throw CliException.failed(
                        "cannot execute the journal, because " + difference.get() + "." + LedgerReplay.javaAdvice()
                                + ". Otherwise, add the backups of more replicas with --other-backup."
                                + " If there are none, accept the new outcome"
                                + " with --allow-different-outcomes, or " + limitAdvice(seq));
            }
        }
    }

    /** With missing or different code, an acknowledged operation would fail or have a different result. */
    private void requireCode(
            BackupJournal journal, ServiceFiles files, StateMachine machine, ReplayDriver driver, long seq) {
        Set<String> services = new TreeSet<>(journal.services());
        List<ServiceBuild> builds = new ArrayList<>(journal.builds());
        machine.versionedServices().forEach(service -> services.remove(service.name()));
        files.releasesJars()
                .forEach(jar -> builds.removeAll(ServiceJar.load(jar).builds()));
        driver.jars().forEach(pinned -> {
            services.remove(pinned.service());
            builds.removeIf(build -> build.name().equals(pinned.service()));
        });
        if (!services.isEmpty() || !builds.isEmpty()) {
            throw CliException.usage("cannot execute the journal, because the replicas ran "
                    + (builds.isEmpty() ? "the services " + printable(services) : ServiceBuild.describe(builds))
                    + ". Pass the jars with --replay-service. If there are none, "
                    + limitAdvice(seq));
        }
    }

    /** If several jars contain a version, the replay could choose a jar that the replicas had already replaced. */
    private void requireNoOtherCode(ServiceFiles files) {
        List<ServiceBuild> recorded = plan.journals().stream()
                .flatMap(journal -> journal.builds().stream())
                .toList();
        for (Path jar : files.releasesJars()) {
            // Earlier releases and embedded replicas record no builds.
            if (!recorded.isEmpty()
                    && !recorded.containsAll(ServiceJar.load(jar).builds())) {
                throw CliException.usage("cannot execute the journal with " + jar + ", because the replicas ran only "
                        + ServiceBuild.describe(recorded.stream().distinct().toList()) + ". Omit that jar");
            }
        }
    }

    private void execute(ReplayDriver driver, PreparedBatch prepared) {
        long seq = prepared.certificate().seq();
        CompletableFuture<Void> slow = new CompletableFuture<>();
        var unused = slow.completeOnTimeout(null, SLOW_BATCH_SECONDS, TimeUnit.SECONDS)
                .thenRun(() -> {
                    err.println("pbft: sequence number " + seq
                            + " is still executing. If it never returns, end this command, and " + limitAdvice(seq));
                    err.flush();
                });
        try {
            driver.execute(prepared.certificate().digest(), prepared.batch()).ifPresent(entries::add);
        } catch (MissingJarError e) {
            String problem = String.valueOf(e.getMessage()).replace("--service", "--replay-service");
            throw CliException.usage("cannot execute the journal: " + problem, e);
        } catch (StorageFailure e) {
            throw e;
        } catch (RuntimeException | Error e) {
            throw CliException.failed("cannot execute the journal, because sequence number " + seq + " halts a"
                    + " replica with " + printable(e) + ". If it halted the cluster too, " + limitAdvice(seq));
        } finally {
            slow.cancel(false);
        }
    }

    private static String limitAdvice(long seq) {
        return "leave out sequence number " + seq + " and all later ones with --replay-until " + (seq - 1);
    }

    private static String printable(Object untrusted) {
        return untrusted.toString().replaceAll("[^ -~]", "?");
    }

    /** Returns the record of a finished replay. */
    RecoveredBatches result() {
        return plan.summarize(entries);
    }

    /** Returns a sentence for each way in which the result of a finished replay may lack an acknowledged write. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>(plan.describeOmitted());
        if (!warnings.isEmpty() && plan.executed().isEmpty() && JournalPlan.isEmbedded(plan.journals())) {
            warnings.add("The journal is left out by default, because the replicas were embedded or ran a release"
                    + " before 0.3.0. To keep its writes, restart a quorum and back up again. If their code was exactly"
                    + " the built-in services and the jars of --replay-service, use --replay-until with the last"
                    + " sequence number instead.");
        }
        if (onBatch == null) {
            warnings.addAll(plan.coverage().warnings(plan.lastSeq()));
        }
        if (outcomes.lastOutcomeSeq() > plan.lastSeq()) {
            warnings.add("The state ends at sequence number " + plan.lastSeq() + ", but a journal has outcomes up to "
                    + outcomes.lastOutcomeSeq() + ", which may have been acknowledged.");
        }
        if (!uncertified.isEmpty() && onBatch == null) {
            warnings.add("The backups have no certified outcome for "
                    + RecoveredBatches.describe(JournalPlan.summaries(uncertified))
                    + ", so the service ran again. Unless it is deterministic, the results may differ from"
                    + " acknowledged ones. Add the backup of every other survivor with --other-backup.");
        }
        if (!unchained.isEmpty() && onBatch == null) {
            warnings.add("The replicas did not confirm the outcomes of "
                    + RecoveredBatches.describe(JournalPlan.summaries(unchained))
                    + ", so these batches ran again. If a jar is not deterministic, the state may contradict earlier"
                    + " replies. In that case, check its data and correct the jar before its clients resume.");
        }
        difference.ifPresent(text -> warnings.add("The batch at " + text + "."));
        List<OperationFailure> unexpected = failures.stream()
                .filter(failure -> !(failure.cause() instanceof Rejection))
                .toList();
        if (!unexpected.isEmpty()) {
            warnings.add(Phrases.pluralize(unexpected.size(), "operation") + " of the journal failed, the first at"
                    + " sequence number " + unexpected.get(0).seq() + " with "
                    + printable(unexpected.get(0).cause())
                    + ". If the replicas had a different result, --replay-service lacks some of their code.");
        }
        return warnings;
    }

    /** Prints the {@link #warnings}. */
    public void printNotes() {
        warnings().forEach(warning -> err.println("pbft: note: " + warning));
        err.flush();
    }
}

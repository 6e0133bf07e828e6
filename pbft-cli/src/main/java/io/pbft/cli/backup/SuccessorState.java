package io.pbft.cli.backup;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.durable.TemporaryState;
import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.NativeProvider;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.replica.core.admin.Inheritance;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.ledger.replay.ReplayBackup;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.PhaseReporter;
import io.pbft.support.text.Phrases;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.RestoredTree;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * The result of deriving a successor's initial state from a backup of its predecessor.
 *
 * @param backupMillis the agreed time of the backup, after its journal
 * @param warnings the ways in which the state may lack acknowledged writes
 */
public record SuccessorState(
        Predecessor predecessor,
        Inheritance inheritance,
        long backupMillis,
        JournalCoverage coverage,
        List<String> warnings) {
    private static final String WORK_PREFIX = "pbft-successor-";

    /** The backup with the state, the options for the journals, and the stream for progress messages. */
    public record Sources(Path backup, JournalOptions journal, PrintWriter err) {}

    /** Verifies a backup against the old cluster, and derives the state in a temporary directory below {@code parent}. */
    public static SuccessorState verify(Sources sources, KnownEras trusted, ClusterConfig genesis, Path parent) {
        return derive(sources, Optional.of(trusted), genesis, parent, false);
    }

    /**
     * Gives a replica or a replay the initial state, unless it has that state or a later one. The genesis names the roots of
     * the backup and of the result, so the old cluster's keys are not needed. Both roots are checked in either case.
     */
    public static void install(Sources sources, ClusterConfig genesis, Path directory) {
        // The founders have approved the resulting root, and with it any different outcome.
        JournalOptions options = sources.journal().with(List.of(), List.of());
        options.allowsDifferentOutcomes = true;
        Sources approved = new Sources(sources.backup(), options, sources.err());
        derive(approved, Optional.empty(), genesis, directory, needsState(directory, genesis));
    }

    /** Fails if the state is in use, or belongs to an earlier cluster, of which it may be the last copy. */
    private static boolean needsState(Path directory, ClusterConfig genesis) {
        long seq = ReplayBackup.durableSeq(directory);
        if (seq > 0 && seq < genesis.era().base().seq()) {
            throw CliException.usage("cannot install the backup, because " + directory
                    + " has the state of a different cluster. Move it away and retry");
        }
        return seq == 0;
    }

    private static void deleteInterruptedCopies(Path directory) throws IOException {
        try (DirectoryStream<Path> copies = Files.newDirectoryStream(directory, WORK_PREFIX + "*")) {
            for (Path copy : copies) {
                Directories.delete(copy);
            }
        }
    }

    private static SuccessorState derive(
            Sources sources, Optional<KnownEras> trusted, ClusterConfig genesis, Path parent, boolean keep) {
        NativeProvider.register();
        Path backup = sources.backup();
        try (DataInputStream in = new DataInputStream(new InputFile(backup).open())) {
            BackupFile.Header header = readHeader(in, genesis);
            Optional<Predecessor> named = genesis.era().predecessor();
            JournalOptions options = named.map(old -> sources.journal().withDefaultLimit(old.lastSeq()))
                    .orElse(sources.journal());
            JournalPlan plan = trusted.isPresent()
                    ? JournalPlan.verify(header, trusted, options)
                    : JournalPlan.of(header, List.of(header.cluster()), options);
            if (trusted.isEmpty() && !plan.history().outcomes().certificates().isEmpty()) {
                // The keys that certify outcomes must have signed the checkpoint that the genesis names.
                BackupFile.requireCertified(header, header.cluster());
            }
            named.ifPresent(old -> requireSameBatches(plan, old, trusted.isPresent()));
            // Only an installation owns the parent directory.
            if (trusted.isEmpty()) {
                deleteInterruptedCopies(parent);
            }
            try (WorkDirectory work = new WorkDirectory(parent, WORK_PREFIX);
                    PhaseReporter phases = new PhaseReporter(sources.err())) {
                SuccessorState derived = write(in, plan, sources, genesis, work.path(), phases);
                phases.start("installing the state");
                // The replica may have started in the meantime.
                if (keep && needsState(parent, genesis)) {
                    Path state = new ReplicaFolder(parent).state();
                    Directories.delete(state);
                    DurableFiles.publish(new ReplicaFolder(work.path()).state(), state);
                }
                return derived;
            }
        } catch (BackupFile.InvalidBackupException | IllegalArgumentException e) {
            throw CliException.failed("cannot use the backup " + backup + ": " + e.getMessage());
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot copy the state from " + backup + " to " + parent + ": " + Phrases.describeFileError(e), e);
        }
    }

    /** Substitutes the genesis's certificate, because another replica's backup of that checkpoint may have other signers. */
    private static BackupFile.Header readHeader(DataInputStream in, ClusterConfig genesis) throws IOException {
        BackupFile.Header header = BackupFile.readHeader(in);
        Predecessor named = genesis.era().predecessor().orElse(null);
        if (named == null) {
            if (header.checkpoint().proof().isEmpty()) {
                throw new BackupFile.InvalidBackupException("it has no signatures. Use the backup of another replica");
            }
            return header;
        }
        if (!header.cluster().clusterId().equals(named.clusterId())
                || !header.checkpoint().state().equals(named.checkpoint().state())) {
            throw new BackupFile.InvalidBackupException("the genesis needs the backup of " + named.describe());
        }
        return new BackupFile.Header(
                header.cluster(), named.checkpoint(), header.entryCount(), header.eraProofPages(), header.journal());
    }

    /** A founder also checks the omitted batches, so that the builder cannot conceal a batch of the founder's disk. */
    private static void requireSameBatches(JournalPlan plan, Predecessor named, boolean isFounder) {
        RecoveredBatches found = plan.summarize(List.of());
        if (!found.executed().equals(named.recovered().executed())
                || (isFounder && !found.omitted().equals(named.recovered().omitted()))
                || (isFounder && found.lowestView() < named.recovered().lowestView())) {
            List<RecoveredBatches.Summary> held = new ArrayList<>(found.executed());
            held.addAll(found.omitted());
            throw CliException.failed("the journals do not match the genesis. They hold "
                    + (held.isEmpty() ? "no operations" : RecoveredBatches.describe(held)) + ", but it continues "
                    + named.describe() + ". The builder and every founder must pass the backups of all survivors,"
                    + " with --other-backup. Only the builder needs --replay-until, and a different value fails here");
        }
    }

    private static SuccessorState write(
            DataInputStream in,
            JournalPlan plan,
            Sources sources,
            ClusterConfig genesis,
            Path work,
            PhaseReporter phases)
            throws IOException {
        BackupFile.Header header = plan.header();
        Optional<Predecessor> named = genesis.era().predecessor();
        long millis = named.map(Predecessor::foundedMillis).orElseGet(System::currentTimeMillis);
        BiFunction<Digest, RecoveredBatches, Predecessor> predecessor = (root, batches) ->
                new Predecessor(header.cluster().clusterId(), header.checkpoint(), millis, root, List.of(), batches);
        JournalReplay replay = new JournalReplay(plan, sources.journal(), sources.err());
        replay.load(in, work, phases);
        phases.start("deriving the initial state");
        long seq =
                predecessor.apply(Digest.ZERO, plan.summarize(List.of())).base().seq();
        List<StateView.Entry> old;
        Inheritance inheritance;
        Digest root;
        try (TemporaryState state = new TemporaryState(work)) {
            old = state.store().systemEntries();
            inheritance = new Inheritance(header.cluster(), old, EraConfig.of(genesis), genesis.clusterId());
            Map<Bytes, Optional<Bytes>> system = new TreeMap<>(inheritance.entries());
            old.forEach(entry -> system.putIfAbsent(entry.key(), Optional.empty()));
            EtcdRestoreMigration.apply(state.store().state(), genesis.clusterId(), true, millis);
            if (Feature.SUCCESSOR_ZXIDS.isInitialIn(genesis.clusterId())) {
                Services.migration(TreeRequest.SERVICE, tree -> RestoredTree.advance(tree, millis))
                        .accept(state.store().state());
            }
            root = state.checkpoint(seq, system);
        }
        RecoveredBatches recovered = replay.result();
        if (named.isPresent()
                && !(named.get().initialRoot().equals(root)
                        && named.get().recovered().entries().equals(recovered.entries()))) {
            throw CliException.failed("the initial state of the genesis does not follow from its backup."
                    + (plan.executed().isEmpty()
                            ? " Do not trust this genesis"
                            : " Unless --other-backup lacks one of the builder's backups, --replay-service lacks a"
                                    + " jar of the old cluster, or a service is not deterministic, do not"
                                    + " trust this genesis."
                                    + LedgerReplay.javaAdvice()));
        }
        return new SuccessorState(
                predecessor.apply(root, recovered),
                inheritance,
                Execution.agreedTimeMillis(old),
                plan.coverage(),
                replay.warnings());
    }
}

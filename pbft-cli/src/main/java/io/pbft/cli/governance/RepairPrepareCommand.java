package io.pbft.cli.governance;

import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.StuckCall;
import io.pbft.replica.core.replicated.RepairRules;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.LongStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft repair prepare}. */
@Command(
        name = "prepare",
        description = {
            "Write a repair from the journal and the state of a local replica, and print its review.",
            "Nothing changes until enough organizations or administrators approve it with 'pbft proposal approve'."
        },
        footer = {
            "Examples:",
            "  pbft repair prepare --dir D --id 0 --suspend bank stuck.repair",
            "  pbft repair prepare --dir D --id 0 --suspend bank --keep diverged.repair"
        })
final class RepairPrepareCommand implements Callable<Integer> {
    private static final Duration CHECKPOINT_WAIT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 500;

    @Spec
    private CommandSpec spec;

    @Mixin
    private RepairCommand.ReplicaOptions local;

    @Option(
            names = "--suspend",
            paramLabel = "SERVICE",
            description = "Suspend this pinned jar until its next version is activated (default: the service that the"
                    + " replica is stuck in, if any).")
    private Optional<String> service = Optional.empty();

    @Option(
            names = "--at",
            paramLabel = "SEQ",
            description = "Drop the batch with this sequence number and all later batches. A halted replica logs the"
                    + " number. By default, the repair drops the batch in which the replica is stuck or, with"
                    + " --keep, the batches after the kept state.")
    private Optional<Long> at = Optional.empty();

    @Option(names = "--keep", description = "After a divergence, make this replica's state the state of the cluster.")
    private boolean keep;

    @Option(
            names = "--from",
            paramLabel = "FILE",
            description = "Continue an earlier repair that a replica rejects or that failed. Its batches are added,"
                    + " and its choices are the defaults.")
    private Optional<Path> earlierFile = Optional.empty();

    @Parameters(
            index = "0",
            paramLabel = "FILE",
            description = "The new file for the repair. It contains recent operations and data.")
    private Path output;

    private record Kept(KeptState state, List<RepairFile.KeptEntry> entries) {}

    @Override
    public Integer call() throws InterruptedException {
        LocalHistory replica = keep && at.isEmpty() ? awaitCheckpoint() : local.read();
        if (!replica.cluster().administrators().exist()
                || replica.cluster().parameters().checkpointInterval() == 1) {
            throw CliException.failed("cannot repair a cluster without administrators, or with a checkpoint"
                    + " interval of 1. Back it up, and restore a new one");
        }
        Optional<RepairFile> earlier = earlierFile.map(path -> RepairReview.read(path, replica.cluster()));
        RepairFile file = build(replica, earlier);
        if (file.approved().encode().size() > Repair.BYTES_MAX - (1 << 20)) {
            throw CliException.failed("cannot keep this state, because its changes exceed " + (Repair.BYTES_MAX >> 20)
                    + " MiB. Keep an earlier checkpoint with --at and --allow-loss, which drops the later batches");
        }
        if (!local.allowsLoss()) {
            requireKeptStateToCoverBatches(file, earlier);
        }
        local.review(file, replica, spec.commandLine().getOut());
        TextBlock.writeNew(output, file.encode().toByteArray(), DurableFiles.OWNER_ONLY);
        spec.commandLine()
                .getOut()
                .println("Wrote " + output + ". Each approver runs: pbft proposal approve --dir D "
                        + output.getFileName() + " > NAME.approval");
        return Exit.OK;
    }

    /**
     * A diverged cluster keeps executing, so any batch after the kept state may have been acknowledged. A killed replica
     * does not know which ones it executed, and a call that is stuck here may have returned in a different state.
     */
    private static void requireKeptStateToCoverBatches(RepairFile file, Optional<RepairFile> earlier) {
        List<Long> droppedBefore =
                earlier.map(RepairPrepareCommand::droppedSeqs).orElse(List.of());
        if (file.repair().kept().isPresent() && !droppedBefore.containsAll(droppedSeqs(file))) {
            throw CliException.failed("cannot prepare the repair, because it would drop batches after the kept state,"
                    + " which may have been acknowledged. Retry with --keep and without --at, on a replica that is"
                    + " still running. If all replicas are stopped, start them first. If no replica can execute"
                    + " those batches, accept their loss with --allow-loss");
        }
    }

    private static List<Long> droppedSeqs(RepairFile file) {
        return file.dropped().stream().map(each -> each.certificate().seq()).toList();
    }

    private RepairFile build(LocalHistory replica, Optional<RepairFile> earlier) {
        Optional<Repair> before = earlier.map(RepairFile::repair);
        Optional<Kept> kept = keep
                ? Optional.of(ownState(replica))
                : earlier.flatMap(file -> file.repair().kept().map(state -> new Kept(state, file.keptEntries())));
        // An earlier kept state consists of the changes since its own base.
        CheckpointCertificate base = earlier.map(RepairFile::base)
                .filter(other -> !keep
                        && (kept.isPresent() || other.seq() > replica.stable().seq()))
                .orElse(replica.stable());
        Map<Long, PreparedBatch> batches = replica.bySeq();
        earlier.ifPresent(
                file -> file.batches().forEach((seq, batch) -> batches.merge(seq, batch, PreparedBatch::orHigherView)));
        batches.keySet().removeIf(seq -> seq <= base.seq());
        List<Digest> digests = RepairFile.digests(base.seq(), batches);

        Optional<StuckCall> stuck = replica.status().map(ReplicaStatus::stuck);
        long firstDropped = at.or(() -> before.filter(any -> !keep).map(Repair::firstDroppedSeq))
                .or(() -> kept.map(own -> own.state().seq() + 1))
                .or(() -> stuck.map(call -> call.kind().equals("query") ? call.seq() + 1 : call.seq()))
                .orElseThrow(() -> CliException.usage("replica " + replica.id()
                        + " does not report a stuck call. Pass the sequence number from its log"
                        + " as --at or, if the states differ, pass --keep"));

        long last = RepairRules.resumeSeqMax(base, replica.cluster().parameters());
        long used = LongStream.concat(
                        LongStream.of(
                                base.seq() + digests.size(),
                                before.map(Repair::resumeSeq).orElse(0L)),
                        replica.signed().stream().mapToLong(vote -> vote.seq()))
                .max()
                .orElseThrow();
        long resume = resumeSeq(replica.cluster(), firstDropped, used, last);
        if (firstDropped <= kept.map(own -> own.state().seq()).orElse(base.seq()) || resume > last) {
            throw CliException.failed("cannot prepare a repair that drops the batches from " + firstDropped
                    + " and ends at " + resume + ", because only the sequence numbers after the checkpoint "
                    + kept.map(own -> own.state().seq()).orElse(base.seq()) + " and up to " + last
                    + " are available. Check --at");
        }
        String name = service.or(() -> before.map(Repair::service))
                .or(() -> stuck.map(StuckCall::service))
                .orElse("");
        requireKnownService(name, replica);
        Repair repair = new Repair(
                replica.cluster().clusterId(),
                replica.cluster().era().number(),
                base.seq(),
                firstDropped,
                resume,
                name,
                digests,
                kept.map(Kept::state));
        return new RepairFile(
                new ApprovedRepair(repair, List.of()),
                base,
                batches,
                kept.map(Kept::entries).orElse(List.of()));
    }

    /** Chooses the end of a repair after the sequence number {@code used}. Only a wrong --at puts it after {@code last}. */
    static long resumeSeq(ClusterConfig cluster, long firstDropped, long used, long last) {
        // The lower half of the last interval is left to extra checkpoints, and the rest to further attempts.
        long preferred = last - cluster.parameters().checkpointInterval() / 2;
        // A replica announces the end of its repair. If that were the next number, its peers would order it.
        long afterGap = Math.min(used + 2, last - 1);
        long resume = Math.max(Math.max(preferred, afterGap), Math.max(firstDropped, used + 1));
        if (!RepairRules.mayEndAt(resume, cluster.era(), cluster.parameters())) {
            resume++;
        }
        if (resume > last && firstDropped <= used + 1) {
            throw CliException.failed("cannot prepare a repair, because it needs an unused sequence number up to "
                    + last + ". Restarts after a divergence, earlier repairs or a faulty replica have used them all."
                    + " Keep the data directories, back up every replica with 'pbft backup', and restore the backups"
                    + " or found a successor. See docs/how-to/back-up-and-restore.md");
        }
        return resume;
    }

    private void requireKnownService(String name, LocalHistory replica) {
        if (!name.matches("[a-z0-9-]{0,32}")) {
            throw CliException.usage("--suspend: expected the name of a service, found " + ReviewText.escape(name));
        }
        if (service.isEmpty() || name.isEmpty()) {
            return;
        }
        if (replica.status().isEmpty() && !replica.mayHavePinnedJar(name)) {
            throw CliException.usage("--suspend: replica " + replica.id() + " has no pinned jar " + name
                    + ". Check the name. If the service is not a pinned jar, omit --suspend");
        }
        if (replica.status()
                .filter(status -> status.services().active().stream()
                        .noneMatch(each -> each.name().equals(name)))
                .isPresent()) {
            throw CliException.usage("--suspend: replica " + replica.id() + " runs no service " + name
                    + ". List the services with 'pbft status'");
        }
    }

    /** Prefers the first checkpoint that covers all requests, because a later one may come from a second execution. */
    private Kept ownState(LocalHistory replica) {
        long end = replica.stable().seq()
                + RepairFile.digests(replica.stable().seq(), replica.bySeq()).size();
        long needed = replica.lastRequestSeq();
        return replica.signed().stream()
                .filter(vote -> vote.seq() < at.orElse(Long.MAX_VALUE) && vote.seq() <= end)
                .sorted(Comparator.comparingLong(vote -> vote.seq() >= needed ? vote.seq() - end : needed - vote.seq()))
                .flatMap(vote -> replica
                        .entries(vote, replica.stable())
                        .flatMap(
                                entries -> replica.state(vote, replica.stable()).map(state -> new Kept(state, entries)))
                        .stream())
                .findFirst()
                .orElseThrow(() -> CliException.failed("cannot keep the state of replica " + replica.id()
                        + ", because it has no checkpoint after the stable one. Use a different replica"));
    }

    /** The effects of the batches after the last checkpoint exist only in memory, so a running replica must store them. */
    private LocalHistory awaitCheckpoint() throws InterruptedException {
        long deadline = System.nanoTime() + CHECKPOINT_WAIT.toNanos();
        while (true) {
            LocalHistory replica = local.read();
            long needed = replica.lastRequestSeq();
            if (needed == replica.stable().seq()
                    || replica.signed().stream().anyMatch(vote -> vote.seq() >= needed)
                    || System.nanoTime() - deadline > 0) {
                return replica;
            }
            try {
                LocalAdminClient.getText(
                        AdminEndpoint.readAddress(replica.folder().admin()).port(), "/checkpoint", CHECKPOINT_WAIT);
            } catch (IOException e) {
                // The replica is stopped or unresponsive. The caller rejects a state that lacks batches.
                return replica;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }
}

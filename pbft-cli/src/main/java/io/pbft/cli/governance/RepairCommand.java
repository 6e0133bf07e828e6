package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandGroup;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.replica.server.disk.RepairStore;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft repair}. */
@Command(
        name = "repair",
        description = "Resume a cluster that a bug in a service has stopped.",
        subcommands = {RepairPrepareCommand.class, RepairCommand.Apply.class})
public final class RepairCommand extends CommandGroup {

    /** Selects the local replicas. */
    static final class ReplicaOptions {
        @Mixin
        ClusterDirOption dir;

        @Option(
                names = "--id",
                paramLabel = "I",
                description = "The ID of a replica on this machine (default: all replicas in D).")
        Optional<Integer> id = Optional.empty();

        List<LocalReplica> read() {
            ClusterDirectory directory = dir.clusterDirectory();
            List<Integer> ids = id.map(List::of).orElseGet(() -> LocalReplica.ids(directory));
            if (ids.isEmpty()) {
                throw CliException.usage("no replica state found in " + directory.path()
                        + ". Run the command on a replica's machine, as the replica's user");
            }
            return ids.stream().map(each -> LocalReplica.read(directory, each)).toList();
        }
    }

    @Command(
            name = "apply",
            description = {
                "Hand an approved repair to a local replica, which may be stuck or stopped. Then restart the replica.",
                "Give every replica the same approvals, because the ledger records them. The replica does not"
                        + " vote until a quorum has executed the repair."
            },
            footer = {"Example:", "  pbft repair apply --dir D stuck.repair all.approvals"})
    static final class Apply implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ReplicaOptions local;

        @Parameters(index = "0", paramLabel = "REPAIR", description = "The repair.")
        private Path repairFile;

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "APPROVAL",
                description = "Files with one or more approvals each.")
        private List<Path> approvalFiles;

        @Override
        public Integer call() {
            // No replica receives the repair unless all local replicas can accept it.
            List<Runnable> offers = local.read().stream().map(this::checkOffer).toList();
            offers.forEach(Runnable::run);
            return Exit.OK;
        }

        private Runnable checkOffer(LocalReplica target) {
            ReplicaHistory replica = target.history();
            RepairFile unsigned = RepairReview.read(repairFile, replica.cluster());
            RepairFile file = unsigned.withApprovals(Documents.approvals(
                    approvalFiles, repairFile, unsigned.repair().signingPayload()));
            requireApproved(file, replica.cluster());
            RepairStore store = target.repairs();
            PrintWriter out = spec.commandLine().getOut();
            if (replica.stable().seq() >= file.repair().resumeSeq() || store.hasAccepted(file)) {
                return () -> out.println("Nothing was changed, because replica " + replica.id()
                        + " has already accepted the repair or has passed its end.");
            }
            replica.refusal(file).ifPresent(problem -> {
                throw CliException.failed("replica " + replica.id() + " cannot accept the repair, because " + problem);
            });
            new RepairReview(file, List.of(replica)).printAndCheck(out);
            return () -> {
                store.offer(file);
                out.println("Restart replica " + replica.id()
                        + " to execute the repair. Every replica must print the same digest of the approved repair: "
                        + Digest.of(file.approved().encode()).toHex());
            };
        }

        /** The replica repeats this check against its state. */
        private static void requireApproved(RepairFile file, ClusterConfig cluster) {
            List<PublicKey> signers = RepairReview.signers(cluster);
            long count = file.approved().approvals().stream()
                    .filter(each -> signers.contains(each.signerKey()))
                    .count();
            int needed = cluster.charter().exists()
                    ? cluster.charter().threshold()
                    : cluster.administrators().needed();
            if (count < needed) {
                throw CliException.failed("cannot apply the repair, because it has " + count + " of the " + needed
                        + " necessary approvals. Collect the missing ones. If a key was rotated, use a cluster.json"
                        + " that lists the new key");
            }
        }
    }
}

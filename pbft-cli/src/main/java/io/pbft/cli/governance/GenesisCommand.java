package io.pbft.cli.governance;

import io.pbft.cli.backup.JournalOptions;
import io.pbft.cli.backup.SuccessorState;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ParameterOptions;
import io.pbft.cli.cluster.ServiceNames;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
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

/** {@code pbft genesis}. */
@Command(
        name = "genesis",
        description = "Found a cluster together with other organizations.",
        subcommands = {GenesisCommand.Build.class, GenesisCommand.Approve.class, GenesisCommand.Install.class})
public final class GenesisCommand extends CommandGroup {
    @Command(
            name = "build",
            description = {
                "Print the genesis, the first configuration of a cluster, and describe it on standard error.",
                "Each founder runs this with the same descriptors, in any order. Compare the"
                        + " fingerprints over a separate channel before you approve.",
                "With --backup, one founder builds the genesis of a successor, which continues the data, clients,"
                        + " services and parameters of a lost cluster. It needs that cluster's threshold."
            },
            footer = {
                "Example:",
                "  pbft genesis build --threshold 3 --service bank-1.jar *.org > genesis",
                "  pbft genesis build --threshold 3 --backup last.backup \\",
                "      --predecessor-genesis OLD/genesis.json *.org > genesis"
            })
    static final class Build implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Option(names = "--threshold", required = true, paramLabel = "N", description = OrgCommand.THRESHOLD_HELP)
        private int threshold;

        @Mixin
        private ParameterOptions parameters;

        /** Not a list of paths, which would default to {@code PBFT_SERVICE}. */
        @Option(
                names = "--service",
                paramLabel = "JAR",
                description = "A pinned jar that is active from the start. Repeatable.")
        private List<String> jars = List.of();

        @Option(
                names = "--services",
                paramLabel = "NAME",
                split = ",",
                description = "The services to enable: kv (the default, and always enabled), zookeeper or etcd."
                        + ServiceNames.EMBEDDED_HELP)
        private List<String> services = List.of();

        @Parameters(
                arity = "1..*",
                paramLabel = "DESCRIPTOR",
                description = "The output of each founder's 'pbft org create'.")
        private List<Path> files;

        @Mixin
        private SuccessorOptions successor;

        @Mixin
        private RiskOptions risks;

        @Override
        public Integer call() {
            if (successor.isPresent() && !jars.isEmpty()) {
                throw CliException.usage("--service: a successor keeps the jars of its backup. Propose changes later");
            }
            if (successor.isPresent() && !services.isEmpty()) {
                throw CliException.usage(
                        "--services: a successor keeps the services of its backup. Propose changes later");
            }
            if (services.contains(BuiltInService.GUEST.serviceName())) {
                throw CliException.usage(
                        "--services: a genesis cannot enable guests, because the organization that registers"
                                + " client 0 would manage all of them."
                                + " Propose 'pbft service enable guest' once that client exists");
            }
            ReviewText review;
            ClusterConfig genesis;
            try {
                genesis = Genesis.build(
                        Documents.descriptors(files),
                        threshold,
                        successor.isPresent()
                                ? ProtocolParameters.NEW_CLUSTER
                                : parameters.applyTo(ProtocolParameters.NEW_CLUSTER),
                        jars.stream()
                                .map(jar ->
                                        ServiceFiles.readPinned(Path.of(jar)).version())
                                .toList(),
                        ServiceNames.initial(services));
                if (successor.isPresent()) {
                    SuccessorState state = successor.derive(genesis);
                    ProtocolParameters inherited =
                            state.inheritance().lastConfig().parameters();
                    genesis = Genesis.succeed(genesis, parameters.applyTo(inherited), state.predecessor());
                    review = successor.review(genesis, state);
                } else {
                    review = Signable.describe(
                            genesis, jars.stream().map(Path::of).toList());
                }
            } catch (IllegalArgumentException e) {
                throw CliException.usage("cannot build the genesis: " + e.getMessage(), e);
            }
            review.confirm(risks, spec.commandLine().getErr());
            new TextBlock(
                            TextBlock.Kind.GENESIS,
                            Bytes.utf8(Json.parse(genesis.toJson()).toString()))
                    .print(spec);
            return Exit.OK;
        }
    }

    @Command(
            name = "approve",
            description = {
                "Sign the genesis with the approval key, and print the approval.",
                "Works offline. Fails unless the genesis contains this organization's keys and addresses unchanged."
            },
            footer = {"Example:", "  pbft genesis approve --dir D genesis > acme.approval"})
    static final class Approve extends ProposalCommand.Approve {
        @Override
        Signable read() {
            return successor.isPresent()
                    ? super.read()
                    : Signable.of(Documents.genesis(file, TextBlock.read(file, TextBlock.Kind.GENESIS)), own(), jars);
        }
    }

    @Command(
            name = "install",
            description = {
                "Verify that all founders have approved the genesis, and write D/cluster.json.",
                "In a founder's directory, also prepare its replicas. Clients and later members install"
                        + " the genesis too, and must compare its fingerprint with a source that they trust."
            },
            footer = {"Example:", "  pbft genesis install --dir D genesis *.approval"})
    static final class Install implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(index = "0", paramLabel = "GENESIS", description = "The genesis.")
        private Path file;

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "APPROVAL",
                description = "The approval of each founder.")
        private List<Path> approvalFiles;

        @Option(
                names = "--backup",
                paramLabel = "FILE",
                description = "For a successor: prepare the replicas whose keys are in D with the state of this"
                        + " backup. Without it, they copy the state from their peers.")
        private Optional<Path> backup = Optional.empty();

        @Mixin
        private JournalOptions journal;

        @Override
        public Integer call() {
            ClusterConfig genesis = Documents.genesis(file, TextBlock.read(file, TextBlock.Kind.GENESIS));
            List<Approval> approvals = Documents.approvals(approvalFiles, file, Genesis.signingPayload(genesis));
            List<String> missing = Genesis.missingApprovals(genesis, approvals, new Ed25519());
            if (!missing.isEmpty()) {
                throw CliException.failed(
                        "cannot install the genesis without the approval of " + String.join(", ", missing));
            }
            backup.ifPresent(any -> SuccessorOptions.requireSuccessor(genesis));
            install(withApprovals(genesis, approvals));
            return Exit.OK;
        }

        /** A successor's genesis retains one approval per founder, with which auditors check the old threshold. */
        private static ClusterConfig withApprovals(ClusterConfig genesis, List<Approval> approvals) {
            List<Approval> ordered = genesis.charter().organizations().stream()
                    .map(Organization::approvalKey)
                    .flatMap(key -> approvals.stream()
                            .filter(approval -> approval.signerKey().equals(key))
                            .limit(1))
                    .toList();
            Era era = genesis.era()
                    .predecessor()
                    .map(old -> genesis.era().withPredecessor(old.withApprovals(ordered)))
                    .orElse(genesis.era());
            return new ClusterConfig(
                    genesis.clusterId(), genesis.replicas(), List.of(), genesis.parameters(), Administrators.NONE, era);
        }

        private void install(ClusterConfig genesis) {
            OrganizationDirectory own = new OrganizationDirectory(dir.clusterDirectory());
            List<Integer> replicas = ownReplicas(genesis, own);
            writeConfig(genesis, own.directory());
            PrintWriter out = spec.commandLine().getOut();
            out.println("Installed the genesis with fingerprint "
                    + genesis.charter().id().toHex() + ".");
            UnassignedKeyStore keys = new UnassignedKeyStore(own.directory().path());
            for (ReplicaInfo replica : genesis.replicas()) {
                if (replicas.contains(replica.id()) || (backup.isPresent() && keys.contains(replica.publicKey()))) {
                    out.println(own.prepareReplica(genesis, replica));
                }
                Path data = own.directory().replicaDirectory(replica.id());
                if (backup.isPresent() && Files.exists(data)) {
                    PrintWriter err = spec.commandLine().getErr();
                    SuccessorState.install(new SuccessorState.Sources(backup.get(), journal, err), genesis, data);
                } else if (replicas.contains(replica.id())
                        && genesis.era().predecessor().isPresent()) {
                    out.println("Replica " + replica.id() + " cannot vote until it has copied the initial state from a"
                            + " peer. To provide that state, run this command with --backup on its machine.");
                }
            }
        }

        private static List<Integer> ownReplicas(ClusterConfig genesis, OrganizationDirectory own) {
            Optional<Organization> founder =
                    own.findDescriptor().map(Descriptor::name).flatMap(genesis.charter()::organization);
            if (founder.isPresent() && !Genesis.contains(genesis, own.descriptor())) {
                throw CliException.failed("cannot install the genesis, because it has different keys or addresses for "
                        + founder.get().name() + " than " + own.descriptorFile()
                        + ". A newcomer that reuses the name of an expelled founder must install the genesis in an"
                        + " empty directory, and copy cluster.json from there");
            }
            return founder.map(Organization::replicas).orElse(List.of());
        }

        private static void writeConfig(ClusterConfig genesis, ClusterDirectory directory) {
            if (!directory.hasConfig()) {
                try {
                    DurableFiles.createDirectories(directory.path());
                } catch (IOException e) {
                    throw CliException.usage(
                            "cannot create " + directory.path() + ": " + Phrases.describeFileError(e), e);
                }
                directory.replaceConfig(genesis);
            } else if (!directory.readNewestConfig().clusterId().equals(genesis.clusterId())) {
                throw CliException.usage(
                        directory.path() + " belongs to a different cluster. Use a separate --dir for each cluster");
            }
        }
    }
}

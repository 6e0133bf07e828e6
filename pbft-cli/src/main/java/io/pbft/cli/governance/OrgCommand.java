package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.support.CommandGroup;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft org}. */
@Command(
        name = "org",
        description = "Create, admit and expel the organizations that govern a cluster.",
        subcommands = {
            OrgCreateCommand.class,
            OrgCommand.Admit.class,
            OrgCommand.Join.class,
            OrgCommand.Expel.class,
            OrgCommand.RestoreIdentity.class,
            OrgCommand.Threshold.class,
            OrgCommand.Rotate.class,
            OrgAdoptCommand.class
        })
public final class OrgCommand extends CommandGroup {
    static final String THRESHOLD_HELP = "The number of organizations that must approve a change.";

    static Optional<ReplicaInfo> replicaAt(ClusterConfig cluster, String address) {
        return cluster.replicas().stream()
                .filter(replica -> replica.address().equalsIgnoreCase(address))
                .findFirst();
    }

    private static List<Action> withThreshold(List<Action> actions, Optional<Integer> threshold) {
        return Stream.concat(actions.stream(), threshold.map(Action.SetThreshold::new).stream())
                .toList();
    }

    @Command(
            name = "admit",
            description = {
                "Propose to admit an organization with its replicas.",
                "The admission takes effect once those replicas have copied the state."
            },
            footer = {"Example:", "  pbft org admit --dir D erie.org --threshold 4 --propose admit"})
    static final class Admit extends ProposingCommand {
        @Parameters(paramLabel = "DESCRIPTOR", description = "The output of the newcomer's 'pbft org create'.")
        private Path file;

        @Option(names = "--threshold", paramLabel = "N", description = "Also change the threshold.")
        private Optional<Integer> threshold = Optional.empty();

        @Override
        protected List<Action> actions() {
            return withThreshold(
                    Documents.descriptor(file).admission(authority().cluster()), threshold);
        }
    }

    @Command(
            name = "expel",
            description = {
                "Propose to expel an organization. It does not need to cooperate.",
                "It loses its keys, replicas, recovery agents and clients. At least four replicas must remain.",
                "If fewer would, a newcomer (--admit) or a remaining member (--host) runs a replacement."
                        + " The expulsion then takes effect once that replica has copied the state."
            },
            footer = {
                "Examples:",
                "  pbft org expel --dir D delta --threshold 3 --propose expel.proposal",
                "  pbft org expel --dir D --accept-risks delta --threshold 2 \\",
                "      --host a2.example --port 7000 --public-key KEY --propose expel.proposal"
            })
    static final class Expel extends ProposingCommand {
        @Parameters(paramLabel = "NAME", description = "The organization.")
        private String name;

        @Option(names = "--threshold", paramLabel = "N", description = "Also change the threshold.")
        private Optional<Integer> threshold = Optional.empty();

        @Option(
                names = "--admit",
                paramLabel = "DESCRIPTOR",
                description = "Also admit this organization as a replacement.")
        private Optional<Path> replacement = Optional.empty();

        @Option(
                names = "--host",
                paramLabel = "H",
                description = "Also add a replica of a remaining member at this host.")
        private Optional<String> host = Optional.empty();

        @Option(names = "--port", paramLabel = "P", description = "The new replica's port.")
        private Optional<Integer> port = Optional.empty();

        @Option(
                names = "--public-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = "The new replica's key, from 'pbft key generate'.")
        private Optional<PublicKey> key = Optional.empty();

        @Option(names = "--org", paramLabel = "NAME", description = "The new replica's owner (default: your own).")
        private Optional<String> owner = Optional.empty();

        @Override
        protected List<Action> actions() {
            List<Action> actions = new ArrayList<>(List.of(new Action.Expel(name)));
            replacement.ifPresent(file -> actions.addAll(
                    Documents.descriptor(file).admission(authority().cluster())));
            if (Stream.of(host, port, key, owner).anyMatch(Optional::isPresent)) {
                if (host.isEmpty() || port.isEmpty() || replacement.isPresent()) {
                    throw CliException.usage("specify either --admit, or --host, --port and --public-key");
                }
                actions.add(authority().addition(owner, host.get(), port.get(), key));
            }
            requireEnoughReplicas(actions.stream().anyMatch(Action.AddReplica.class::isInstance));
            return withThreshold(actions, threshold);
        }

        private void requireEnoughReplicas(boolean addsReplica) {
            int remaining = authority().cluster().replicas().size()
                    - authority().organization(Optional.of(name)).replicas().size();
            String problem = "cannot expel " + name + ", because only " + remaining + " replicas would remain. ";
            if (remaining < new Quorum(Limits.REPLICAS_MIN).quorum()) {
                throw CliException.usage(problem
                        + "First transfer its replicas, one at a time, with 'pbft member replace I --org NAME'");
            }
            if (remaining < Limits.REPLICAS_MIN && !addsReplica) {
                throw CliException.usage(
                        problem + "Add a replica of a remaining member with --host, --port and --public-key,"
                                + " or a newcomer with --admit");
            }
        }
    }

    @Command(
            name = "restore-identity",
            description = {
                "Propose to give a readmitted member its earlier identity.",
                "Services see a readmitted member west as west.2. With the identity west, it takes over all assets,"
                        + " rights and obligations that they record for the earlier member. Needs feature level 4."
            },
            footer = {"Example:", "  pbft org restore-identity --dir D west --propose restore.proposal"})
    static final class RestoreIdentity extends ProposingCommand {
        @Parameters(paramLabel = "IDENTITY", description = "The earlier identity, such as west or west.2.")
        private String identity;

        @Override
        protected List<Action> actions() {
            return List.of(new Action.RestoreIdentity(identity));
        }
    }

    @Command(
            name = "threshold",
            description = "Propose to change how many organizations must approve a change.",
            footer = {"Example:", "  pbft org threshold --dir D 4 --propose threshold.proposal"})
    static final class Threshold extends ProposingCommand {
        @Parameters(paramLabel = "N", description = THRESHOLD_HELP)
        private int threshold;

        @Override
        protected List<Action> actions() {
            return List.of(new Action.SetThreshold(threshold));
        }
    }

    @Command(
            name = "rotate",
            description = {
                "Propose to replace an organization's approval key, operator key or both.",
                "If a new key comes from 'pbft key generate', its owner runs 'pbft key install' after the change."
            },
            footer = {"Example:", "  pbft org rotate --dir D acme --approval-key KEY --propose rotate.proposal"})
    static final class Rotate extends ProposingCommand {
        @Parameters(paramLabel = "NAME", description = "The organization.")
        private String name;

        @Option(
                names = "--approval-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = "The new public approval key, or a file with it.")
        private Optional<PublicKey> approvalKey = Optional.empty();

        @Option(
                names = "--operator-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = "The new public operator key, or a file with it.")
        private Optional<PublicKey> operatorKey = Optional.empty();

        @Override
        protected List<Action> actions() {
            if (approvalKey.isEmpty() && operatorKey.isEmpty()) {
                throw CliException.usage("specify --approval-key, --operator-key or both");
            }
            Organization before = authority().organization(Optional.of(name));
            return List.of(new Action.SetKeys(
                    name, approvalKey.orElse(before.approvalKey()), operatorKey.orElse(before.operatorKey())));
        }
    }

    @Command(
            name = "join",
            description = {
                "Prepare this organization's new replicas from the proposal that adds them.",
                "D needs a cluster.json that you trust, for example from 'pbft genesis install'. Start"
                        + " the replicas after the proposal was submitted."
            },
            footer = {"Example:", "  pbft org join --dir D admit.proposal"})
    static final class Join implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(
                paramLabel = "PROPOSAL",
                description = "The proposal that admits the organization or adds its replica.")
        private Path file;

        @Override
        public Integer call() {
            OrganizationDirectory own = new OrganizationDirectory(dir.clusterDirectory());
            ClusterConfig cluster = own.directory().readNewestConfig();
            String name = own.name(cluster.charter());
            Proposal proposal = TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
            List<ReplicaInfo> joining = new ArrayList<>();
            for (Action action : proposal.actions()) {
                if (action instanceof Action.AddReplica add && add.owner().equals(name)) {
                    joining.add(add.replica());
                } else if (action instanceof Action.Admit admit
                        && admit.name().equals(name)
                        && !admit.equals(own.descriptor().admission(cluster).get(0))) {
                    throw CliException.failed(file + " admits " + admit.name()
                            + " with keys that are not yours. Warn the other organizations");
                }
            }
            if (joining.isEmpty() || !proposal.clusterId().equals(cluster.clusterId())) {
                throw TextBlock.error(
                        file,
                        "it adds no replica of " + name + " to the cluster in "
                                + own.directory().path());
            }
            for (ReplicaInfo replica : joining) {
                spec.commandLine().getOut().println(own.prepareReplica(cluster, replica));
            }
            return Exit.OK;
        }
    }
}

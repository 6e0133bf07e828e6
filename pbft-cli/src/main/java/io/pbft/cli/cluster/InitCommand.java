package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.container.ContainerOptions;
import io.pbft.cli.container.Deployment;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Quorum;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft init}. */
@Command(
        name = "init",
        description = {"Create the keys and configuration of a new cluster.", "Existing files are never overwritten."},
        footer = {
            "Examples:",
            "  pbft init --dir D --services kv,etcd",
            "  pbft init --dir D --replicas 7 --base-port 9000",
            "  pbft init --dir D --compose --image pbft:1",
            "  pbft init --dir D --kubernetes bank --image pbft:1",
            "",
            "  pbft init --dir D \\",
            "      --replica a.example:7000 --public-key KEY_A \\",
            "      --replica b.example:7000 --public-key KEY_B \\",
            "      --replica c.example:7000 --public-key KEY_C \\",
            "      --replica d.example:7000 --public-key KEY_D",
            "",
            "By default, replicas listen on --host, on consecutive ports from --base-port. Use"
                    + " --replica to set each address.",
            "For several machines, run 'pbft key generate' on each and pass the results with --public-key."
        })
public final class InitCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private LayoutOptions layoutOptions;

    @Option(
            names = "--public-key",
            paramLabel = "KEY",
            converter = PublicKeyConverter.class,
            description = "The public key that 'pbft key generate' printed on a replica's machine, or a PEM file with"
                    + " it. Repeat it for each replica, in order. By default, the private keys are generated in D.")
    private List<PublicKey> replicaKeys = List.of();

    @Option(
            names = "--services",
            paramLabel = "NAME",
            split = ",",
            defaultValue = "kv,zookeeper,etcd,embedded",
            description = "The services to enable (${DEFAULT-VALUE}). The key-value service is always enabled."
                    + ServiceNames.EMBEDDED_HELP
                    + " With the experimental service guest, client 0 can run programs on every replica."
                    + " 'pbft service' enables and disables built-in services later.")
    private List<String> services;

    @Mixin
    private ContainerOptions containers;

    @Mixin
    private RiskOptions risks;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterDirectory.Layout planned = layoutOptions.layout().withServices(ServiceNames.initial(services));
        Optional<Deployment> deployment = containers.deployment();
        int replicas = planned.replicaAddresses().size();
        requireOneKeyPerReplica(replicas);
        List<String> found = new ArrayList<>(risksOf(planned));
        if (deployment.isPresent() && ProcessPassphrase.get().isPresent()) {
            found.add("The keys will be encrypted, but the generated containers have no passphrase."
                    + " They cannot start until you mount it in each of them and set PBFT_PASSPHRASE_FILE.");
        }
        risks.confirm(found);
        ClusterConfig config = deployment
                .map(target -> DeploymentFiles.create(directory, target, planned))
                .orElseGet(() -> directory.create(planned, replicaKeys, created -> {}));
        Quorum quorum = config.quorum();
        if (json) {
            ObjectNode document = Json.object();
            document.put("dir", directory.path().toString());
            document.put("clusterId", config.clusterId().toHex());
            document.put("replicas", quorum.replicas());
            document.put("f", quorum.faulty());
            document.put("clients", config.clients().size());
            Json.print(spec.commandLine().getOut(), document);
        } else {
            String next = deployment
                    .map(target -> ". Start it with:\n\n"
                            + target.firstStartCommands(directory.path().resolve(target.directoryName()), replicas))
                    .orElseGet(() -> describeNextStep(config, directory));
            spec.commandLine()
                    .getOut()
                    .println("Created a cluster of " + describeQuorum(quorum) + " in " + directory.path() + next);
        }
        return Exit.OK;
    }

    private List<String> risksOf(ClusterDirectory.Layout planned) {
        List<String> found = new ArrayList<>();
        Stream<String> hosts = planned.replicaAddresses().stream().map(InetSocketAddress::getHostString);
        if (replicaKeys.isEmpty() && hosts.distinct().count() > 1) {
            found.add("This machine will have the keys of all replicas, so an intruder here would control the cluster."
                    + " Run 'pbft key generate' on each replica's machine, and pass the results with --public-key.");
        }
        found.addAll(RiskOptions.wildcardRisks(planned.replicaAddresses()));
        return found;
    }

    private void requireOneKeyPerReplica(int replicas) {
        long distinct = replicaKeys.stream().distinct().count();
        if (!replicaKeys.isEmpty() && (replicaKeys.size() != replicas || distinct != replicas)) {
            throw CliException.usage("--public-key: expected one key for each of the " + replicas + " replicas, found "
                    + replicaKeys.size() + (distinct < replicaKeys.size() ? " with duplicates" : "")
                    + "; run 'pbft key generate' once per replica");
        }
    }

    private String describeNextStep(ClusterConfig config, ClusterDirectory directory) {
        if (!replicaKeys.isEmpty()) {
            return ". Copy each file in " + directory.publicPackFile(0).getParent()
                    + " to its replica's machine, and start"
                    + " the replica there with: pbft replica --dir D --pack replica-I.pack";
        }
        long hosts = config.replicas().stream()
                .map(ClusterConfig.ReplicaInfo::host)
                .distinct()
                .count();
        return hosts == 1
                ? ". Start it with: pbft up --dir " + directory.path()
                : ". Create each machine's pack with: pbft pack --dir " + directory.path() + " --id I, for I from 0 to "
                        + (config.replicas().size() - 1);
    }

    /** Returns a phrase such as "4 replicas, of which 1 may be faulty,". */
    public static String describeQuorum(Quorum quorum) {
        return Phrases.pluralize(quorum.replicas(), "replica") + ", of which " + quorum.faulty() + " may be faulty,";
    }
}

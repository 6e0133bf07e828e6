package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.container.ContainerOptions;
import io.pbft.cli.container.Deployment;
import io.pbft.cli.support.RiskOptions;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Quorum;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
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
            LayoutOptions.SEVERAL_MACHINES_HELP
        })
public final class InitCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private LayoutOptions layoutOptions;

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
        List<String> found = new ArrayList<>(planned.risks());
        if (deployment.isPresent() && ProcessPassphrase.get().isPresent()) {
            found.add("The keys will be encrypted, but the generated containers have no passphrase."
                    + " They cannot start until you mount it in each of them and set PBFT_PASSPHRASE_FILE.");
        }
        risks.confirm(found);
        ClusterConfig config = deployment
                .map(target -> DeploymentFiles.create(directory, target, planned))
                .orElseGet(() -> directory.create(planned));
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
                    .orElseGet(() -> ". " + directory.describeFirstStart(config));
            spec.commandLine()
                    .getOut()
                    .println("Created a cluster of " + describeQuorum(quorum) + " in " + directory.path() + next);
        }
        return Exit.OK;
    }

    /** Returns a phrase such as "4 replicas, of which 1 may be faulty,". */
    public static String describeQuorum(Quorum quorum) {
        return Phrases.pluralize(quorum.replicas(), "replica") + ", of which " + quorum.faulty() + " may be faulty,";
    }
}

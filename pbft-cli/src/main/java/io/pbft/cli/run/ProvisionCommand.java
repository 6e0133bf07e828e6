package io.pbft.cli.run;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.probe.StartGuard;
import io.pbft.cli.support.RiskOptions;
import io.pbft.support.Exit;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * {@code pbft provision}. An empty volume looks the same before a first start and after a loss, and a mounted secret
 * cannot record that it was used. The operator therefore states which case applies, with a command that no restart or
 * reapplied manifest repeats.
 */
@Command(
        name = "provision",
        description = {
            "Prepare the empty volume of a replica in a container.",
            "Run it in the container, where the replica waits for it. Existing data is never overwritten."
        },
        footer = {
            "Examples:",
            "  pbft provision --first-start     once per replica of a new cluster",
            "  pbft provision --rejoin          after a volume was lost"
        })
public final class ProvisionCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Mixin
    private RiskOptions risks;

    @Option(names = "--pack", required = true, paramLabel = "FILE", description = "The replica's pack.")
    private Path pack;

    @Option(
            names = "--first-start",
            description = "Declare that this replica has never run. Never use it after a volume was lost, because the"
                    + " replica could contradict its earlier votes.")
    private boolean firstStart;

    @Option(
            names = "--rejoin",
            description = "Recover a replica that lost its volume. Never rejoin more than f replicas at a time.")
    private boolean rejoin;

    @Override
    public Integer call() {
        if (firstStart == rejoin) {
            throw new ParameterException(spec.commandLine(), "specify either --first-start or --rejoin");
        }
        int id = ReplicaPack.provision(pack, dir.clusterDirectory(), firstStart, this::askPeers);
        spec.commandLine()
                .getOut()
                .println(
                        "Provisioned replica " + id + (firstStart ? " for its first start." : " to rejoin its peers."));
        return Exit.OK;
    }

    private void askPeers(StartGuard guard) {
        Consumer<String> confirm = risk -> risks.confirm(List.of(risk));
        if (firstStart) {
            guard.checkFirstStart(confirm);
        } else {
            guard.checkRejoin(confirm, risks::note);
        }
    }
}

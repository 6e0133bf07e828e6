package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.protocol.ClusterConfig;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft member wait}. */
@Command(
        name = "wait",
        description = {
            "Wait until the pending membership change has taken effect, and update D/cluster.json.",
            "Exits with 1 if the change is cancelled meanwhile, and with 3 if it is still pending after the timeout."
        },
        footer = {"Example:", "  pbft member wait --dir D --seconds 3600"})
final class MemberWaitCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Option(
            names = "--seconds",
            paramLabel = "S",
            defaultValue = "600",
            description = "Wait at most this long (${DEFAULT-VALUE}).")
    private int seconds;

    @Override
    public Integer call() {
        CliException.checkRange("--seconds", seconds, 0, Integer.MAX_VALUE);
        try (AdminSession session = options.connect()) {
            Reconfiguration change = options.dryRun()
                    ? new Reconfiguration(session, new Reconfiguration.Listener() {})
                    : session.reconfiguration(spec.commandLine().getErr());
            print(change.awaitNoPendingPlan(Duration.ofSeconds(seconds)));
        }
        return Exit.OK;
    }

    private void print(ClusterConfig active) {
        List<Integer> members = active.era().members().ids();
        if (options.json()) {
            ObjectNode document = Json.object().put("era", active.era().number());
            members.forEach(document.putArray("members")::add);
            Json.print(spec.commandLine().getOut(), document);
        } else {
            spec.commandLine().getOut().println("The members are replicas " + members + ".");
        }
    }
}

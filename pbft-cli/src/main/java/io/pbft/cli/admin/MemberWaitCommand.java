package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.membership.AdminResult;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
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
    private static final long POLL_MILLIS = 250;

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
    public Integer call() throws InterruptedException {
        CliException.checkRange("--seconds", seconds, 0, Integer.MAX_VALUE);
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        try (AdminSession session = options.connect()) {
            EraChange change =
                    new EraChange(options.folder(), session, spec.commandLine().getErr());
            AdminResult.Standing standing = session.standing();
            while (standing.awaited().isPresent() || standing.border() > 0) {
                if (System.nanoTime() - deadline >= 0) {
                    throw CliException.unreachable("the membership change is still pending after " + seconds
                            + " s. Check that the new replicas are running: pbft doctor --dir "
                            + options.folder().path());
                }
                Thread.sleep(POLL_MILLIS);
                standing = session.standing();
            }
            if (!options.dryRun()) {
                session.updateFile(session.configuration(), standing);
            }
            ClusterConfig active = session.inForce(standing);
            List<Integer> missing = change.pending().stream()
                    .flatMap(pending -> pending.joining().stream())
                    .map(ReplicaInfo::id)
                    .filter(id -> active.replica(id).isEmpty())
                    .toList();
            if (!missing.isEmpty()) {
                throw CliException.failed("replicas " + missing + " were withdrawn before they joined");
            }
            print(active);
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

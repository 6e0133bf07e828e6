package io.pbft.cli.diagnose;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.probe.ClusterProbe;
import io.pbft.client.core.Input;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.doctor.Margin;
import io.pbft.replica.server.doctor.StopCheck;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft ok-to-stop}. */
@Command(
        name = "ok-to-stop",
        description = {
            "Check whether the cluster would continue if some replicas stopped now.",
            "Exits with 0 for yes, 1 for no, and 3 if the answer is unknown."
        },
        footer = {
            "Examples:",
            "  pbft ok-to-stop --dir D 2 && sudo systemctl restart pbft@2",
            "  pbft ok-to-stop --dir D --json 5 6",
            "",
            "Orders requests without effect, and checks that a quorum of the remaining replicas receive each"
                    + " other's votes for them. Without a client, administrator or operator key in D, it can only"
                    + " observe the requests of other clients."
        })
public final class OkToStopCommand implements Callable<Integer> {
    private static final long POLL_MILLIS = 250;

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Parameters(arity = "1..*", paramLabel = "ID", description = "The replicas that would be down at the same time.")
    private List<Integer> stopping;

    @Option(names = "--timeout", paramLabel = "SECONDS", description = "How long to wait for a yes (default: 10).")
    private int timeoutSeconds = 10;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws InterruptedException {
        CliException.checkRange("--timeout", timeoutSeconds, 1, 86_400);
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = StatusCollector.currentConfig(directory);
        for (int id : stopping) {
            if (cluster.replica(id).isEmpty()) {
                throw CliException.usage(
                        "replica " + id + " is not a member; expected " + ClusterDirectory.formatReplicaIds(cluster));
            }
        }
        StopCheck check = check(directory, cluster);
        print(check, directory, cluster);
        return switch (check.answer()) {
            case YES -> Exit.OK;
            case NO -> Exit.NEGATIVE_RESULT;
            case UNKNOWN -> Exit.UNREACHABLE;
        };
    }

    /**
     * Orders a request in every round, because a replica may have started to vote since the previous one. Backups receive only
     * the first, a session probe, so that they replace a failed primary. They cannot detect that a later one has been ordered.
     */
    private StopCheck check(ClusterDirectory directory, ClusterConfig cluster) throws InterruptedException {
        long fromSeq = StopCheck.firstRecentSeq(
                cluster, StatusCollector.collect(directory, cluster).replicas());
        long epoch = System.currentTimeMillis() << Input.SessionStarted.RANDOM_BITS;
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
        List<Integer> recipients = cluster.era().members().ids();
        for (int round = 0; ; round++) {
            List<ProbeResult> probes = StatusCollector.orderAndCollect(
                    directory, cluster, new ClusterProbe.EmptyRequest(epoch, round, recipients));
            StopCheck check =
                    StopCheck.of(cluster, probes, Margin.of(cluster, probes, new Ed25519()), stopping, fromSeq);
            if (!check.mayChange() || System.nanoTime() - deadline >= 0) {
                return check;
            }
            recipients = probes.stream()
                    .filter(probe -> probe.report() != null
                            && probe.report().status().role().equals("primary"))
                    .map(ProbeResult::id)
                    .toList();
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    private void print(StopCheck check, ClusterDirectory directory, ClusterConfig cluster) {
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document =
                    Json.object().put("answer", check.answer().name().toLowerCase(Locale.ROOT));
            check.reasons().forEach(document.putArray("reasons")::add);
            check.notObserved().forEach(document.putArray("notObserved")::add);
            Json.print(out, document);
        } else if (check.answer() == StopCheck.Answer.YES) {
            out.println("Yes. A quorum of the remaining replicas have just received each other's votes.");
            out.println("Not observed: " + String.join(", ", check.notObserved()) + ".");
        } else {
            out.println(check.answer() == StopCheck.Answer.NO ? "No." : "Unknown.");
            check.reasons().forEach(reason -> out.println("  " + reason));
            if (StatusCollector.findKey(directory, cluster).isEmpty()) {
                out.println("  " + directory.path() + " has no key with which to order a request.");
            }
            out.println("See \"Stop a replica safely\" in the manual.");
        }
        out.flush();
    }
}

package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.governance.AwaitedProposal;
import io.pbft.cli.governance.ProposalStatusCommand;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.ProposalStatusQuery;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft member wait}. */
@Command(
        name = "wait",
        description = {
            "Wait until the pending membership change has taken effect, and update D/cluster.json.",
            "Exits with 1 if the change was dropped, and with 3 if it is still pending after the timeout."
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

    @Parameters(
            arity = "0..1",
            paramLabel = "PROPOSAL",
            description =
                    "Under a charter, the proposal that must take effect (default: the proposal that was last seen"
                            + " waiting from D, until its outcome has been reported).")
    private @Nullable Path file;

    @Override
    public Integer call() {
        CliException.checkRange("--seconds", seconds, 0, Integer.MAX_VALUE);
        try (AdminSession session = options.connect()) {
            Reconfiguration change = options.dryRun()
                    ? new Reconfiguration(session, new Reconfiguration.Listener() {})
                    : session.reconfiguration(spec.commandLine().getErr());
            AwaitedProposal stored = new AwaitedProposal(options.clusterDirectory());
            Optional<Proposal> waiting = change.pendingPlan().flatMap(PendingPlan::proposal);
            waiting.filter(proposal -> !options.dryRun()).ifPresent(stored::observe);
            Optional<Proposal> awaited =
                    Optional.ofNullable(file).map(AwaitedProposal::read).or(stored::find);
            if (awaited.isEmpty()
                    && waiting.isEmpty()
                    && session.cluster().charter().exists()) {
                spec.commandLine()
                        .getErr()
                        .println("No proposal is waiting. To check an earlier proposal, pass its file.");
            }
            boolean isWaiting = awaited.isPresent() && check(session, awaited.get(), stored, true);
            ClusterConfig active = change.awaitNoPendingPlan(
                    Duration.ofSeconds(seconds),
                    new LearnerHaltReporter(
                            session, change.currentConfig(), spec.commandLine().getErr()));
            if (isWaiting) {
                check(session, awaited.orElseThrow(), stored, false);
            }
            print(active);
        }
        return Exit.OK;
    }

    /** Reports the outcome of the proposal, or returns true if it is still waiting. */
    private boolean check(AdminSession session, Proposal proposal, AwaitedProposal stored, boolean mayWait) {
        ProposalStatus status = new ProposalStatusQuery(session, proposal).read();
        if (status == ProposalStatus.WAITING && mayWait) {
            return true;
        }
        if (!options.dryRun() && stored.find().equals(Optional.of(proposal))) {
            stored.set(Optional.empty());
        }
        String outcome = "the proposal " + ClusterSnapshot.Waiting.of(proposal).summary() + " is "
                + ProposalStatusCommand.describe(status);
        if (status == ProposalStatus.EXPIRED_OR_EXECUTED && file == null) {
            spec.commandLine().getErr().println("Note: " + outcome);
        } else if (status != ProposalStatus.EXECUTED) {
            throw CliException.failed(outcome);
        }
        return false;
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

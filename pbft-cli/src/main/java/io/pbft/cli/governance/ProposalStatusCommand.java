package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.protocol.governance.Proposal;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft proposal status}. */
@Command(
        name = "status",
        description = {
            "Show whether a proposal is open, waiting, executed, failed, stale or expired.",
            "Queries the cluster with the operator key, and exits with 0 for every status."
        },
        footer = {"Example:", "  pbft proposal status --dir D change.proposal"})
public final class ProposalStatusCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Parameters(paramLabel = "PROPOSAL", description = "The proposal.")
    private Path file;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        Proposal proposal = TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
        PrintWriter out = spec.commandLine().getOut();
        try (AdminClient admin = new OrganizationDirectory(dir.clusterDirectory()).connect()) {
            ProposalStatus status = admin.status(proposal);
            if (json) {
                Json.print(
                        out,
                        Json.object().put("proposal", proposal.digest().toHex()).put("status", name(status)));
            } else {
                out.println(describe(status));
            }
            if (status == ProposalStatus.OPEN) {
                AwaitedProposal.cancelledBy(admin, proposal)
                        .map(waiting -> ClusterSnapshot.Waiting.of(waiting).cancellation())
                        .ifPresent(effect -> spec.commandLine().getErr().println("Note: " + effect));
            }
        }
        return Exit.OK;
    }

    private static String name(ProposalStatus status) {
        return status.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public static String describe(ProposalStatus status) {
        String explanation = switch (status) {
            case OPEN -> "The proposal can be submitted once it has enough approvals.";
            case WAITING -> "The proposal is accepted, and waits for new replicas or for the start of its era.";
            case EXECUTED -> "The proposal has taken effect.";
            case FAILED -> "The proposal was accepted, but its change failed. Propose the change again.";
            case ACCEPTED -> "The cluster does not record whether the change succeeded. Check 'pbft config'.";
            case STALE -> "A different change has cancelled or invalidated the proposal. Propose the change again.";
            case EXPIRED -> "The proposal did not take effect in time. Propose the change again.";
            case EXPIRED_OR_EXECUTED ->
                "The proposal has expired, and the cluster no longer reports whether it took effect before that."
                        + " Check 'pbft config' or the ledger.";
        };
        return name(status) + ": " + explanation;
    }
}

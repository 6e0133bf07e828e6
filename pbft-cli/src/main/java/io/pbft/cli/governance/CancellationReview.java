package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Warns that a proposal for a new era cancels the accepted proposal that waits for new replicas. */
public final class CancellationReview {
    private CancellationReview() {}

    /** Always states the rule, because a different proposal can start to wait between an approval and its submission. */
    static void describe(Proposal proposal, ClusterConfig cluster, JsonNode lastConfig, ReviewText text) {
        text.value("cancels", "all open proposals, and any accepted proposal that is waiting for new replicas,");
        text.value("", "even if it is accepted after you approve. 'pbft proposal status' checks for one now");
        JsonNode pending = lastConfig.path("pending");
        if (pending.isObject()
                && lastConfig
                        .at("/charter/id")
                        .asText()
                        .equals(proposal.charterId().toHex())
                && !pending.path("proposal").asText().equals(proposal.digest().toHex())) {
            text.riskIf(
                    !onlyCancels(proposal, cluster),
                    effect(pending.path("summary").asText("that 'pbft config' shows")));
        }
    }

    /** Returns whether the cancellation is the proposal's purpose, as with {@code pbft member cancel}. */
    private static boolean onlyCancels(Proposal proposal, ClusterConfig cluster) {
        return proposal.actions()
                .equals(List.of(new Action.SetThreshold(cluster.charter().threshold())));
    }

    /** Returns the proposal that a submission would cancel now. */
    static Optional<Proposal> cancelledBy(AdminClient admin, Proposal proposal) {
        return proposal.kind() != Action.Kind.ERA
                ? Optional.empty()
                : admin.waitingProposal()
                        .filter(waiting ->
                                !waiting.equals(proposal) && waiting.charterId().equals(proposal.charterId()));
    }

    /** Confirms the cancellation of {@code waiting}, unless that is the purpose of {@code proposal}. */
    static void confirm(
            Proposal waiting, Proposal proposal, ClusterConfig cluster, RiskOptions risks, PrintWriter err) {
        if (onlyCancels(proposal, cluster)) {
            err.println("Note: " + effect(waiting));
        } else {
            risks.confirm(List.of(effect(waiting)));
        }
    }

    static String effect(Proposal waiting) {
        return effect(summary(waiting));
    }

    private static String effect(String waiting) {
        return "This proposal cancels the accepted, waiting proposal " + waiting + ".";
    }

    /** Returns a proposal's digest and its changes to the members. */
    public static String summary(Proposal proposal) {
        return proposal.digest().toHex()
                + proposal.actions().stream()
                        .map(CancellationReview::summary)
                        .distinct()
                        .collect(Collectors.joining(", ", " (", ")"));
    }

    private static String summary(Action action) {
        if (action instanceof Action.Expel expel) {
            return "expel " + expel.name();
        } else if (action instanceof Action.Admit admit) {
            return "admit " + admit.name();
        } else if (action instanceof Action.AddReplica add) {
            return "add replica " + add.replica().id();
        }
        return action instanceof Action.RemoveReplica remove ? "remove replica " + remove.id() : "other changes";
    }
}

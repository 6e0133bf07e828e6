package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.service.JarRisks;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.RegisteredClient;
import io.pbft.client.admin.internal.DataRisks;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.support.text.Json;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Reviews a proposal against the running cluster, for the organizations that propose and submit it. */
record OnlineReview(AdminClient admin, ClusterConfig cluster, OrganizationDirectory own) {
    /** Returns the last saved configuration, with current values for the parts that the proposal depends on. */
    JsonNode currentConfig(Proposal proposal) {
        ObjectNode known = own.lastConfig() instanceof ObjectNode saved ? saved : Json.object();
        // The callers ask the cluster which proposal is waiting.
        known.remove("pending");
        if (has(proposal, Action.Admit.class) || has(proposal, Action.RestoreIdentity.class)) {
            admin.reservations().ifPresent(current -> ReservationReview.save(current, cluster.charter(), known));
        }
        if (has(proposal, Action.SetGrant.class)
                || has(proposal, Action.AddClient.class)
                || has(proposal, Action.RestoreIdentity.class)) {
            known.put("queried", true);
            admin.grants().stream().map(GrantReport::toJson).forEach(known.putArray("grants")::add);
            admin.clients().stream().map(OnlineReview::toJson).forEach(known.putArray("registered")::add);
        }
        if (has(proposal, Action.ChangeSettings.class)) {
            ClusterSettings now = admin.settings();
            ObjectNode settings = known.withObject("/settings").put("revision", now.revision());
            settings.put("limitBytes", now.limitBytes()).put("stateBytes", now.stateBytes());
            now.disabled().stream()
                    .map(BuiltInService::serviceName)
                    .forEach(settings.putArray("disabledServices")::add);
        }
        if (has(proposal, Action.ChangeJar.class)) {
            List<ServiceReport> reports = own.probe(cluster).stream()
                    .flatMap(probe -> Stream.ofNullable(probe.report()))
                    .map(report -> report.status().services())
                    .toList();
            JarRisks.save(reports, cluster.quorum(), known);
        }
        return known;
    }

    /** Returns the risks of submitting the proposal now, which may have arisen after its approval. */
    List<String> submissionRisks(Proposal proposal) {
        List<String> risks = new ArrayList<>();
        if (!proposal.charterId().equals(cluster.charter().id())) {
            return risks;
        }
        try {
            risks.addAll(ProposalReview.of(proposal, cluster, currentConfig(proposal))
                    .risks());
        } catch (IllegalArgumentException e) {
            // The submission will report why the proposal cannot be applied.
            return risks;
        }
        risks.addAll(heapRisks(proposal));
        risks.addAll(admin.activationRisks(proposal));
        for (Action action : proposal.actions()) {
            if (action instanceof Action.SetReplicaKey set && lacksKey(set)) {
                risks.add("Replica " + set.id() + " does not report the new key as its next key, and stops without it."
                        + " Ask its owner to check key.next.pem.");
            }
        }
        return risks;
    }

    /** Returns the warnings about the replicas' heaps, for a proposal that can be applied. */
    List<String> heapRisks(Proposal proposal) {
        ProtocolParameters after = has(proposal, Action.SetParameter.class)
                ? EraConfig.of(cluster).preview(proposal).parameters()
                : cluster.parameters();
        return StallRisks.ofHeaps(cluster.parameters(), after, () -> own.probe(cluster));
    }

    /** Confirms the removal of replicas that may have the only copy of ledger entries. */
    void confirmLedgerGaps(Proposal proposal, RiskOptions risks) {
        risks.confirm(admin.removalRisks(cluster, DataRisks.leaving(cluster, proposal.actions()), risks::note));
    }

    private boolean lacksKey(Action.SetReplicaKey set) {
        return own.probe(cluster).stream()
                .filter(probe -> probe.id() == set.id())
                .flatMap(probe -> Stream.ofNullable(probe.report()))
                .anyMatch(report -> !report.nextKey().equals(set.key().toString()));
    }

    private static boolean has(Proposal proposal, Class<? extends Action> type) {
        return proposal.actions().stream().anyMatch(type::isInstance);
    }

    private static ObjectNode toJson(RegisteredClient client) {
        ObjectNode node = Json.object()
                .put("node", "client-" + client.id())
                .put("name", client.name())
                .put("publicKey", client.key().toString())
                .put("owner", client.owner())
                .put("served", !client.revoked())
                .put("readOnly", client.rights().readOnly());
        GrantReport.putLimits(node, client.rights());
        return node;
    }
}

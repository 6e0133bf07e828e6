package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;

/** Prints a charter, and a proposal that waits for new replicas, for {@code pbft config}. */
public final class CharterReport {
    private CharterReport() {}

    /** Returns the charter in the form that it has in {@code cluster.json}. */
    public static JsonNode toJson(ClusterConfig cluster) {
        return Json.parse(cluster.toJson()).withObjectProperty("charter").without("checksum");
    }

    /** Returns each member's identity by its name. */
    public static JsonNode toJson(Charter charter, Identities identities) {
        ObjectNode node = Json.object();
        charter.organizations().forEach(member -> node.put(member.name(), identities.of(member.name())));
        return node;
    }

    public static void print(EraConfig config, Optional<Identities> identities, PrintWriter out) {
        ReviewText text = new ReviewText();
        text.line("charter " + config.charter().id().toHex());
        text.organizations(config, identities);
        if (identities.isEmpty()) {
            text.line("The identities that services see are unknown below feature level 4.");
        }
        text.print(out);
    }

    public static void printWaiting(Proposal proposal, ClusterConfig active, SavedConfig saved, PrintWriter out) {
        out.println("This approved proposal has not taken effect yet:");
        ProposalReview.of(proposal, saved.snapshot(active), saved.basis(), List.of())
                .print(out);
    }
}

package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.pbft.cli.support.Json;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.EraConfig;
import io.pbft.protocol.governance.Proposal;
import java.io.PrintWriter;

/** Prints a charter, and a proposal that waits for new replicas, for {@code pbft config}. */
public final class CharterReport {
    private CharterReport() {}

    /** Returns the charter in the form that it has in {@code cluster.json}. */
    public static JsonNode toJson(ClusterConfig cluster) {
        return Json.parse(cluster.toJson()).withObjectProperty("charter").without("checksum");
    }

    public static void print(EraConfig config, PrintWriter out) {
        ReviewText text = new ReviewText();
        text.line("charter " + config.charter().id().toHex());
        text.organizations(config);
        text.print(out);
    }

    public static void printWaiting(Proposal proposal, ClusterConfig active, PrintWriter out) {
        out.println("This approved proposal has not taken effect yet:");
        ProposalReview.of(proposal, active, MissingNode.getInstance()).print(out);
    }
}

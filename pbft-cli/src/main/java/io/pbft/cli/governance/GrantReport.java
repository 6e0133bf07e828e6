package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;

/** Describes grants for {@code pbft config} and for reviews. */
public final class GrantReport {
    private GrantReport() {}

    public static ObjectNode toJson(GrantStatus status) {
        Grant grant = status.grant();
        ObjectNode node = Json.object()
                .put("organization", grant.organization())
                .put("readOnly", grant.rights().readOnly())
                .put("quotaBytes", grant.quotaBytes())
                .put("clientsMax", grant.clientsMax())
                .put("changesMax", grant.changesMax())
                .put("changes", status.changes());
        grant.services().forEach(node.putArray("services")::add);
        putLimits(node, grant.rights());
        status.clients().forEach(node.putArray("clients")::add);
        status.quotaClient().ifPresent(id -> node.put("quotaClient", id));
        return node;
    }

    public static void putLimits(ObjectNode node, Rights rights) {
        rights.operations().forEach(name -> node.withArray("operations").add(name));
        ArrayNode prefixes = node.putArray("prefixes");
        for (Bytes prefix : rights.prefixes()) {
            Json.tryDecodeUtf8(prefix)
                    .ifPresentOrElse(
                            prefixes::add, () -> node.withArray("prefixesHex").add(prefix.toHex()));
        }
    }

    public static void print(GrantStatus status, PrintWriter out) {
        ReviewText text = new ReviewText();
        describe("Grant of ", status.grant(), text);
        text.value(
                "in use",
                "clients " + status.clients() + ", " + Phrases.pluralize(status.changes(), "change")
                        + status.quotaClient()
                                .map(id -> ", and the quota of client-" + id)
                                .orElse(""));
        text.print(out);
    }

    private static void describe(String heading, Grant grant, ReviewText text) {
        text.line(heading + grant.organization());
        text.value("services", String.join(", ", grant.services()));
        text.access(grant.rights());
        text.value("quota", String.format(Locale.ROOT, "%,d bytes for these clients together", grant.quotaBytes()));
        text.value(
                "at most",
                grant.clientsMax() + " active clients, and " + grant.changesMax() + " additions and rotations");
    }

    static void review(Grant grant, JsonNode lastConfig, ReviewText text) {
        describe("Set the grant of ", grant, text);
        text.value("replaces", "any present grant, also for the clients that were added under it");
        text.value(
                "revokes",
                "those with wider access, permanently" + uncovered(grant.organization(), grant::covers, lastConfig));
        text.note("A grant lets its organization add clients with that access and replace their keys without a vote.");
        if (!lastConfig.has("grants")) {
            text.risk("The grant may replace a narrower one or revoke clients. To check, run 'pbft config' first.");
        }
        for (JsonNode present : lastConfig.path("grants")) {
            if (present.path("organization").asText().equals(grant.organization())) {
                compare(AccessReview.rights(present), grant, text);
            }
        }
        List<String> revoked = uncoveredClients(grant.organization(), grant::covers, lastConfig);
        if (!revoked.isEmpty()) {
            text.risk("The new grant permanently revokes " + revoked + ", because it does not cover their access.");
        }
    }

    private static void compare(Rights before, Grant grant, ReviewText text) {
        List<Bytes> prefixes = grant.rights().prefixes();
        if (prefixes.isEmpty()
                ? !before.prefixes().isEmpty()
                : !prefixes.stream().allMatch(before::cover)) {
            text.risk("The new grant opens " + (prefixes.isEmpty() ? "all" : "more") + " keys to "
                    + grant.organization() + ". To keep its present access, pass --prefix for each of "
                    + before.prefixes().stream().map(ReviewText::quote).toList() + ".");
        }
        if (!before.coverOperationsOf(grant.rights())) {
            text.risk("The new grant opens " + (grant.rights().operations().isEmpty() ? "all" : "more")
                    + " operations to "
                    + grant.organization() + ". To keep its present access, pass --operation for each of "
                    + before.operations() + ".");
        }
        if (before.readOnly() && !grant.rights().readOnly()) {
            text.risk("The new grant lets " + grant.organization() + " write. To prevent that, pass --read-only.");
        }
    }

    static void reviewWithdrawal(String organization, JsonNode lastConfig, ReviewText text) {
        text.line("Withdraw the grant of " + organization);
        text.value(
                "revokes",
                "all clients that were added under it, permanently"
                        + uncovered(organization, any -> false, lastConfig));
        text.value("data", "remains, and does not count toward the quota of a later grant");
    }

    private static String uncovered(String organization, Predicate<Rights> stays, JsonNode lastConfig) {
        return lastConfig.has("grants")
                ? ": " + uncoveredClients(organization, stays, lastConfig) + " at the last 'pbft config'"
                : ". To list them, run 'pbft config' first";
    }

    private static List<String> uncoveredClients(String organization, Predicate<Rights> stays, JsonNode lastConfig) {
        List<String> nodes = new ArrayList<>();
        for (JsonNode grant : lastConfig.path("grants")) {
            if (grant.path("organization").asText().equals(organization)) {
                grant.path("clients").forEach(id -> nodes.add("client-" + id));
            }
        }
        for (JsonNode client : lastConfig.path("registered")) {
            if (stays.test(AccessReview.rights(client))) {
                nodes.remove(client.path("node").asText());
            }
        }
        return nodes;
    }
}

package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Reservations;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.service.WorkLimits;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The content of {@code last-config.json}, which supplies the snapshot for offline reviews.
 *
 * @param json the output of {@code pbft config --json} with the additions of {@link #of}, or a missing node
 */
public record SavedConfig(JsonNode json) {
    /** Adds the facts that only reviews need to a copy of the output of {@code pbft config --json}. */
    public static SavedConfig of(
            ObjectNode output, ClusterConfig active, List<ServiceReport> reports, Optional<Reservations> reserved) {
        ObjectNode json = output.deepCopy()
                .put("savedAt", Instant.now().truncatedTo(ChronoUnit.SECONDS).toString());
        ObjectNode services = json.putObject("jarRules");
        ClusterSnapshot.confirmedServices(reports, active.quorum()).forEach((name, service) -> {
            ObjectNode saved = services.putObject(name).put("version", service.version());
            service.rules()
                    .ifPresent(rules -> saved.put("steps", rules.limits().steps())
                            .put("minSteps", rules.minSteps())
                            .put("depth", rules.limits().depth())
                            .put("level", rules.level())
                            .put("optedOut", rules.isOptedOut()));
        });
        reserved.ifPresent(current -> json.putObject("reservations")
                .put("charter", active.charter().id().toHex())
                .put("hex", current.encode().toHex()));
        return new SavedConfig(json);
    }

    /** Describes how current the snapshot is. */
    String basis() {
        return json.has("registered")
                ? "the 'pbft config' of " + json.path("savedAt").asText("an unknown time") + ", which may be outdated"
                : "cluster.json only. Run 'pbft config' to check against clients and waiting proposals";
    }

    /** Omits the identities and the waiting proposal if they were saved under an earlier charter than that of {@code cluster}. */
    ClusterSnapshot snapshot(ClusterConfig cluster) {
        String charter = cluster.charter().id().toHex();
        return new ClusterSnapshot(
                cluster,
                part("registered", all -> list(all, SavedConfig::client)),
                part("quotas", all -> list(all, SavedConfig::quota)),
                part("grants", all -> list(all, SavedConfig::grant)),
                part("ledgerBudgets", SavedConfig::ledgerBudgets),
                reservations()
                        .filter(_ -> json.at("/reservations/charter").asText().equals(charter))
                        .map(Reservations::identities),
                part("settings", SavedConfig::settings),
                part("jarRules", this::services),
                part("pending", pending -> pending)
                        .filter(_ -> json.at("/charter/id").asText().equals(charter))
                        .map(pending -> new ClusterSnapshot.Waiting(
                                pending.path("proposal").asText(),
                                pending.path("summary").asText("that 'pbft config' shows"))),
                Optional.empty());
    }

    /** Returns why replicas would reject the proposal for one of its keys. */
    Optional<String> reusedKeyProblem(Proposal proposal, ClusterConfig cluster) {
        List<PublicKey> used =
                new ArrayList<>(reservations().map(Reservations::keys).orElse(List.of()));
        List<String> registered = json.path("registered").findValuesAsText("publicKey");
        EraConfig era = EraConfig.of(cluster);
        era.keysAssignedBy(proposal).stream()
                .filter(key -> registered.contains(key.toString()))
                .forEach(used::add);
        return era.reusedKeyProblem(proposal, used);
    }

    private Optional<Reservations> reservations() {
        try {
            return AdminResult.decode(Bytes.fromHex(json.at("/reservations/hex").asText()))
                            instanceof Reservations saved
                    ? Optional.of(saved)
                    : Optional.empty();
        } catch (MalformedMessage | IllegalArgumentException absentOrCorrupt) {
            return Optional.empty();
        }
    }

    /** Treats a corrupt part like a missing one, for which the review recommends {@code pbft config}. */
    private <T> Optional<T> part(String name, Function<JsonNode, T> parser) {
        try {
            return Optional.ofNullable(json.get(name))
                    .filter(JsonNode::isContainerNode)
                    .map(parser);
        } catch (IllegalArgumentException corrupt) {
            return Optional.empty();
        }
    }

    private static <T> List<T> list(JsonNode array, Function<JsonNode, T> element) {
        return array.valueStream().map(element).toList();
    }

    private static ClusterSnapshot.Client client(JsonNode saved) {
        return new ClusterSnapshot.Client(
                Integer.parseInt(saved.path("node").asText().replace("client-", "")),
                saved.path("name").asText(),
                saved.path("owner").asText(),
                rights(saved),
                saved.path("served").asBoolean());
    }

    private static ClientQuota quota(JsonNode saved) {
        return new ClientQuota(
                saved.path("client").asInt(),
                saved.path("limitBytes").asLong(),
                saved.path("usedBytes").asLong());
    }

    private static ClusterSnapshot.Grant grant(JsonNode saved) {
        return new ClusterSnapshot.Grant(
                saved.path("organization").asText(),
                list(saved.path("services"), JsonNode::asText),
                rights(saved),
                list(saved.path("clients"), JsonNode::asInt));
    }

    private static Rights rights(JsonNode saved) {
        List<Bytes> prefixes = new ArrayList<>(list(saved.path("prefixes"), prefix -> Bytes.utf8(prefix.asText())));
        prefixes.addAll(list(saved.path("prefixesHex"), prefix -> Bytes.fromHex(prefix.asText())));
        List<String> operations = list(saved.path("operations"), JsonNode::asText);
        Rights rights = new Rights(saved.path("readOnly").asBoolean(), prefixes);
        return operations.isEmpty() ? rights : rights.withOperations(operations);
    }

    private static Map<String, Long> ledgerBudgets(JsonNode saved) {
        Map<String, Long> budgets = new TreeMap<>();
        saved.forEach(budget -> budgets.put(
                budget.path("organization").asText(), budget.path("bytesPerDay").asLong()));
        return budgets;
    }

    private static ClusterSettings settings(JsonNode saved) {
        List<String> disabled = list(saved.path("disabledServices"), JsonNode::asText);
        return new ClusterSettings(
                saved.path("revision").asLong(-1),
                saved.path("limitBytes").asLong(),
                saved.path("stateBytes").asLong(),
                false,
                Stream.of(BuiltInService.values())
                        .filter(service -> disabled.contains(service.serviceName()))
                        .collect(Collectors.toSet()));
    }

    private Map<String, ClusterSnapshot.Service> services(JsonNode jarRules) {
        List<String> pinned = json.path("services")
                .valueStream()
                .filter(service -> service.path("kind").asText().equals(ServiceReport.PINNED))
                .map(service -> service.path("name").asText())
                .toList();
        Map<String, ClusterSnapshot.Service> services = new TreeMap<>();
        jarRules.forEachEntry((name, saved) -> services.put(
                name, new ClusterSnapshot.Service(saved.path("version").asInt(), pinned.contains(name), rules(saved))));
        return services;
    }

    private static Optional<JarRules> rules(JsonNode saved) {
        if (!saved.has("steps")) {
            return Optional.empty();
        }
        return Optional.of(new JarRules(
                new WorkLimits(saved.path("steps").asLong(), saved.path("depth").asInt()),
                saved.path("level").asInt(),
                !saved.path("optedOut").asBoolean(),
                saved.path("minSteps").asInt()));
    }
}

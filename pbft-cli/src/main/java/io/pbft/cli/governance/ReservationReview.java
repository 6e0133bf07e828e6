package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Reservations;
import io.pbft.protocol.membership.EraConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reviews identities and new keys, against the reservations that {@code pbft config} has saved. */
public record ReservationReview(ClusterConfig cluster, JsonNode lastConfig) {
    private static final String UNKNOWN = "unknown here; 'pbft config' reads it from feature level 4 on";

    /** Adds the reservations to the saved form of a configuration. */
    public static void save(Reservations reservations, Charter charter, ObjectNode lastConfig) {
        lastConfig
                .putObject("reservations")
                .put("charter", charter.id().toHex())
                .put("hex", reservations.encode().toHex());
    }

    private Optional<Reservations> saved() {
        try {
            return Optional.of(AdminResult.decode(
                            Bytes.fromHex(lastConfig.at("/reservations/hex").asText())))
                    .filter(Reservations.class::isInstance)
                    .map(Reservations.class::cast);
        } catch (MalformedMessage | IllegalArgumentException absentOrCorrupt) {
            return Optional.empty();
        }
    }

    /** Every expulsion changes the charter, so the identities under an earlier charter may be outdated. */
    private Optional<Identities> identities() {
        return saved().map(Reservations::identities)
                .filter(any -> lastConfig
                        .at("/reservations/charter")
                        .asText()
                        .equals(cluster.charter().id().toHex()));
    }

    /** Returns why replicas would reject the proposal for one of its keys, according to the saved files. */
    Optional<String> reusedKeyProblem(Proposal proposal) {
        List<PublicKey> used = new ArrayList<>(saved().map(Reservations::keys).orElse(List.of()));
        List<String> registered = lastConfig.path("registered").findValuesAsText("publicKey");
        EraConfig era = EraConfig.of(cluster);
        era.keysAssignedBy(proposal).stream()
                .filter(key -> registered.contains(key.toString()))
                .forEach(used::add);
        return era.reusedKeyProblem(proposal, used);
    }

    void describeNewcomer(String name, ReviewText text) {
        Optional<String> identity = identities().map(all -> all.of(name));
        text.value("identity", identity.orElse(UNKNOWN));
        if (identity.isPresent() && !identity.get().equals(name)) {
            text.note(
                    "Services will see " + name + " as " + identity.get() + ", because an earlier member had this name."
                            + " Only a later 'pbft org restore-identity' hands over that member's assets.");
        }
    }

    void describe(Action.RestoreIdentity restore, ReviewText text) {
        String name = restore.organization();
        // A restoration leaves the charter unchanged, so a saved identity may be outdated and must not suggest "no
        // change".
        Optional<String> before =
                identities().map(all -> all.of(name)).filter(saved -> !saved.equals(restore.identity()));
        text.change(
                "Restore the identity under which services see " + name, before.orElse(UNKNOWN), restore.identity());
        text.value(
                "hands over", "all assets, rights and obligations that any service records for " + restore.identity());
        text.value("to", "all present and future clients of " + name + ", and their timers");
        text.value(
                "leaves",
                "all that services record for " + before.orElse("its present identity") + " without a member");
        text.value("omits", "the earlier member's clients, keys, grant, quotas and ledger budget");
        text.note("Nothing proves that the present " + name + " is the earlier member with the identity "
                + restore.identity()
                + ", or that it was not expelled on purpose. Confirm both over a separate channel.");
        for (JsonNode client : lastConfig.path("registered")) {
            if (client.path("served").asBoolean()
                    && client.path("owner").asText().equals(name)) {
                text.risk(name + " already has clients, and anything that they have recorded for its present identity"
                        + " loses its owner. Transfer it first.");
            }
        }
        identities()
                .flatMap(all -> all.obstacle(cluster.charter(), restore))
                .ifPresent(reason -> text.note("As of the last 'pbft config', the proposal is invalid, because "
                        + reason + ". Do not rely on that, because identities can change until it expires."));
    }
}

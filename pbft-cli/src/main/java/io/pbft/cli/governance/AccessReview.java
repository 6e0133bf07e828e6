package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.crypto.Bytes;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ActionType;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Warns about the actions of a proposal that give access to the data of a different organization. */
public final class AccessReview {
    private static final String ALL_DATA = " the data of all organizations.";

    /** Matches the quoted prefix of a whole table, and that of the layouts and indexes of all tables. */
    private static final Pattern SHARED_TABLE = Pattern.compile("\"([^#]+#|_)\"");

    /** The keys that an organization can access, or could access, through {@code source}. */
    private record Scope(String owner, String source, Rights rights) {}

    private final List<Scope> scopes = new ArrayList<>();
    private final ClusterConfig cluster;
    private final JsonNode lastConfig;
    private final boolean usesGrant;
    private final ReviewText text;

    AccessReview(ClusterConfig cluster, JsonNode lastConfig, boolean usesGrant, ReviewText text) {
        this.cluster = cluster;
        this.lastConfig = lastConfig;
        this.usesGrant = usesGrant;
        this.text = text;
        for (JsonNode client : lastConfig.path("registered")) {
            String source = (client.path("served").asBoolean() ? "" : "the revoked ")
                    + client.path("node").asText();
            scopes.add(new Scope(client.path("owner").asText(), source, rights(client)));
        }
        for (JsonNode grant : lastConfig.path("grants")) {
            scopes.add(new Scope(grant.path("organization").asText(), "its grant", rights(grant)));
        }
    }

    static Rights rights(JsonNode saved) {
        List<Bytes> prefixes = new ArrayList<>();
        saved.path("prefixes").forEach(prefix -> prefixes.add(Bytes.utf8(prefix.asText())));
        saved.path("prefixesHex").forEach(prefix -> prefixes.add(Bytes.fromHex(prefix.asText())));
        List<String> operations = new ArrayList<>();
        saved.path("operations").forEach(name -> operations.add(name.asText()));
        Rights rights = new Rights(saved.path("readOnly").asBoolean(), prefixes);
        return operations.isEmpty() ? rights : rights.withOperations(operations);
    }

    void describe(Action action) {
        switch (action.kind()) {
            case ERA -> describeEraAction(action);
            case CLIENT -> describeClientAction(action);
            case SERVICE -> {
                if (activatesCode(action)) {
                    text.note("The new code can read, change and disclose" + ALL_DATA);
                }
            }
        }
    }

    private void describeEraAction(Action action) {
        switch ((ActionType.Era) action.type()) {
            case ADD_REPLICA -> {
                Action.AddReplica add = (Action.AddReplica) action;
                text.note("Even before it is a member, replica " + add.replica().id() + " of " + add.owner() + " copies"
                        + ALL_DATA);
            }
            case SET_REPLICA_KEY, SET_RECOVERY_AGENT ->
                text.note("The holder of a replica's key or recovery key can copy" + ALL_DATA);
            case SET_KEYS ->
                text.note("The holder of these keys votes for " + ((Action.SetKeys) action).name()
                        + " and controls its clients.");
            case SET_PARAMETER -> {
                Action.SetParameter set = (Action.SetParameter) action;
                if (set.name().equals("ledger")
                        && set.value() > 0
                        && !cluster.parameters().hasLedger()) {
                    text.note("The ledger retains deleted values, and lets every registered observer read" + ALL_DATA);
                }
            }
            case ADMIT, EXPEL, SET_THRESHOLD, REMOVE_REPLICA, MOVE_REPLICA, SET_RECOVERY, REMOVE_RECOVERY_AGENT -> {}
        }
    }

    private void describeClientAction(Action action) {
        switch ((ActionType.Client) action.type()) {
            case ADD_CLIENT -> {
                Action.AddClient add = (Action.AddClient) action;
                compare(
                        new Scope(
                                add.client().owner(),
                                "a new client",
                                add.client().rights()),
                        !usesGrant);
            }
            case SET_GRANT -> {
                Action.SetGrant set = (Action.SetGrant) action;
                compare(
                        new Scope(
                                set.grant().organization(),
                                "the new grant",
                                set.grant().rights()),
                        !isRenewal(set.grant()));
            }
            case UPDATE_CLIENT -> describeUpdate((Action.UpdateClient) action);
            case REVOKE_CLIENT, SET_QUOTA, SET_LEDGER_BUDGET, WITHDRAW_GRANT, RESTORE_IDENTITY, USE_GRANT -> {}
        }
    }

    private static boolean activatesCode(Action action) {
        return switch ((ActionType.Service) action.type()) {
            case ACTIVATE_SERVICE -> true;
            case CHANGE_JAR -> !((Action.ChangeJar) action).next().isRetired();
            case CHANGE_SETTINGS, CANCEL_TIMERS -> false;
        };
    }

    private void describeUpdate(Action.UpdateClient update) {
        ClientRecord before = update.before();
        ClientRecord after = update.after();
        String client = "client-" + update.id();
        if (!before.owner().equals(after.owner())) {
            text.note("Client " + update.id() + " and its data pass from " + name(before.owner()) + " to "
                    + name(after.owner()) + ".");
        }
        if (!before.key().equals(after.key()) || !before.owner().equals(after.owner())) {
            text.note("The holder of the key " + after.key() + " will act for " + name(after.owner())
                    + " and have access to its data.");
        }
        boolean keepsAccess = before.owner().equals(after.owner()) && includes(before.rights(), after.rights());
        compare(new Scope(after.owner(), client, after.rights()), !usesGrant && !keepsAccess);
    }

    /** Returns whether the organization's present grant already gives all of this access. */
    private boolean isRenewal(Grant grant) {
        for (JsonNode present : lastConfig.path("grants")) {
            if (present.path("organization").asText().equals(grant.organization())) {
                List<String> services = new ArrayList<>();
                present.path("services").forEach(name -> services.add(name.asText()));
                return services.containsAll(grant.services()) && includes(rights(present), grant.rights());
            }
        }
        return false;
    }

    private static boolean includes(Rights before, Rights after) {
        return (after.readOnly() || !before.readOnly())
                && before.coverOperationsOf(after)
                && (after.prefixes().isEmpty()
                        ? before.prefixes().isEmpty()
                        : after.prefixes().stream().allMatch(before::cover));
    }

    /**
     * Reports at most one note, and one warning per organization, so that many clients cannot bury the other warnings.
     *
     * @param widens whether the access is new, and not already approved
     */
    private void compare(Scope added, boolean widens) {
        Rights rights = added.rights();
        if (rights.equals(Rights.OBSERVER)) {
            return;
        }
        if (rights.prefixes().isEmpty() && !rights.operations().isEmpty()) {
            text.note("Only the service's code decides whose data the listed operations reach.");
            scopes.add(added);
            return;
        } else if (rights.prefixes().isEmpty()) {
            text.riskIf(
                    widens,
                    "A client without a prefix can " + verbs(rights) + ALL_DATA
                            + " To restrict a new client or grant, pass --prefix or --operation.");
        } else if (!lastConfig.has("registered")) {
            text.note("The prefixes may cover the data of other organizations. To check, run 'pbft config' first.");
        }
        if (!rights.readOnly() && rights.prefixes().contains(GuestRequest.PERMISSION_PREFIX)) {
            text.note("The prefix pbft/guests permits creating guests, which run on every replica.");
        }
        Set<String> noted = new HashSet<>(Set.of(added.owner()));
        Set<String> warned = new HashSet<>(noted);
        List<Scope> shared = new ArrayList<>();
        for (Scope other : scopes) {
            boolean intrudes = widens && intrudes(rights, other.rights());
            if (overlap(rights, other.rights()) && (intrudes ? warned : noted).add(other.owner())) {
                if (intrudes) {
                    text.risk(describeOverlap(added, List.of(other)));
                } else {
                    shared.add(other);
                }
            }
        }
        if (!shared.isEmpty()) {
            text.note(describeOverlap(added, shared));
        }
        scopes.add(new Scope(added.owner(), "an earlier action", rights));
    }

    private static String describeOverlap(Scope added, List<Scope> others) {
        return "Through " + added.source() + ", " + name(added.owner()) + " can " + verbs(added.rights()) + " data of "
                + others.stream().map(other -> name(other.owner())).collect(Collectors.joining(", "))
                + ", because the prefixes overlap with those of "
                + others.stream().map(Scope::source).distinct().collect(Collectors.joining(", ")) + ".";
    }

    /** Returns whether a prefix reaches keys that were set aside for {@code other}, as opposed to a shared table. */
    private static boolean intrudes(Rights added, Rights other) {
        return other.prefixes().stream()
                .filter(theirs ->
                        !SHARED_TABLE.matcher(ReviewText.quote(theirs)).matches())
                .anyMatch(theirs ->
                        added.prefixes().stream().anyMatch(own -> own.startsWith(theirs) || theirs.startsWith(own)));
    }

    /** Returns whether both rights cover a common key. */
    public static boolean overlap(Rights added, Rights other) {
        return !other.equals(Rights.OBSERVER)
                && (other.prefixes().isEmpty()
                        || added.prefixes().stream().anyMatch(other::cover)
                        || other.prefixes().stream().anyMatch(added::cover));
    }

    private static String verbs(Rights rights) {
        return rights.readOnly() ? "read" : "read, overwrite and delete";
    }

    private static String name(String owner) {
        return owner.isEmpty() ? "no particular organization" : owner;
    }
}

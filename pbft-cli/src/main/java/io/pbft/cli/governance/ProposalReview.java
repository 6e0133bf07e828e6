package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.service.JarRisks;
import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ActionType;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.support.text.Phrases;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.StreamSupport;

/**
 * Describes a proposal from its signed bytes. The reviewer's own directory supplies only the present values. Every action
 * is listed even if it appears to change nothing, because that directory may be out of date.
 */
final class ProposalReview {
    private static final String NONE = "none";
    private static final String UNKNOWN = "unknown here; 'pbft config' updates this directory";

    private final ClusterConfig cluster;
    private final JsonNode lastConfig;
    private final boolean usesGrant;
    private final ReviewText text = new ReviewText();

    private ProposalReview(ClusterConfig cluster, JsonNode lastConfig, boolean usesGrant) {
        this.usesGrant = usesGrant;
        this.cluster = cluster;
        this.lastConfig = lastConfig;
    }

    /**
     * @param lastConfig the last output of {@code pbft config --json}, or a missing node
     * @throws IllegalArgumentException if the proposal cannot be applied to {@code cluster}
     */
    static ReviewText of(Proposal proposal, ClusterConfig cluster, JsonNode lastConfig) {
        EraConfig before = EraConfig.of(cluster);
        EraConfig after = proposal.kind() == Action.Kind.ERA ? before.preview(proposal) : before;
        ProposalReview review =
                new ProposalReview(cluster, lastConfig, proposal.grantUse().isPresent());
        ReviewText text = review.text;
        text.title("Proposal", proposal.digest());
        text.cluster(proposal.clusterId());
        text.value("charter", proposal.charterId().toHex());
        text.value("expires", Instant.ofEpochMilli(proposal.expiresMillis()).truncatedTo(ChronoUnit.SECONDS));
        text.value(
                "needs",
                proposal.grantUse()
                        .map(use -> "the approval of " + use.organization())
                        .orElse(Phrases.pluralize(before.charter().threshold(), "approval") + " from "
                                + ReviewText.names(before.charter())));
        text.value("based on", basis(lastConfig));
        text.value("stale after", "any change of the charter, replicas or parameters by a different proposal");
        proposal.actions().stream()
                .flatMap(action -> conflictingChange(action).stream())
                .distinct()
                .forEach(change -> text.value("", "or " + change));
        proposal.actions().forEach(review::describe);
        proposal.actions().forEach(new AccessReview(cluster, lastConfig, review.usesGrant, text)::describe);
        if (proposal.kind() != Action.Kind.ERA) {
            return text;
        }
        text.outcome(after);
        StallRisks.added(StallRisks.of(before), StallRisks.of(after)).forEach(text::risk);
        CancellationReview.describe(proposal, cluster, lastConfig, text);
        if (new Quorum(after.replicas().size()).faulty() < cluster.quorum().faulty()) {
            text.note("The cluster will tolerate fewer faulty replicas than it does now.");
        }
        if (after.parameters().hasLedger() && !before.parameters().hasLedger()) {
            text.note("The ledger cannot be disabled again, and grows on every replica until it is pruned.");
        }
        if (before.recovery().isEnabled() || after.recovery().isEnabled()) {
            review.describeRecovery(after);
        }
        return text;
    }

    private static String basis(JsonNode lastConfig) {
        if (lastConfig.has("queried")) {
            return "the present clients and grants";
        }
        return lastConfig.has("registered")
                ? "the 'pbft config' of " + lastConfig.path("savedAt").asText("an unknown time")
                        + ", which may be outdated"
                : "cluster.json only. Run 'pbft config' to check against clients and waiting proposals";
    }

    /** Names the change that invalidates an action even though the charter stays the same. */
    private static Optional<String> conflictingChange(Action action) {
        if (action instanceof Action.ChangeSettings) {
            return Optional.of("any other change of the size limit or the disabled services; --append combines them");
        } else if (action instanceof Action.ActivateService activate) {
            return Optional.of("a new version of the service " + activate.service());
        } else if (action instanceof Action.ChangeJar jar) {
            return Optional.of("a new version or the retirement of the service "
                    + jar.next().service());
        } else if (action instanceof Action.AddClient) {
            return Optional.of("any other registration of a new client's key");
        } else if (action instanceof Action.UpdateClient update) {
            return Optional.of("any other change of the key, name, owner or access of client " + update.id());
        } else if (action instanceof Action.RevokeClient revoke) {
            return Optional.of("a new owner or the revocation of client " + revoke.id());
        } else if (action instanceof Action.UseGrant use) {
            return Optional.of("a change that narrows, withdraws or uses up the grant of " + use.organization());
        } else if (action instanceof Action.WithdrawGrant withdraw) {
            return Optional.of("any other withdrawal of the grant of " + withdraw.organization());
        }
        return Optional.empty();
    }

    private void describe(Action action) {
        switch (action.kind()) {
            case ERA -> describeEraAction(action);
            case CLIENT -> describeClientAction(action);
            case SERVICE -> describeServiceAction(action);
        }
    }

    private void describeEraAction(Action action) {
        switch ((ActionType.Era) action.type()) {
            case ADMIT -> describeAdmission((Action.Admit) action);
            case EXPEL -> describeExpulsion((Action.Expel) action);
            case SET_THRESHOLD ->
                text.change(
                        "Set the threshold", cluster.charter().threshold(), ((Action.SetThreshold) action).threshold());
            case SET_KEYS -> describeKeys((Action.SetKeys) action);
            case ADD_REPLICA -> {
                Action.AddReplica add = (Action.AddReplica) action;
                text.line("Add replica " + add.replica().id() + " of " + add.owner()
                        + ". The proposal takes effect once it has the state");
                text.value("address", add.replica().address());
                text.value("key", newKey(add.replica().publicKey()));
            }
            case REMOVE_REPLICA -> {
                Action.RemoveReplica remove = (Action.RemoveReplica) action;
                text.change("Remove " + replicaName(remove.id()), replica(remove.id(), ReviewText::describe), NONE);
            }
            case MOVE_REPLICA -> {
                Action.MoveReplica move = (Action.MoveReplica) action;
                text.change(
                        "Move " + replicaName(move.id()),
                        replica(move.id(), ReplicaInfo::address),
                        Addresses.format(move.host(), move.port()));
            }
            case SET_REPLICA_KEY -> {
                Action.SetReplicaKey set = (Action.SetReplicaKey) action;
                text.change(
                        "Set the key of " + replicaName(set.id()),
                        replica(set.id(), ReplicaInfo::publicKey),
                        newKey(set.key()));
            }
            case SET_PARAMETER -> describeParameter((Action.SetParameter) action);
            case SET_RECOVERY -> {
                Action.SetRecovery set = (Action.SetRecovery) action;
                RecoveryPolicy before = cluster.era().recovery();
                text.change(
                        "Set the schedule of proactive recovery",
                        schedule(before.periodSeconds(), before.keyLifetimeSeconds()),
                        schedule(set.periodSeconds(), set.keyLifetimeSeconds()));
            }
            case SET_RECOVERY_AGENT -> {
                Action.SetRecoveryAgent set = (Action.SetRecoveryAgent) action;
                text.change(
                        "Set the recovery key of " + replicaName(set.replica()),
                        recoveryKey(set.replica()),
                        newKey(set.key()));
                text.note("The holder of a recovery key can replace the key of its replica,"
                        + " and so controls that replica.");
            }
            case REMOVE_RECOVERY_AGENT -> {
                Action.RemoveRecoveryAgent remove = (Action.RemoveRecoveryAgent) action;
                text.change(
                        "Remove the recovery key of " + replicaName(remove.replica()),
                        recoveryKey(remove.replica()),
                        NONE);
            }
        }
    }

    private void describeAdmission(Action.Admit admit) {
        text.line("Admit the organization " + admit.name());
        text.value("approval key", newKey(admit.approvalKey()));
        text.value("operator key", newKey(admit.operatorKey()));
        new ReservationReview(cluster, lastConfig).describeNewcomer(admit.name(), text);
    }

    private void describeExpulsion(Action.Expel expel) {
        text.line("Expel the organization " + expel.name());
        text.value(
                "removes",
                "its keys, its replicas " + organization(expel.name(), Organization::replicas)
                        + " and their recovery agents");
        text.value("revokes", "its grant and all of its clients, whose timers then no longer fire");
        text.value("leaves", "its data, its copy of everyone's data, and all clients without an owner");
    }

    private void describeKeys(Action.SetKeys set) {
        text.change(
                "Set the approval key of " + set.name(),
                organization(set.name(), Organization::approvalKey),
                newKey(set.approvalKey()));
        text.change(
                "Set the operator key of " + set.name(),
                organization(set.name(), Organization::operatorKey),
                newKey(set.operatorKey()));
    }

    private void describeParameter(Action.SetParameter set) {
        int before = ParameterValues.toArray(cluster.parameters())[
                ParameterValues.names().indexOf(set.name())];
        text.change(
                "Set the parameter " + set.name(),
                parameterText(set.name(), before),
                parameterText(set.name(), set.value()));
    }

    private static String parameterText(String name, int value) {
        boolean unset = name.equals("preferredPrimary") && value == ProtocolParameters.NO_PREFERRED_PRIMARY;
        return unset ? NONE : Integer.toString(value);
    }

    private void describeClientAction(Action action) {
        switch ((ActionType.Client) action.type()) {
            case ADD_CLIENT -> {
                Action.AddClient add = (Action.AddClient) action;
                describeClient("Add a client", add.client());
                if (!usesGrant) {
                    text.value(
                            "quota",
                            add.client().rights().readOnly() ? size(add.quotaBytes()) : quota(add.quotaBytes()));
                }
                newKey(add.client().key());
            }
            case UPDATE_CLIENT -> {
                Action.UpdateClient update = (Action.UpdateClient) action;
                describeClient("Change client " + update.id() + " from", update.before());
                describeClient("Change client " + update.id() + " to", update.after());
                newKey(update.after().key());
                if (!update.before().owner().equals(update.after().owner())) {
                    text.note("The timers that client " + update.id() + " has set will act for "
                            + update.after().owner()
                            + ". Review them with pbft timer list, or add a new client instead.");
                }
            }
            case REVOKE_CLIENT -> {
                Action.RevokeClient revoke = (Action.RevokeClient) action;
                text.line("Revoke " + clientName(revoke.id()) + " permanently");
                text.value("effect", "its timers no longer fire, and its data remains");
                text.value(
                        "owner", revoke.owner().isEmpty() ? NONE : revoke.owner() + ", whose approval is sufficient");
            }
            case SET_QUOTA -> describeQuota((Action.SetQuota) action);
            case SET_LEDGER_BUDGET -> describeLedgerBudget((Action.SetLedgerBudget) action);
            case SET_GRANT -> GrantReport.review(((Action.SetGrant) action).grant(), lastConfig, text);
            case WITHDRAW_GRANT ->
                GrantReport.reviewWithdrawal(((Action.WithdrawGrant) action).organization(), lastConfig, text);
            case RESTORE_IDENTITY ->
                new ReservationReview(cluster, lastConfig).describe((Action.RestoreIdentity) action, text);
            case USE_GRANT ->
                text.line("Use the grant of " + ((Action.UseGrant) action).organization()
                        + ", whose services and shared quota apply");
        }
    }

    private void describeQuota(Action.SetQuota set) {
        String before = find("quotas", "client", String.valueOf(set.id()))
                .map(quota -> size(quota.path("limitBytes").asLong()))
                .orElse(client(set.id()).isPresent() ? NONE : UNKNOWN);
        text.change("Set the quota of " + clientName(set.id()), before, quota(set.quotaBytes()));
        find("quotas", "client", String.valueOf(set.id()))
                .ifPresent(quota -> noteIfReached(set.quotaBytes(), quota.path("usedBytes")));
    }

    private void describeLedgerBudget(Action.SetLedgerBudget set) {
        boolean isDefault = set.organization().isEmpty();
        text.change(
                "Set the daily ledger budget of "
                        + (isDefault ? "each organization that has none of its own" : set.organization()),
                find("ledgerBudgets", "organization", set.organization())
                        .map(budget -> size(budget.path("bytesPerDay").asLong()))
                        .orElse(lastConfig.has("ledgerBudgets") ? NONE : UNKNOWN),
                set.bytesPerDay() == 0 && !isDefault ? "the default, if there is one" : size(set.bytesPerDay()));
        if (set.bytesPerDay() == 0) {
            text.note("An organization without a ledger budget can fill the disks of all organizations.");
        }
    }

    private void describeServiceAction(Action action) {
        switch ((ActionType.Service) action.type()) {
            case ACTIVATE_SERVICE -> describeActivation((Action.ActivateService) action);
            case CHANGE_JAR -> describeJar((Action.ChangeJar) action);
            case CHANGE_SETTINGS -> describeSettings((Action.ChangeSettings) action);
            case CANCEL_TIMERS -> {
                Action.CancelTimers cancel = (Action.CancelTimers) action;
                text.line("Cancel "
                        + (cancel.name().isEmpty()
                                ? "the timers"
                                : "the timer " + ReviewText.quote(Bytes.utf8(cancel.name())))
                        + " of " + clientName(cancel.client()));
            }
        }
    }

    private void describeActivation(Action.ActivateService activate) {
        text.change(
                "Activate a version of the service " + activate.service(),
                activate.fromVersion(),
                activate.toVersion());
        text.note("An activation cannot be undone. A replica that lacks the version halts.");
        WorkLimitOptions.noteOnActivation(activate.service(), activate.fromVersion(), activate.toVersion())
                .ifPresent(text::note);
        if (activate.equals(OutcomeConfirmation.ACTIVATION)) {
            text.note("Replicas will confirm the outcome of every batch, which adds latency.");
        } else if (!activate.service().equals(FeatureLevel.SERVICE)) {
            text.note("Unless the service is built in, this proposal does not name its code. A pinned jar would.");
        } else if (activate.toVersion() > FeatureLevel.NEWEST) {
            text.risk("This release supports feature levels only up to " + FeatureLevel.NEWEST
                    + ". Do not approve unless the replicas run a release with level " + activate.toVersion()
                    + ", because the cluster would otherwise halt until such a release exists.");
        }
    }

    private void describeJar(Action.ChangeJar change) {
        if (change.next().isRetired()) {
            text.line("Retire the service " + change.next().service() + ", which keeps its data");
            text.note("All operations and reads of a retired service fail, for every organization.");
        } else {
            text.line("Activate " + change.next().describe());
            text.jar(change.next());
            text.featureLevel(JarRisks.featureLevel(lastConfig));
            JarRisks.of(change, lastConfig).forEach(text::risk);
            change.limits().ifPresent(limits -> text.value("limits", limits.describe()));
            if (change.limits()
                    .filter(limits -> limits.steps() > WorkLimits.DEFAULT.steps())
                    .isPresent()) {
                text.note(
                        "The step limit exceeds the default, so a faulty operation can pause the cluster for longer.");
            }
            if (change.minSteps() > 0) {
                text.value("price", "at least " + change.minSteps() + " steps per call");
                text.note("A batch will run only about " + WorkBudget.STEPS / change.minSteps()
                        + " calls of this service, which limits its throughput.");
            }
            if (!change.confirmsOutcomes()) {
                text.note("Replicas will reply before a quorum has confirmed this version's outcomes."
                        + " If the jar is not deterministic, acknowledged writes can be contradicted or lost.");
            }
            if (change.previousVersion() > 0) {
                text.note(ReviewText.UNTRIED);
            }
            text.note("An activation cannot be undone. Give your replica the jar before you approve,"
                    + " or it will halt until it has it.");
        }
        String previous = "version " + change.previousVersion();
        if (!change.replaced().equals(Digest.ZERO)) {
            text.value(
                    "replaces", previous + " with sha256 " + change.replaced().toHex());
        } else {
            text.value(
                    "replaces",
                    change.previousVersion() == 0 ? NONE : previous + ", if it exists and is retired or not pinned");
        }
    }

    private void describeSettings(Action.ChangeSettings change) {
        JsonNode before = lastConfig.path("settings");
        boolean known = before.path("revision").asLong(-1) == change.revision();
        List<String> disabled = new ArrayList<>();
        before.path("disabledServices").forEach(name -> disabled.add(name.asText()));
        text.change(
                "Set the limit on the state's size",
                known ? size(before.path("limitBytes").asLong()) : UNKNOWN,
                size(change.limitBytes()));
        text.change(
                "Set the disabled services",
                known ? disabled : UNKNOWN,
                change.disabled().stream().map(BuiltInService::serviceName).toList());
        boolean isNewLimit = change.limitBytes() != before.path("limitBytes").asLong();
        StallRisks.ofSizeLimit(change.limitBytes(), before.path("stateBytes").asLong())
                .forEach(risk -> text.riskIf(isNewLimit, risk));
        if (!change.disabled().contains(BuiltInService.GUEST)
                && (!known || disabled.contains(BuiltInService.GUEST.serviceName()))) {
            text.note("The guest service will be enabled" + (known ? "" : ", if it is not already")
                    + ". Client 0 may create guests, and remove those of any client.");
        }
    }

    private void describeRecovery(EraConfig after) {
        RecoveryPolicy policy = after.recovery();
        text.value("recovery", schedule(policy.periodSeconds(), policy.keyLifetimeSeconds()));
        for (ReplicaInfo replica : after.replicas()) {
            if (policy.isEnabled() && policy.agent(replica.id()).isEmpty()) {
                text.note("Replica " + replica.id() + " has no recovery agent, so "
                        + (policy.keyLifetimeSeconds() > 0
                                ? "clients ignore its replies."
                                : "its key is not renewed."));
            }
        }
    }

    private void describeClient(String heading, ClientRecord client) {

        text.line(heading);
        text.value("owner", client.owner().isEmpty() ? "none, so only the threshold can revoke it" : client.owner());
        text.value("name", ReviewText.quote(Bytes.utf8(client.name())));
        text.value("key", client.key());
        if (client.rights().equals(Rights.OBSERVER)) {
            text.value("access", "copies the whole ledger, as an observer");
            text.note("An observer reads every operation of every client, including past ones.");
            return;
        }
        text.access(client.rights());
    }

    private void noteIfReached(long limitBytes, JsonNode usedBytes) {
        if (limitBytes > 0 && usedBytes.asLong() >= limitBytes) {
            text.note(size(usedBytes.asLong()) + " are already in use, so writes that add data will fail.");
        }
    }

    private String quota(long bytes) {
        if (bytes == 0) {
            text.note("A client that writes without a quota can fill the disks of all organizations.");
        }
        return size(bytes);
    }

    private PublicKey newKey(PublicKey key) {
        text.note("Anyone can put a key into a proposal. Confirm each new key with its owner over a separate channel.");
        return key;
    }

    private Object organization(String name, Function<Organization, Object> field) {
        return cluster.charter().organization(name).map(field).orElse(NONE);
    }

    private Object replica(int id, Function<ReplicaInfo, Object> field) {
        return cluster.replica(id).map(field).orElse(NONE);
    }

    private Object recoveryKey(int replica) {
        return cluster.era()
                .recovery()
                .agent(replica)
                .<Object>map(RecoveryPolicy.Agent::key)
                .orElse(NONE);
    }

    private String replicaName(int id) {
        return "replica " + id
                + cluster.charter()
                        .ownerOf(id)
                        .map(owner -> " of " + owner.name())
                        .orElse("");
    }

    private String clientName(int id) {
        return "client " + id + " ("
                + client(id)
                        .map(client -> "name "
                                + ReviewText.quote(
                                        Bytes.utf8(client.path("name").asText())) + ", owner "
                                + client.path("owner").asText(NONE))
                        .orElse(UNKNOWN)
                + ")";
    }

    private Optional<JsonNode> client(int id) {
        return find("registered", "node", "client-" + id);
    }

    private Optional<JsonNode> find(String list, String field, String value) {
        return StreamSupport.stream(lastConfig.path(list).spliterator(), false)
                .filter(entry -> entry.path(field).asText().equals(value))
                .findFirst();
    }

    private static String schedule(int periodSeconds, int keyLifetimeSeconds) {
        return periodSeconds == 0
                ? "disabled"
                : "every " + periodSeconds + " s, and keys "
                        + (keyLifetimeSeconds == 0 ? "never expire" : "expire after " + keyLifetimeSeconds + " s");
    }

    private static String size(long bytes) {
        return bytes == 0 ? NONE : String.format(Locale.ROOT, "%,d bytes", bytes);
    }
}

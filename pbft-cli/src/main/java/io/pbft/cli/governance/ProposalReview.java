package io.pbft.cli.governance;

import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.text.Phrases;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Describes a proposal from its signed bytes. The snapshot supplies only the present values. Every action is listed even if it
 * appears to change nothing, because the snapshot may be out of date.
 */
final class ProposalReview {
    private static final String NONE = "none";
    private static final String UNKNOWN = "unknown here; 'pbft config' updates this directory";
    private static final String UNKNOWN_IDENTITY = "unknown here; 'pbft config' reads it from feature level 4 on";

    private final ClusterSnapshot snapshot;
    private final ClusterConfig cluster;
    private final boolean usesGrant;
    private final ReviewText text = new ReviewText();

    private ProposalReview(ClusterSnapshot snapshot, boolean usesGrant) {
        this.snapshot = snapshot;
        this.cluster = snapshot.cluster();
        this.usesGrant = usesGrant;
    }

    /**
     * Returns the description together with the {@link Review}.
     *
     * @param basis the origin of the snapshot
     * @param jars the reviewer's copies of the jars that the proposal names
     * @throws IllegalArgumentException if the proposal cannot be applied to the snapshot's era
     */
    static ReviewText of(Proposal proposal, ClusterSnapshot snapshot, String basis, List<Path> jars) {
        EraConfig before = EraConfig.of(snapshot.cluster());
        EraConfig after = proposal.kind() == Action.Kind.ERA ? before.preview(proposal) : before;
        ProposalReview review = new ProposalReview(snapshot, proposal.grantUse().isPresent());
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
        text.value("based on", basis);
        text.value("stale after", "any change of the charter, replicas or parameters by a different proposal");
        proposal.actions().stream()
                .flatMap(action -> conflictingChange(action).stream())
                .distinct()
                .forEach(change -> text.value("", "or " + change));
        proposal.actions().forEach(review::describe);
        if (proposal.kind() == Action.Kind.ERA) {
            review.describeResult(after);
        }
        text.add(Review.of(proposal, snapshot, ChangeReview.scan(jars, proposal.actions(), snapshot)));
        return text;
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
        switch (action) {
            case Action.Admit admit -> describeAdmission(admit);
            case Action.Expel expel -> describeExpulsion(expel);
            case Action.SetThreshold set ->
                text.change("Set the threshold", cluster.charter().threshold(), set.threshold());
            case Action.SetKeys set -> describeKeys(set);
            case Action.AddReplica add -> {
                text.line("Add replica " + add.replica().id() + " of " + add.owner()
                        + ". The proposal takes effect once it has the state");
                text.value("address", add.replica().address());
                text.value("key", add.replica().publicKey());
            }
            case Action.RemoveReplica(int id) ->
                text.change("Remove " + replicaName(id), replica(id, ReviewText::describe), NONE);
            case Action.MoveReplica(int id, String host, int port) ->
                text.change("Move " + replicaName(id), replica(id, ReplicaInfo::address), Addresses.format(host, port));
            case Action.SetReplicaKey(int id, PublicKey key) ->
                text.change("Set the key of " + replicaName(id), replica(id, ReplicaInfo::publicKey), key);
            case Action.SetParameter set -> describeParameter(set);
            case Action.SetRecovery set ->
                text.change(
                        "Set the schedule of proactive recovery",
                        schedule(cluster.era().recovery()),
                        schedule(set.periodSeconds(), set.keyLifetimeSeconds()));
            case Action.SetRecoveryAgent(int id, PublicKey key) ->
                text.change("Set the recovery key of " + replicaName(id), recoveryKey(id), key);
            case Action.RemoveRecoveryAgent(int id) ->
                text.change("Remove the recovery key of " + replicaName(id), recoveryKey(id), NONE);
            case Action.AddClient add -> {
                describeClient("Add a client", add.client());
                if (!usesGrant) {
                    text.value("quota", size(add.quotaBytes()));
                }
            }
            case Action.UpdateClient update -> {
                describeClient("Change client " + update.id() + " from", update.before());
                describeClient("Change client " + update.id() + " to", update.after());
            }
            case Action.RevokeClient(int id, String owner) -> {
                text.line("Revoke " + clientName(id) + " permanently");
                text.value("effect", "its timers no longer fire, and its data remains");
                text.value("owner", owner.isEmpty() ? NONE : owner + ", whose approval is sufficient");
            }
            case Action.SetQuota set -> describeQuota(set);
            case Action.SetLedgerBudget set -> describeLedgerBudget(set);
            case Action.SetGrant set -> GrantReport.describeChange(set.grant(), snapshot, text);
            case Action.WithdrawGrant withdraw ->
                GrantReport.describeWithdrawal(withdraw.organization(), snapshot, text);
            case Action.RestoreIdentity restore -> describeRestoration(restore);
            case Action.UseGrant use ->
                text.line("Use the grant of " + use.organization() + ", whose services and shared quota apply");
            case Action.ActivateService(String service, int from, int to) ->
                text.change("Activate a version of the service " + service, from, to);
            case Action.ChangeJar change -> describeJar(change);
            case Action.ChangeSettings change -> describeSettings(change);
            case Action.CancelTimers(int client, String name) ->
                text.line("Cancel " + (name.isEmpty() ? "the timers" : "the timer " + AsciiText.quote(Bytes.utf8(name)))
                        + " of " + clientName(client));
        }
    }

    private void describeAdmission(Action.Admit admit) {
        text.line("Admit the organization " + admit.name());
        text.value("approval key", admit.approvalKey());
        text.value("operator key", admit.operatorKey());
        text.value("identity", identity(admit.name()).orElse(UNKNOWN_IDENTITY));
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
                set.approvalKey());
        text.change(
                "Set the operator key of " + set.name(),
                organization(set.name(), Organization::operatorKey),
                set.operatorKey());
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

    private void describeQuota(Action.SetQuota set) {
        String before = snapshot.quota(set.id())
                .map(quota -> size(quota.limitBytes()))
                .orElse(snapshot.client(set.id()).isPresent() ? NONE : UNKNOWN);
        text.change("Set the quota of " + clientName(set.id()), before, size(set.quotaBytes()));
    }

    private void describeLedgerBudget(Action.SetLedgerBudget set) {
        boolean isDefault = set.organization().isEmpty();
        text.change(
                "Set the daily ledger budget of "
                        + (isDefault ? "each organization that has none of its own" : set.organization()),
                snapshot.ledgerBudgets()
                        .map(all -> size(all.getOrDefault(set.organization(), 0L)))
                        .orElse(UNKNOWN),
                set.bytesPerDay() == 0 && !isDefault ? "the default, if there is one" : size(set.bytesPerDay()));
    }

    private void describeRestoration(Action.RestoreIdentity restore) {
        String name = restore.organization();
        // A restoration keeps the charter, so a saved identity may be outdated and must not suggest "no change".
        Optional<String> before = identity(name).filter(saved -> !saved.equals(restore.identity()));
        text.change(
                "Restore the identity under which services see " + name,
                before.orElse(UNKNOWN_IDENTITY),
                restore.identity());
        text.value(
                "hands over", "all assets, rights and obligations that any service records for " + restore.identity());
        text.value("to", "all present and future clients of " + name + ", and their timers");
        text.value(
                "leaves",
                "all that services record for " + before.orElse("its present identity") + " without a member");
        text.value("omits", "the earlier member's clients, keys, grant, quotas and ledger budget");
    }

    private void describeJar(Action.ChangeJar change) {
        if (change.next().isRetired()) {
            text.line("Retire the service " + change.next().service() + ", which keeps its data");
        } else {
            text.line("Activate " + change.next().describe());
            text.jar(change.next());
            change.limits().ifPresent(limits -> text.value("limits", limits.describe()));
            if (change.minSteps() > 0) {
                text.value("price", "at least " + change.minSteps() + " steps per call");
            }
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
        Optional<ClusterSettings> before = snapshot.settings().filter(known -> known.revision() == change.revision());
        text.change(
                "Set the limit on the state's size",
                before.map(known -> size(known.limitBytes())).orElse(UNKNOWN),
                size(change.limitBytes()));
        text.change(
                "Set the disabled services",
                before.map(known -> names(known.disabled())).orElse(UNKNOWN),
                names(change.disabled()));
    }

    private static String names(Set<BuiltInService> services) {
        return services.stream().map(BuiltInService::serviceName).toList().toString();
    }

    /** Always states the cancellation, because a different proposal can start to wait between an approval and its submission. */
    private void describeResult(EraConfig after) {
        text.outcome(after);
        text.value("cancels", "all open proposals, and any accepted proposal that is waiting for new replicas,");
        text.value("", "even if it is accepted after you approve. 'pbft proposal status' checks for one now");
        if (cluster.era().recovery().isEnabled() || after.recovery().isEnabled()) {
            text.value("recovery", schedule(after.recovery()));
        }
    }

    private void describeClient(String heading, ClientRecord client) {
        text.line(heading);
        text.value("owner", client.owner().isEmpty() ? "none, so only the threshold can revoke it" : client.owner());
        text.value("name", AsciiText.quote(Bytes.utf8(client.name())));
        text.value("key", client.key());
        if (client.rights().equals(Rights.OBSERVER)) {
            text.value("access", "copies the whole ledger, as an observer");
        } else {
            text.access(client.rights());
        }
    }

    private Optional<String> identity(String organization) {
        return snapshot.identities().map(all -> all.of(organization));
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
                + snapshot.client(id)
                        .map(client -> "name " + AsciiText.quote(Bytes.utf8(client.name())) + ", owner "
                                + (client.owner().isEmpty() ? NONE : client.owner()))
                        .orElse(UNKNOWN)
                + ")";
    }

    private static String schedule(RecoveryPolicy policy) {
        return schedule(policy.periodSeconds(), policy.keyLifetimeSeconds());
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

package io.pbft.client.admin.internal;

import io.pbft.client.RejectedException;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.admin.ProposalStatus;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Performs one change of a running cluster's members or parameters. An instance reads the active era once, so create a new one
 * for each change. Methods that submit a change return the new configuration number.
 */
public final class Reconfiguration {
    private static final Duration ERA_TIMEOUT = Duration.ofSeconds(60);

    /** Receives the progress of a change, on the calling thread. */
    public interface Listener {
        /** Called after the checks have passed, also in a dry run, if the change enables the ledger. */
        default void ledgerWillStart() {}

        /** Called after each step that the replicas accepted. */
        default void configChanged(ClusterConfig config) {}

        /** Called with the whole pending change after it was signed, including parts that were pending before. */
        default void pendingPlanSigned(PendingPlan pending) {}

        /** Called for each replica that will no longer join. */
        default void joinerWithdrawn(int replicaId) {}
    }

    private final AdminConnection connection;
    private final Listener listener;
    private final AdminResult.EraStatus eraStatus;
    private final ClusterConfig currentConfig;

    /** The settings of proactive recovery that the next plan carries. */
    private RecoveryPolicy recoveryPolicy;

    /** The member whose address changes, or -1. It counts as unavailable, because the new address may be unreachable. */
    private int movingReplicaId = -1;

    public Reconfiguration(AdminConnection connection, Listener listener) {
        this.connection = connection;
        this.listener = listener;
        this.eraStatus = connection.eraStatus();
        this.currentConfig = connection.activeConfig(eraStatus);
        this.recoveryPolicy =
                eraStatus.plan().map(approved -> approved.plan().recovery()).orElse(RecoveryPolicy.NONE);
    }

    /** Returns the configuration that is active before the change. */
    public ClusterConfig currentConfig() {
        return currentConfig;
    }

    /** Fails as the replicas would for a plan that was built in a different era. */
    void requireEra(long number) {
        if (eraStatus.number() != number) {
            throw new AdminException(
                    AdminException.Reason.CONFLICT,
                    "cannot submit the change, because a new era began after its review, for example through"
                            + " a proactive recovery. Repeat the change");
        }
    }

    long configurationNumber() {
        return connection.readRegistry().configurationNumber();
    }

    /** Returns the members after the pending change, or the current members if no change is pending. */
    public List<ReplicaInfo> plannedReplicas() {
        return pendingPlan().map(pending -> pending.plan().replicas()).orElse(currentConfig.replicas());
    }

    public Optional<PendingPlan> pendingPlan() {
        return eraStatus.waitingPlan().map(approved -> new PendingPlan(approved, currentConfig));
    }

    /** Returns whether a plan is committed but its era has not begun. Such a plan can no longer be cancelled. */
    public boolean isPlanCommitted() {
        return eraStatus.boundary() > 0;
    }

    /** Returns whether a member or a joining replica has this ID. */
    public boolean hasReplica(int id) {
        return currentAndPlannedReplicas().anyMatch(replica -> replica.id() == id);
    }

    /** Returns the member or joining replica with this ID. */
    public ReplicaInfo requireReplica(int id) {
        return currentAndPlannedReplicas()
                .filter(replica -> replica.id() == id)
                .findFirst()
                .orElseThrow(() -> new AdminException(
                        Reason.INVALID_REQUEST,
                        "there is no replica " + id + "; the members are " + ids(currentConfig.replicas())));
    }

    private Stream<ReplicaInfo> currentAndPlannedReplicas() {
        return Stream.concat(currentConfig.replicas().stream(), plannedReplicas().stream());
    }

    /** Returns the planned members with a new replica, which optionally replaces another. */
    public List<ReplicaInfo> replicasWith(ReplicaInfo joining, OptionalInt leavingId) {
        if (hasReplica(joining.id())) {
            throw new AdminException(
                    Reason.INVALID_REQUEST, "replica " + joining.id() + " already exists. Choose an unused ID");
        }
        List<ReplicaInfo> replicas = new ArrayList<>(plannedReplicas());
        if (leavingId.isPresent()) {
            int id = requireReplica(leavingId.getAsInt()).id();
            if (!replicas.removeIf(replica -> replica.id() == id)) {
                throw new AdminException(
                        Reason.INVALID_REQUEST,
                        "a replacement for replica " + id + " is already pending"
                                + connection.adviceText(ErrorAdvice.ALREADY_REPLACED) + ". Joining replicas: "
                                + ids(pendingPlan().orElseThrow().joiningReplicas()));
            }
        }
        connection.requireUnusedKey(joining.publicKey(), connection.readRegistry());
        replicas.add(joining);
        replicas.sort(Comparator.comparingInt(ReplicaInfo::id));
        return replicas;
    }

    /** Returns the current members without a member, or the planned members without a joining replica. */
    public List<ReplicaInfo> replicasWithout(int id) {
        if (currentConfig.replica(requireReplica(id).id()).isPresent()) {
            return currentConfig.replicas().stream()
                    .filter(replica -> replica.id() != id)
                    .toList();
        }
        PendingPlan pending = pendingPlan().orElseThrow();
        return pending.replicasWithoutJoiner(
                        id, () -> connection.plansForEra(pending.plan().era()))
                .orElseThrow(() -> new AdminException(
                        Reason.PENDING_CHANGE,
                        "cannot withdraw only replica " + id + ": the pending change does not record which member it"
                                + " replaces (" + pending.describe()
                                + ")" + connection.adviceText(ErrorAdvice.AMBIGUOUS_WITHDRAWAL)));
    }

    /**
     * Returns the current members, with a new address for one of them.
     *
     * @throws AdminException if the replica has not joined yet
     */
    public List<ReplicaInfo> replicasWithAddress(int id, String host, int port) {
        ReplicaInfo member = currentConfig
                .replica(requireReplica(id).id())
                .orElseThrow(() -> new AdminException(
                        Reason.PENDING_CHANGE,
                        "cannot move replica " + id + ", because it is not a member yet. Withdraw it, and add it"
                                + " again with the new address"));
        movingReplicaId = id;
        return currentConfig.replicas().stream()
                .map(replica -> replica.id() == id ? new ReplicaInfo(id, host, port, member.publicKey()) : replica)
                .toList();
    }

    /** Returns the current members, with a new key for one of them. */
    List<ReplicaInfo> replicasWithKey(int id, PublicKey key) {
        connection.requireUnusedKey(key, connection.readRegistry());
        return currentConfig.replicas().stream()
                .map(replica -> replica.id() == id ? new ReplicaInfo(id, replica.host(), replica.port(), key) : replica)
                .toList();
    }

    /** Returns the settings of proactive recovery after this change. */
    public RecoveryPolicy recoveryPolicy() {
        return recoveryPolicy;
    }

    /** Makes this change also replace the settings of proactive recovery. */
    public void setRecoveryPolicy(RecoveryPolicy next) {
        recoveryPolicy = next;
    }

    /** Removes a member or withdraws a joining replica. */
    public long removeReplica(int id) {
        List<ReplicaInfo> remaining = replicasWithout(id);
        if (currentConfig.replica(id).isPresent()) {
            return applyAndAwaitEra(remaining, currentConfig.parameters());
        }
        long number = stageMembers(remaining);
        listener.joinerWithdrawn(id);
        return number;
    }

    /** Runs the checks of a change without submitting it. */
    public void dryRun(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        checkedPlan(replicas, parameters);
    }

    /** Submits a change that adds no replica, and waits until its era begins. A pending change is carried over to that era. */
    public long applyAndAwaitEra(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Plan plan = checkedPlan(replicas, parameters);
        RegistrySnapshot known = readRegistryOrLocal(parameters);
        long number = connection.submitPlan(plan, known);
        AdminResult.EraStatus next = awaitEra(plan.era());
        RegistrySnapshot registry = raisesResultLimit(parameters) ? connection.readRegistry() : known.afterPlan(number);
        notifyConfigChanged(registry, next);
        if (eraStatus.waitingPlan().isEmpty()) {
            return number;
        }
        try {
            // The earlier check may have relied on the outdated keys of the local configuration.
            requirePendingApproved(registry);
            Plan later = buildPlan(plan.era() + 1, replicas, carryOverPending(replicas), parameters);
            number = connection.submitPendingPlan(later, registry);
            notifyPendingSigned(later, connection.activeConfig(next));
        } catch (AdminException e) {
            if (e.reason() == Reason.OUTCOME_UNKNOWN) {
                throw e;
            }
            throw new AdminException(
                    Reason.INCOMPLETE,
                    "the change took effect, but the pending membership change was dropped: " + e.getMessage()
                            + connection.adviceText(ErrorAdvice.PENDING_DROPPED),
                    e);
        }
        notifyConfigChanged(registry.afterPlan(number), next);
        return number;
    }

    /** Submits a change that takes effect once its new replicas have the state, and returns without waiting. */
    public long stageMembers(List<ReplicaInfo> replicas) {
        Plan plan = checkedPlan(replicas, currentConfig.parameters());
        long number = submitPending(plan);
        notifyPendingSigned(plan, currentConfig);
        return number;
    }

    /** Returns whether a change is pending, and fails if it cannot be cancelled. */
    boolean checkCancellation() {
        if (isPlanCommitted()) {
            throw new AdminException(
                    Reason.CONFLICT,
                    "cannot cancel the reconfiguration, because it is already committed"
                            + connection.adviceText(ErrorAdvice.ALREADY_COMMITTED));
        }
        pendingPlan().ifPresent(_ -> connection.requireSignatures(connection.readRegistry()));
        return pendingPlan().isPresent();
    }

    /** Cancels the pending change by replacing it with a plan that has no new replicas. */
    public long cancelPending() {
        long number = submitPending(new Plan(
                eraStatus.number() + 1,
                currentConfig.replicas(),
                currentConfig.parameters(),
                currentConfig.era().leader(),
                AdminConnection.validUntilMillis(),
                recoveryPolicy));
        pendingPlan().orElseThrow().joiningReplicas().forEach(replica -> listener.joinerWithdrawn(replica.id()));
        return number;
    }

    /**
     * Signs the pending change with the current keys. A client whose {@code cluster.json} has an administrator's new key does
     * not accept a plan signed with the old one.
     */
    public void signPendingAgain() {
        Plan pending = pendingPlan().orElseThrow().plan();
        submitPending(new Plan(
                pending.era(),
                pending.replicas(),
                pending.parameters(),
                pending.firstPrimary(),
                Math.max(pending.validUntilMillis() + 1, AdminConnection.validUntilMillis()),
                pending.recovery()));
    }

    /** Waits until the era of the committed plan begins. */
    public ClusterConfig awaitCommittedEra() {
        RegistrySnapshot registry = connection.readRegistry();
        AdminResult.EraStatus next = awaitEra(eraStatus.number() + 1);
        notifyConfigChanged(registry, next);
        return connection.activeConfig(next);
    }

    /** Waits until no change is pending or committed, and returns the active configuration. */
    public ClusterConfig awaitNoPendingPlan(Duration timeout) {
        return awaitNoPendingPlan(timeout, () -> {});
    }

    /** @param onPending runs after each poll that finds the change still pending */
    public ClusterConfig awaitNoPendingPlan(Duration timeout, Runnable onPending) {
        PollingBackoff poll = newBackoff();
        AdminResult.EraStatus now = eraStatus;
        while (now.waitingPlan().isPresent() || now.boundary() > 0) {
            onPending.run();
            if (!poll.awaitNextAttempt(timeout)) {
                throw new AdminException(
                        Reason.OUTCOME_UNKNOWN,
                        "the membership change is still pending after " + timeout.toSeconds() + " s"
                                + connection.adviceText(ErrorAdvice.STILL_PENDING));
            }
            now = connection.eraStatus();
        }
        ClusterConfig active = connection.buildConfig(connection.readRegistry(), now);
        listener.configChanged(active);
        // The IDs do not suffice, because the proposal that cancelled this one may have added the same replicas.
        Optional<Proposal> awaited = pendingPlan().flatMap(PendingPlan::proposal);
        if (awaited.isPresent()
                && new ProposalStatusQuery(connection, awaited.get()).read() != ProposalStatus.EXECUTED) {
            throw new AdminException(
                    Reason.CONFLICT, "the waiting proposal was cancelled or has expired. Propose the change again");
        }
        List<ReplicaInfo> missing = pendingPlan().stream()
                .flatMap(pending -> pending.joiningReplicas().stream())
                .filter(replica -> active.replica(replica.id()).isEmpty())
                .toList();
        if (!missing.isEmpty()) {
            throw new AdminException(
                    Reason.CONFLICT, "replicas " + ids(missing) + " were withdrawn before they joined");
        }
        return active;
    }

    private long submitPending(Plan plan) {
        RegistrySnapshot registry = connection.readRegistry();
        long number = connection.submitPendingPlan(plan, registry);
        notifyConfigChanged(registry.afterPlan(number), eraStatus);
        return number;
    }

    private void notifyConfigChanged(RegistrySnapshot registry, AdminResult.EraStatus era) {
        listener.configChanged(connection.buildConfig(registry, era));
    }

    private void notifyPendingSigned(Plan plan, ClusterConfig active) {
        PendingPlan signed = new PendingPlan(new Plan.Approved(plan, List.of()), active);
        if (!signed.joiningReplicas().isEmpty()) {
            listener.pendingPlanSigned(signed);
        }
    }

    /** Builds the plan for the next era. Dry runs and real changes both pass through these checks. */
    private Plan checkedPlan(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        RegistrySnapshot registry = readRegistryOrLocal(parameters);
        connection.requireSignatures(registry);
        if (isPlanCommitted()) {
            throw connection.rejectionException(Verdict.BOUNDARY_PENDING, registry);
        }
        requirePendingApproved(registry);
        Plan plan = buildPlan(eraStatus.number() + 1, currentConfig.replicas(), replicas, parameters);
        if (parameters.ledger() != currentConfig.parameters().ledger()) {
            requireLedgerMayStart(parameters);
            listener.ledgerWillStart();
        }
        int preferred = parameters.preferredPrimary();
        if (parameters.hasPreferredPrimary()
                && preferred != currentConfig.parameters().preferredPrimary()
                && replicas.stream().noneMatch(replica -> replica.id() == preferred)) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot prefer replica " + preferred + " as the primary, because it is not a member");
        }
        return plan;
    }

    private static void requireLedgerMayStart(ProtocolParameters next) {
        if (!next.hasLedger()) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    "cannot disable the ledger, because its history would no longer be complete. Prune it if "
                            + "it is too large");
        }
    }

    private boolean raisesResultLimit(ProtocolParameters next) {
        return next.resultBytesMax() > currentConfig.parameters().resultBytesMax();
    }

    /**
     * Reads the registry. If {@code resultBytesMax} is too small for the answer, a change that raises the limit must still be
     * possible, so it is checked against the local configuration instead. The replicas verify its signatures anyway.
     */
    private RegistrySnapshot readRegistryOrLocal(ProtocolParameters next) {
        try {
            return connection.readRegistry();
        } catch (RejectedException e) {
            if (AdminConnection.isResultTooLarge(e) && raisesResultLimit(next)) {
                return connection.localAdminRegistry();
            }
            throw e;
        }
    }

    /** Prevents a valid key from signing a pending change again that only a retired key has approved. */
    private void requirePendingApproved(RegistrySnapshot registry) {
        Optional<PendingPlan> orphaned = pendingPlan()
                .filter(pending -> !pending.isApprovedBy(registry.administratorKeys(), registry.requiredSignatures()));
        if (orphaned.isPresent()) {
            throw new AdminException(
                    Reason.PENDING_CHANGE,
                    "a membership change signed with a retired administrator key is pending: "
                            + orphaned.get().describe() + connection.adviceText(ErrorAdvice.RETIRED_KEY));
        }
    }

    /** New replicas have no state yet, so the retained replicas that are available now must form the next quorum. */
    private Plan buildPlan(
            long era, List<ReplicaInfo> members, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Set<Integer> serving = new TreeSet<>(connection.servingReplicas(currentConfig));
        serving.remove(movingReplicaId);
        Map<Boolean, List<Integer>> retained = replicas.stream()
                .filter(replica -> members.stream()
                        .anyMatch(member -> member.id() == replica.id()
                                && member.publicKey().equals(replica.publicKey())))
                .map(ReplicaInfo::id)
                .collect(Collectors.partitioningBy(serving::contains));
        List<Integer> available = retained.getOrDefault(true, List.of());
        List<Integer> unavailable = retained.getOrDefault(false, List.of()).stream()
                .filter(id -> id != movingReplicaId)
                .toList();
        try {
            int quorum = new Quorum(replicas.size()).quorum();
            if (available.size() < quorum) {
                throw new AdminException(
                        Reason.UNSAFE,
                        "cannot reconfigure the cluster. The new configuration of " + replicas.size()
                                + " replicas needs a quorum of " + quorum + ", but only " + available.size()
                                + " of the retained replicas are available" + restoreReplicasHint(unavailable));
            }
            return new Plan(
                    era,
                    replicas,
                    parameters,
                    available.get(0),
                    AdminConnection.validUntilMillis(),
                    recoveryPolicy.restrictedTo(replicas));
        } catch (IllegalArgumentException e) {
            throw new AdminException(Reason.INVALID_REQUEST, String.valueOf(e.getMessage()), e);
        }
    }

    /** Applies the pending additions and replacements to the members of the next era. */
    private List<ReplicaInfo> carryOverPending(List<ReplicaInfo> members) {
        List<ReplicaInfo> all = new ArrayList<>();
        for (ReplicaInfo replica : plannedReplicas()) {
            members.stream()
                    .filter(member -> member.id() == replica.id())
                    .findFirst()
                    .or(() -> currentConfig.replica(replica.id()).isPresent() ? Optional.empty() : Optional.of(replica))
                    .ifPresent(all::add);
        }
        return all;
    }

    private AdminResult.EraStatus awaitEra(long era) {
        PollingBackoff poll = newBackoff();
        do {
            Optional<AdminResult.EraStatus> now = connection.tryStaleEraStatus();
            if (now.isPresent() && now.get().number() >= era) {
                return now.get();
            }
        } while (poll.awaitNextAttempt(ERA_TIMEOUT));
        throw new AdminException(
                Reason.OUTCOME_UNKNOWN,
                "the change was committed but has not taken effect yet"
                        + connection.adviceText(ErrorAdvice.ERA_DELAYED));
    }

    private PollingBackoff newBackoff() {
        return new PollingBackoff("interrupted" + connection.adviceText(ErrorAdvice.INTERRUPTED));
    }

    private static String restoreReplicasHint(List<Integer> unavailable) {
        return unavailable.isEmpty()
                ? ""
                : unavailable.stream()
                        .map(String::valueOf)
                        .collect(Collectors.joining(", ", ". Retry after restoring replica ", ""));
    }

    private static List<Integer> ids(List<ReplicaInfo> replicas) {
        return replicas.stream().map(ReplicaInfo::id).toList();
    }
}

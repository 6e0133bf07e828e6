package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.Checkpoint.Boundary;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.RegistryView;
import io.pbft.replica.core.replicated.SystemEntry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Records where the current era ends and which plan follows it. This is part of the replicated state, so only execution
 * changes it.
 *
 * <p><b>Era boundary.</b> A plan that is adopted at sequence number s takes effect after B, the first checkpoint at or
 * above s + L. No replica votes more than one window (L) above a stable checkpoint. To vote above B, a replica would
 * therefore need a stable checkpoint above s, and every such CHECKPOINT names the boundary ({@link #boundaryAt}). As a
 * result, nothing above B is ever prepared in this era, and nothing needs to be rolled back.
 *
 * <pre>
 * s                        B = first checkpoint at or above s + L
 * |--- the era continues --|--- next era
 * ^ from here on, each CHECKPOINT names B and the plan
 *
 * 'P' | 0        -&gt;  the keys of the cluster's initial replicas, written with the first plan
 * 'P' | era (8)  -&gt;  s (8) | B (8) | the signed plan that created the era
 * 'W'            -&gt;  ready learners (8), bit i for replica i | the signed plan that waits for learners
 * 'Z' | key (32) -&gt;  0 (8), for each approval key and operator key of the genesis, written with the first plan, and
 *                    for each key that a predecessor has used
 * 'I' | name     -&gt;  how often the predecessors have expelled that name (8); see {@link Inheritance}
 * </pre>
 *
 * <p><b>New replicas.</b> A replica cannot vote without the state, and it may never start. A plan that adds replicas
 * therefore waits until each of them has reported that it has the state. Until then they are learners, which can copy
 * the state but count toward no quorum.
 *
 * <p><b>Proposals.</b> The plan of an accepted proposal waits in the same way, even if it adds no replica. Key renewals
 * may start new eras in the meantime, so the waiting plan can have an outdated era and outdated replica keys.
 * {@link ProposalExecutor} therefore derives the plan from the proposal again before it adopts it.
 *
 * <p>Not thread-safe.
 */
public final class ReconfigurationState {

    private record AdoptedPlan(long adoptedSeq, long boundarySeq, Plan.Approved approvedPlan) {
        List<ReplicaInfo> replicas() {
            return approvedPlan.plan().replicas();
        }
    }

    /** A plan that is waiting for its new replicas, and the IDs of the replicas that are ready. */
    private record WaitingPlan(Plan.Approved approvedPlan, TreeSet<Integer> readyLearners) {
        Optional<PublicKey> key(int replica) {
            return keyOf(approvedPlan, replica);
        }
    }

    private final Config config;
    private final TreeMap<Long, AdoptedPlan> plansByEra = new TreeMap<>();

    private @Nullable WaitingPlan waitingPlan;

    /** Whether the waiting plan changed since the last checkpoint, and whether that checkpoint contains one. */
    private boolean waitingPlanChanged;

    private boolean waitingPlanStored;

    /**
     * The sequence number at which the learners last changed. The other requests in that batch were admitted under the
     * previous learners' keys.
     */
    private long learnersChangedSeq;

    /** The keys of the cluster's initial replicas. Replicas that join later read them from the state. */
    private List<PublicKey> initialReplicaKeys;

    /**
     * The reserved keys that appear in no stored plan. These are the keys of the founding organizations, because era 0
     * has no plan, and in a successor also the keys that its predecessors used.
     */
    private final StoredNumbers founderKeys = new StoredNumbers(SystemEntry.RESERVED_KEY);

    private final StoredNumbers inheritedExpulsions = new StoredNumbers(SystemEntry.INHERITED_EXPULSIONS);

    /** The eras whose plans were adopted or removed since the last checkpoint. */
    private final TreeSet<Long> changedEras = new TreeSet<>();

    /** The first era of the unbroken series that has the same members and keys as the current era. */
    private long sameMembersSinceEra;

    public ReconfigurationState(Config config) {
        this.config = config;
        this.initialReplicaKeys = config.founders().replicaKeys();
        updateSameMembersEra();
    }

    private long era() {
        return config.era().number();
    }

    private @Nullable AdoptedPlan nextAdoptedPlan() {
        return plansByEra.get(era() + 1);
    }

    /** See {@link RegistryView#nextPlan}. */
    public Plan.@Nullable Approved nextPlan() {
        AdoptedPlan next = nextAdoptedPlan();
        return next == null ? null : next.approvedPlan();
    }

    /** See {@link RegistryView#boundarySeq}. */
    public long boundarySeq() {
        AdoptedPlan next = nextAdoptedPlan();
        return next == null ? Long.MAX_VALUE : next.boundarySeq();
    }

    /** See {@link RegistryView#boundaryAt}. */
    public Optional<Boundary> boundaryAt(long seq) {
        AdoptedPlan next = nextAdoptedPlan();
        return next == null || seq < next.adoptedSeq()
                ? Optional.empty()
                : Optional.of(new Boundary(
                        next.boundarySeq(), next.approvedPlan().plan().digest()));
    }

    /**
     * Checks whether {@code plan} can follow this era. The verdict depends only on the replicated state and the active
     * era, so it is the same on all replicas.
     */
    AdminResult.Verdict validatePlan(Plan plan) {
        if (nextAdoptedPlan() != null) {
            return AdminResult.Verdict.BOUNDARY_PENDING;
        }
        if (plan.era() != era() + 1) {
            return AdminResult.Verdict.OUTDATED;
        }
        // Batches that executed without the ledger would be missing from it, so auditors could no longer verify the
        // whole history (rule: ledger stays enabled).
        if (config.parameters().hasLedger() && !plan.parameters().hasLedger()) {
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        // New replicas have no state and may never start, so the retained replicas must form a quorum by themselves.
        Map<Integer, PublicKey> members = memberKeys(era());
        long staying = plan.replicas().stream()
                .filter(replica -> replica.publicKey().equals(members.get(replica.id())))
                .count();
        return staying < plan.members().quorum().quorum() ? AdminResult.Verdict.TOO_FEW_STAY : AdminResult.Verdict.DONE;
    }

    /** Returns the settings of proactive recovery in this era. */
    RecoveryPolicy recoveryPolicy() {
        AdoptedPlan current = plansByEra.get(era());
        return current == null
                ? RecoveryPolicy.NONE
                : current.approvedPlan().plan().recovery();
    }

    /** Returns the charter of this era. */
    Charter charter() {
        return config.era().charter();
    }

    /** Returns the charter of the adopted plan, or else of this era. */
    Charter latestCharter() {
        Plan.Approved next = nextPlan();
        return next == null ? charter() : next.plan().charter();
    }

    /**
     * Returns how often each organization's name was expelled, in this cluster and in its predecessors. Counting the
     * stored plans is enough, because only renewals are ever pruned, and a renewal expels no organization.
     */
    Map<String, Integer> expulsionCounts() {
        TreeMap<String, Integer> counts = new TreeMap<>();
        inheritedExpulsions.entries().forEach((name, count) -> counts.put(name.toUtf8(), count.intValue()));
        plansByEra.values().stream()
                .flatMap(adopted -> adopted.approvedPlan().plan().proposal().stream())
                .flatMap(approved -> approved.proposal().actions().stream())
                .forEach(action -> {
                    if (action instanceof Action.Expel expel) {
                        counts.merge(expel.name(), 1, Integer::sum);
                    }
                });
        return counts;
    }

    /** Returns the agreed configuration of this era, which must have a charter. */
    EraConfig eraConfig() {
        AdoptedPlan current = plansByEra.get(era());
        return current == null
                ? config.founders().founding().orElseThrow()
                : EraConfig.of(current.approvedPlan().plan());
    }

    /** Returns the accepted proposal that has not been adopted yet. */
    Optional<Proposal.Approved> waitingProposal() {
        return Optional.ofNullable(waitingPlan)
                .flatMap(waiting -> waiting.approvedPlan().plan().proposal());
    }

    void dropWaitingPlan() {
        waitingPlanChanged |= waitingPlan != null;
        waitingPlan = null;
    }

    /** Checks a plan from the recovery agent of {@code replica} at the agreed time (rule: recovery keys). */
    AdminResult.Verdict validateRenewal(int replica, Plan.Approved approved, long timeMillis) {
        Plan plan = approved.plan();
        AdoptedPlan current = plansByEra.get(era());
        RecoveryPolicy.Agent agent =
                KeyRenewal.signingAgent(recoveryPolicy(), approved).orElse(null);
        if (current == null || agent == null || agent.replica() != replica) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        // Adopting a renewal discards the administrators' plan that is waiting for its learners. A recovery key must
        // not be able to cancel a membership change, so the renewal is rejected while such a plan waits. The plan of a
        // proposal is not discarded, so it does not block the renewal.
        boolean dropsNothing = waitingPlan == null || waitingProposal().isPresent();
        AdminResult.Verdict verdict = dropsNothing ? validatePlan(plan) : AdminResult.Verdict.BOUNDARY_PENDING;
        if (verdict != AdminResult.Verdict.DONE) {
            return verdict;
        }
        if (!KeyRenewal.isRenewalOf(current.approvedPlan().plan(), agent, plan)) {
            return AdminResult.Verdict.NOT_APPROVED;
        }
        long renewedMillis = KeyRenewal.renewedMillis(plan, agent);
        long slackMillis = KeyRenewal.slackMillis(config.parameters());
        if (timeMillis > plan.validUntilMillis() + slackMillis || renewedMillis > timeMillis + slackMillis) {
            return AdminResult.Verdict.TOO_LATE;
        }
        if (Math.min(timeMillis, renewedMillis) < recoveryPolicy().nextRenewalMillis(agent)) {
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        // The new key must be unused. A renewal is meant to lock out an attacker who has stolen an earlier key, and
        // returning to such a key would let the attacker back in.
        return keyOf(approved, replica).filter(this::isKeyReserved).isPresent()
                ? AdminResult.Verdict.KEY_IN_USE
                : AdminResult.Verdict.DONE;
    }

    /** Returns the keys of an era's members. The first era has no plan, so its keys are stored separately. */
    private Map<Integer, PublicKey> memberKeys(long era) {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        AdoptedPlan adopted = plansByEra.get(era);
        if (adopted != null) {
            adopted.replicas().forEach(replica -> keys.put(replica.id(), replica.publicKey()));
        } else {
            for (int replica = 0; replica < initialReplicaKeys.size(); replica++) {
                keys.put(replica, initialReplicaKeys.get(replica));
            }
        }
        return keys;
    }

    private static Optional<PublicKey> keyOf(Plan.Approved approved, int replica) {
        return approved.plan().replicas().stream()
                .filter(member -> member.id() == replica)
                .map(ReplicaInfo::publicKey)
                .findFirst();
    }

    /** Returns the replicas of a plan whose IDs are not members of the current era. */
    List<ReplicaInfo> newReplicas(Plan.Approved approved) {
        return approved.plan().replicas().stream()
                .filter(replica -> !config.era().members().has(replica.id()))
                .toList();
    }

    /** Returns the replicas that are about to join and may copy the state in the meantime. */
    List<ReplicaInfo> learners() {
        WaitingPlan waiting = waitingPlan;
        Plan.Approved following = waiting == null ? nextPlan() : waiting.approvedPlan();
        return following == null ? List.of() : newReplicas(following);
    }

    /**
     * Stores a plan that passed {@link #validatePlan}, and adopts it once all of its new replicas are ready. A plan without
     * new replicas or a proposal only cancels the waiting plan.
     */
    public void setWaitingPlan(long seq, Plan.Approved approved) {
        WaitingPlan before = waitingPlan;
        TreeSet<Integer> ready = new TreeSet<>();
        for (ReplicaInfo replica : newReplicas(approved)) {
            boolean isReady = before != null
                    && before.readyLearners().contains(replica.id())
                    && before.key(replica.id()).equals(Optional.of(replica.publicKey()));
            if (isReady) {
                ready.add(replica.id());
            }
        }
        learnersChangedSeq = seq;
        waitingPlanChanged = true;
        waitingPlan =
                newReplicas(approved).isEmpty() && approved.plan().proposal().isEmpty()
                        ? null
                        : new WaitingPlan(approved, ready);
        adoptWhenLearnersReady(seq);
    }

    /**
     * Records that a learner has the state.
     *
     * <p>The report is rejected if an earlier operation of the same batch set the waiting plan. Its signature was
     * checked at the start of the batch, so it may come from a learner whose ID now belongs to a different key.
     * Accepting it could adopt the plan although the new learner has no state. A learner that is still current repeats
     * its report.
     */
    public AdminResult.Verdict markLearnerReady(long seq, int replica) {
        WaitingPlan waiting = waitingPlan;
        if (seq == learnersChangedSeq) {
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        if (waiting == null) {
            return learners().stream().anyMatch(member -> member.id() == replica)
                    ? AdminResult.Verdict.DONE
                    : AdminResult.Verdict.NOT_POSSIBLE;
        }
        waitingPlanChanged |= waiting.readyLearners().add(replica);
        adoptWhenLearnersReady(seq);
        return AdminResult.Verdict.DONE;
    }

    private void adoptWhenLearnersReady(long seq) {
        readyPlan().filter(ready -> ready.plan().proposal().isEmpty()).ifPresent(ready -> adoptPlan(seq, ready));
    }

    /** Returns the waiting plan if all of its learners are ready. */
    Optional<Plan.Approved> readyPlan() {
        WaitingPlan waiting = waitingPlan;
        if (waiting != null
                && waiting.readyLearners().size()
                        == newReplicas(waiting.approvedPlan()).size()) {
            return Optional.of(waiting.approvedPlan());
        }
        return Optional.empty();
    }

    /** See {@link RegistryView#unreadyLearnerConcerns}. */
    public List<Concern> unreadyLearnerConcerns() {
        WaitingPlan waiting = waitingPlan;
        return waiting == null
                ? List.of()
                : newReplicas(waiting.approvedPlan()).stream()
                        .filter(replica -> !waiting.readyLearners().contains(replica.id()))
                        .map(replica -> new Concern(Concern.Kind.AWAITED, replica.id(), 0))
                        .toList();
    }

    /** See {@link RegistryView#awaitedCheckpoint}. */
    public long awaitedCheckpoint(long lastExecuted, long stable) {
        long base = config.era().base().seq();
        return waitingPlan != null && stable <= base ? config.checkpointFrom(Math.max(lastExecuted, base + 1)) : 0;
    }

    /** Adopts a plan that passed {@link #validatePlan}. */
    void adoptPlan(long seq, Plan.Approved approved) {
        if (approved.plan().proposal().isPresent() || waitingProposal().isEmpty()) {
            dropWaitingPlan();
        }
        if (era() == 0) {
            charter().keys().forEach(key -> founderKeys.put(key.encoded(), 0));
        }
        long boundary = config.checkpointFrom(seq + config.parameters().window());
        plansByEra.put(approved.plan().era(), new AdoptedPlan(seq, boundary, approved));
        changedEras.add(approved.plan().era());
    }

    /** Removes the plan of a past era; see {@link RenewalHistory}. */
    void removePlan(long era) {
        plansByEra.remove(era);
        changedEras.add(era);
    }

    /** Returns whether this key appears in a stored or waiting plan, which reserves it. */
    boolean isKeyReserved(PublicKey key) {
        return wasKeyAdopted(key)
                || (waitingProposal().isPresent()
                        && waitingPlan != null
                        && waitingPlan.approvedPlan().plan().keys().contains(key))
                || learners().stream().anyMatch(replica -> replica.publicKey().equals(key))
                || Optional.ofNullable(waitingPlan).stream()
                        .flatMap(waiting -> waiting.approvedPlan().plan().recovery().agents().stream())
                        .anyMatch(agent -> agent.key().equals(key));
    }

    /** Returns all keys for which {@link #wasKeyAdopted} is true. */
    List<PublicKey> adoptedKeys() {
        List<PublicKey> keys = new ArrayList<>(initialReplicaKeys);
        founderKeys.entries().keySet().forEach(key -> keys.add(new PublicKey(key)));
        keys.addAll(charter().keys());
        plansByEra
                .values()
                .forEach(adopted -> keys.addAll(adopted.approvedPlan().plan().keys()));
        return keys;
    }

    boolean wasKeyAdopted(PublicKey key) {
        return initialReplicaKeys.contains(key)
                || founderKeys.entries().containsKey(key.encoded())
                || charter().keys().contains(key)
                || plansByEra.values().stream()
                        .anyMatch(
                                adopted -> adopted.approvedPlan().plan().keys().contains(key));
    }

    /**
     * Returns whether a client that knows the members of {@code era} may read without ordering. The client assumes that
     * a quorum of those members has seen every earlier write, which is true only if they are still the current members.
     */
    public boolean mayReadFromEra(long era) {
        return era >= sameMembersSinceEra && era <= era();
    }

    private void updateSameMembersEra() {
        sameMembersSinceEra = era();
        while (plansByEra.containsKey(sameMembersSinceEra)
                && memberKeys(sameMembersSinceEra).equals(memberKeys(sameMembersSinceEra - 1))) {
            sameMembersSinceEra--;
        }
    }

    public AdminResult.EraStatus eraStatus() {
        AdoptedPlan adopted = plansByEra.get(era());
        WaitingPlan waiting = waitingPlan;
        long boundary = boundarySeq();
        return new AdminResult.EraStatus(
                era(),
                config.era().id(),
                config.era().base().seq(),
                config.era().base().state(),
                config.era().leader(),
                Optional.ofNullable(adopted).map(AdoptedPlan::approvedPlan),
                boundary == Long.MAX_VALUE ? 0 : boundary,
                Optional.ofNullable(waiting).map(WaitingPlan::approvedPlan),
                waiting == null ? List.of() : List.copyOf(waiting.readyLearners()));
    }

    // Checkpoints

    /** Adds the entries that changed since the last checkpoint to {@code changes}. */
    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        if (changedEras.contains(1L)) {
            Bytes keys = initialReplicaKeys.stream().map(PublicKey::encoded).reduce(Bytes.EMPTY, Bytes::concat);
            changes.put(planKey(0), Optional.of(keys));
        }
        for (long era : changedEras) {
            AdoptedPlan adopted = plansByEra.get(era);
            if (adopted == null) {
                changes.put(planKey(era), Optional.empty());
                continue;
            }
            Bytes plan = adopted.approvedPlan().encode();
            ByteBuffer value = ByteBuffer.allocate(2 * Long.BYTES + plan.size())
                    .putLong(adopted.adoptedSeq())
                    .putLong(adopted.boundarySeq())
                    .put(plan.asReadOnlyBuffer());
            changes.put(planKey(era), Optional.of(Bytes.wrap(value.array())));
        }
        changedEras.clear();
        founderKeys.drainChanges(changes);
        drainWaitingPlan(changes);
    }

    private void drainWaitingPlan(Map<Bytes, Optional<Bytes>> changes) {
        WaitingPlan waiting = waitingPlan;
        if (waitingPlanChanged && waiting != null) {
            Bytes plan = waiting.approvedPlan().encode();
            long mask =
                    waiting.readyLearners().stream().mapToLong(id -> 1L << id).sum();
            ByteBuffer value =
                    ByteBuffer.allocate(Long.BYTES + plan.size()).putLong(mask).put(plan.asReadOnlyBuffer());
            changes.put(SystemEntry.WAITING_PLAN.key(), Optional.of(Bytes.wrap(value.array())));
        } else if (waitingPlanChanged && waitingPlanStored) {
            changes.put(SystemEntry.WAITING_PLAN.key(), Optional.empty());
        }
        waitingPlanStored = waiting != null;
        waitingPlanChanged = false;
    }

    private static WaitingPlan decodeWaitingPlan(Bytes value) {
        long mask = value.asReadOnlyBuffer().getLong();
        TreeSet<Integer> ready = new TreeSet<>();
        for (int id = 0; id < Long.SIZE; id++) {
            if ((mask & 1L << id) != 0) {
                ready.add(id);
            }
        }
        return new WaitingPlan(Plan.Approved.decode(value.slice(Long.BYTES, value.size())), ready);
    }

    private static Bytes planKey(long era) {
        return SystemEntry.PLAN.key(ClientTable.encodeLongs(era));
    }

    /** Replaces all plans with the contents of a checkpoint. Unrelated entries are skipped. */
    void load(List<StateView.Entry> entries) {
        founderKeys.load(entries);
        inheritedExpulsions.load(entries);
        plansByEra.clear();
        changedEras.clear();
        waitingPlan = null;
        waitingPlanChanged = false;
        for (StateView.Entry entry : entries) {
            if (entry.key().equals(planKey(0))) {
                initialReplicaKeys = decodeKeys(entry.value());
            } else if (SystemEntry.WAITING_PLAN.matches(entry.key())) {
                waitingPlan = decodeWaitingPlan(entry.value());
            } else if (SystemEntry.PLAN.matches(entry.key())) {
                AdoptedPlan adopted = decodeAdoptedPlan(entry.value());
                plansByEra.put(adopted.approvedPlan().plan().era(), adopted);
            }
        }
        waitingPlanStored = waitingPlan != null;
        updateSameMembersEra();
    }

    /** Returns the adopted plans in a checkpoint from {@code fromEra} on, which must be at least 1. */
    public static List<Plan.Approved> storedPlans(List<StateView.Entry> entries, long fromEra) {
        return entries.stream()
                .filter(entry ->
                        SystemEntry.PLAN.matches(entry.key()) && entry.key().getLong(1) >= fromEra)
                .map(entry -> decodeAdoptedPlan(entry.value()).approvedPlan())
                .toList();
    }

    private static AdoptedPlan decodeAdoptedPlan(Bytes value) {
        return new AdoptedPlan(
                value.getLong(0),
                value.getLong(Long.BYTES),
                Plan.Approved.decode(value.slice(2 * Long.BYTES, value.size())));
    }

    private static List<PublicKey> decodeKeys(Bytes encoded) {
        List<PublicKey> keys = new ArrayList<>();
        for (int at = 0; at < encoded.size(); at += PublicKey.SIZE) {
            keys.add(new PublicKey(encoded.slice(at, at + PublicKey.SIZE)));
        }
        return keys;
    }
}

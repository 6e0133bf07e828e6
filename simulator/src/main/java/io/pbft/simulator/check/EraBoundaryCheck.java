package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Statement;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Checks era transitions with an independent model, which derives the adopted plan, the era boundary and the next
 * membership from the log. A correct replica must cross at that boundary with a valid proof. It must vote in one era at
 * a time, never above the boundary, and in a new era only after it has that era's initial state. All correct replicas
 * must sign the same state at the boundary, even if some of them diverged before it, and answer no later read in that era.
 * The proofs that they store must end up with the approvals in the log. Not thread-safe.
 */
final class EraBoundaryCheck {
    /** The model of one era. {@code nextPlan} and {@code boundary} are set when a plan is adopted. */
    private static final class EraModel {
        final long baseSeq;
        final ProtocolParameters parameters;
        final List<ReplicaInfo> members;
        final Set<Integer> memberIds;
        Optional<Plan.Approved> nextPlan = Optional.empty();
        long boundarySeq = Long.MAX_VALUE;
        long planAdoptedAtSeq = Long.MAX_VALUE;

        /** A plan that is waiting for its learners, and the learners that have reported ready. */
        Optional<Plan.Approved> pendingPlan = Optional.empty();

        final Set<ReplicaInfo> readyLearners = new HashSet<>();

        /** The state that each correct replica has signed at the boundary. */
        final Map<Integer, Digest> boundaryStates = new TreeMap<>();

        /** The sequence number of the last change to the learners. Readiness reports in the same batch do not count. */
        long learnersChangedAtSeq;

        /** The learners after each sequence number at which they change. */
        final TreeMap<Long, List<ReplicaInfo>> learnersBySeq = new TreeMap<>();

        EraModel(long baseSeq, ProtocolParameters parameters, List<ReplicaInfo> members, Set<Integer> memberIds) {
            this.baseSeq = baseSeq;
            this.parameters = parameters;
            this.members = members;
            this.memberIds = memberIds;
        }

        List<ReplicaInfo> newMembersIn(Plan.Approved approved) {
            return approved.plan().replicas().stream()
                    .filter(member -> !memberIds.contains(member.id()))
                    .toList();
        }

        boolean isCheckpoint(long seq) {
            return (seq - baseSeq) % parameters.checkpointInterval() == 0;
        }
    }

    private final ViolationCollector findings;
    private final Predicate<Signed<?>> isSigned;

    /** Indexed by era number. */
    private final List<EraModel> eras = new ArrayList<>();

    private record ReadId(int replica, long era, int client, long nonce) {}

    /** Whether each read arrived after its replica had executed or signed the boundary. Used only for lookups. */
    private final Map<ReadId, Boolean> readsAfterBoundary = new HashMap<>();

    /** @param isSigned verifies a statement's signature with the keys of the statement's era */
    EraBoundaryCheck(
            ViolationCollector findings, int replicas, ProtocolParameters parameters, Predicate<Signed<?>> isSigned) {
        this.findings = findings;
        this.isSigned = isSigned;
        eras.add(new EraModel(
                0, parameters, List.of(), Set.copyOf(Members.initial(replicas).ids())));
    }

    /** Returns whether a checkpoint follows {@code seq}. An era boundary belongs to the era that it ends. */
    public boolean isCheckpoint(long seq) {
        int era = eras.size() - 1;
        while (eras.get(era).baseSeq >= seq && era > 0) {
            era--;
        }
        return eras.get(era).isCheckpoint(seq);
    }

    /** Records that the plan waits for its learners from {@code seq} on. */
    void onAwaitingLearners(long seq, Plan.Approved plan) {
        EraModel era = eras.get(eras.size() - 1);
        List<ReplicaInfo> learners = era.newMembersIn(plan);
        era.pendingPlan = learners.isEmpty() ? Optional.empty() : Optional.of(plan);
        era.readyLearners.retainAll(learners);
        era.learnersChangedAtSeq = seq;
        era.learnersBySeq.put(seq, learners);
        adoptWhenAllAreReady(seq, era);
    }

    /** Records that {@code replica} reported ready at {@code seq}, and returns whether it is a learner. */
    boolean onLearnerReady(long seq, int replica) {
        EraModel era = eras.get(eras.size() - 1);
        if (eras.stream().anyMatch(each -> each.learnersChangedAtSeq == seq)) {
            return false;
        }
        if (era.pendingPlan.isEmpty()) {
            return learners(eras.size() - (seq > era.baseSeq ? 1 : 2), seq).stream()
                    .anyMatch(member -> member.id() == replica);
        }
        era.newMembersIn(era.pendingPlan.get()).stream()
                .filter(member -> member.id() == replica)
                .forEach(era.readyLearners::add);
        adoptWhenAllAreReady(seq, era);
        return true;
    }

    private void adoptWhenAllAreReady(long seq, EraModel era) {
        era.pendingPlan
                .filter(plan -> era.readyLearners.containsAll(era.newMembersIn(plan)))
                .ifPresent(plan -> onPlanAdopted(seq, plan));
    }

    /** Returns the learners as seen by a replica in {@code era} that has executed up to {@code seq}. */
    List<ReplicaInfo> learners(long era, long seq) {
        Map.Entry<Long, List<ReplicaInfo>> last = model(era).learnersBySeq.floorEntry(seq);
        return last == null ? List.of() : last.getValue();
    }

    /** Returns the plan that created {@code era}, if the state after {@code seq} contains it. */
    Optional<Plan> planThatCreated(long era, long seq) {
        return era < 1 || era >= eras.size() || eras.get((int) era - 1).planAdoptedAtSeq > seq
                ? Optional.empty()
                : eras.get((int) era - 1).nextPlan.map(Plan.Approved::plan);
    }

    /** Records that the plan was adopted at {@code seq}. */
    void onPlanAdopted(long seq, Plan.Approved approved) {
        Plan plan = approved.plan();
        EraModel era = eras.get(eras.size() - 1);
        require(
                plan.era() == eras.size() && era.nextPlan.isEmpty(),
                () -> "a reconfiguration for era " + plan.era() + " was adopted at sequence number " + seq + " in era "
                        + (eras.size() - 1) + (era.nextPlan.isPresent() ? ", which already has one" : ""));
        long staying = era.members.isEmpty()
                ? Long.MAX_VALUE
                : plan.replicas().stream()
                        .filter(member -> hasMemberWithSameKey(era.members, member))
                        .count();
        require(
                staying >= CertificateCheck.quorumSize(plan.replicas().size()),
                () -> "only " + staying + " of the " + plan.replicas().size() + " members of era " + plan.era()
                        + " are retained from the previous era, which is less than a quorum");
        long boundary = seq + era.parameters.window();
        while (!era.isCheckpoint(boundary)) {
            boundary++;
        }
        era.nextPlan = Optional.of(approved);
        era.boundarySeq = boundary;
        era.planAdoptedAtSeq = seq;
        era.pendingPlan = Optional.empty();
        era.learnersBySeq.put(seq, era.newMembersIn(approved));
        eras.add(new EraModel(
                boundary,
                plan.parameters(),
                plan.replicas(),
                Set.copyOf(plan.members().ids())));
    }

    private static boolean hasMemberWithSameKey(List<ReplicaInfo> members, ReplicaInfo member) {
        return members.stream()
                .anyMatch(
                        known -> known.id() == member.id() && known.publicKey().equals(member.publicKey()));
    }

    /** Checks a correct replica's transition from the era of {@code config} to the next era. */
    void onEraTransition(int replica, Config config, Link proof, Optional<Digest> state) {
        long number = config.era().number();
        EraModel era = model(number);
        CheckpointCertificate boundary = proof.border();
        require(
                boundary.seq() == era.boundarySeq
                        && era.nextPlan
                                .map(Plan.Approved::plan)
                                .equals(Optional.of(proof.plan().plan())),
                () -> "replica " + replica + " left era " + number + " at sequence number " + boundary.seq()
                        + ", but the log defines "
                        + (era.nextPlan.isEmpty()
                                ? "no reconfiguration"
                                : "a different reconfiguration, ending at " + era.boundarySeq));
        require(
                state.filter(known -> !known.equals(boundary.state())).isEmpty(),
                () -> "replica " + replica + " left era " + number + " with state " + boundary.state()
                        + ", but correct replicas have " + state.orElseThrow());
        Set<Integer> voters = new TreeSet<>();
        for (Signed<Checkpoint> vote : boundary.proof()) {
            Checkpoint claimed = vote.statement();
            boolean equal = claimed.seq() == boundary.seq()
                    && claimed.state().equals(boundary.state())
                    && claimed.era() == number
                    && claimed.boundary()
                            .filter(named -> named.seq() == boundary.seq()
                                    && named.planDigest()
                                            .equals(proof.plan().plan().digest()))
                            .isPresent();
            if (equal && config.era().members().has(claimed.replica()) && isSigned.test(vote)) {
                voters.add(claimed.replica());
            }
        }
        int needed = CertificateCheck.quorumSize(config.era().members().ids().size());
        require(
                voters.size() >= needed,
                () -> "replica " + replica + " left era " + number + " with CHECKPOINTs from only replicas " + voters);
    }

    /** Returns whether the approvals in {@code proof} differ from those with which the log adopted its plan. */
    boolean hasAlteredApprovals(Link proof) {
        long era = proof.plan().plan().era();
        return era < eras.size() && !eras.get((int) era - 1).nextPlan.equals(Optional.of(proof.plan()));
    }

    /**
     * Checks the proofs of a correct replica at the end of a run. The boundary's certificate does not cover the
     * approvals, but a client cannot follow a proof without them.
     */
    void checkStoredProofs(Config config, long executed) {
        for (Link proof : config.links()) {
            require(
                    executed < proof.border().seq() || !hasAlteredApprovals(proof),
                    () -> "replica " + config.self() + " has executed sequence number " + executed
                            + ", but its transition proof for era "
                            + proof.plan().plan().era() + " still has altered approvals");
        }
    }

    /** Returns whether a correct replica has sent its CHECKPOINT for the boundary of the era of {@code config}. */
    boolean hasSignedBoundary(int replica, Config config) {
        return model(config.era().number()).boundaryStates.containsKey(replica);
    }

    /** Records that a read arrived at a correct replica that has executed up to {@code executed}. */
    void onRead(int replica, Config config, long executed, int client, ReadRequest request) {
        long era = config.era().number();
        readsAfterBoundary.putIfAbsent(
                new ReadId(replica, era, client, request.nonce()),
                executed >= model(era).boundarySeq || hasSignedBoundary(replica, config));
    }

    /**
     * Checks a read that a correct replica answers without ordering it. A quorum reaches the boundary before the next
     * era decides anything. If those replicas stop answering reads, the remaining replicas are too few to return stale
     * data.
     */
    void checkReadReply(int replica, Config config, Effect.RunQuery query) {
        boolean late = readsAfterBoundary.getOrDefault(
                new ReadId(replica, config.era().number(), query.client(), query.nonce()), false);
        require(
                !late,
                () -> "replica " + replica + " served a read of client " + query.client()
                        + " that arrived after the replica reached the end of era "
                        + config.era().number());
    }

    private EraModel model(long era) {
        return eras.get((int) Math.min(era, eras.size() - 1));
    }

    /**
     * Checks a message from a correct replica in the era of {@code config} that has executed up to {@code executed}.
     */
    void onSent(int replica, Config config, long executed, Message message) {
        if (message instanceof ProposedBatch proposed) {
            checkStatement(replica, config, executed, proposed.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            checkStatement(replica, config, executed, signed.statement());
        }
    }

    private void checkStatement(int replica, Config config, long executed, Statement statement) {
        long claimed = statement instanceof Vote vote
                ? Era.of(vote.view())
                : statement instanceof Checkpoint checkpoint ? checkpoint.era() : Era.ANY;
        if (claimed == Era.ANY || statement.signer().index() != replica) {
            return;
        }
        long number = config.era().number();
        require(
                claimed == number,
                () -> ViolationText.of(statement) + " belongs to era " + claimed + ", but the replica is in era "
                        + number);
        require(
                executed >= config.era().base().seq(),
                () -> ViolationText.of(statement) + " belongs to an era that starts after sequence number "
                        + config.era().base().seq() + ", but the replica has executed only up to " + executed);
        long boundary = model(number).boundarySeq;
        require(
                !(statement instanceof Vote vote) || vote.seq() <= boundary,
                () -> ViolationText.of(statement) + " is beyond the end of era " + number + " at sequence number "
                        + boundary);
        if (statement instanceof Checkpoint checkpoint && checkpoint.seq() == boundary) {
            Map<Integer, Digest> states = model(number).boundaryStates;
            states.put(replica, checkpoint.state());
            require(
                    states.values().stream().allMatch(checkpoint.state()::equals),
                    () -> "correct replicas signed different states for the era boundary at sequence number " + boundary
                            + ": " + states);
        }
    }

    private void require(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.BORDERS, otherwise.get());
        }
    }
}

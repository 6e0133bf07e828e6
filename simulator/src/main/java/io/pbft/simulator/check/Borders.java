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
import io.pbft.protocol.message.Proposal;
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
 * a time, never above the boundary, and in a new era only after it has that era's initial state. Not thread-safe.
 */
final class Borders {
    /** The model of one era. {@code next} and {@code border} are set when a plan is adopted. */
    private static final class Known {
        final long base;
        final ProtocolParameters parameters;
        final List<ReplicaInfo> members;
        final Set<Integer> ids;
        Optional<Plan> next = Optional.empty();
        long border = Long.MAX_VALUE;
        long adoptedAt = Long.MAX_VALUE;

        /** A plan that is waiting for its learners, and the learners that have reported ready. */
        Optional<Plan> awaited = Optional.empty();

        final Set<ReplicaInfo> ready = new HashSet<>();

        /** The sequence number of the last change to the learners. Readiness reports in the same batch do not count. */
        long awaitedAt;

        /** The learners after each sequence number at which they change. */
        final TreeMap<Long, List<ReplicaInfo>> learners = new TreeMap<>();

        Known(long base, ProtocolParameters parameters, List<ReplicaInfo> members, Set<Integer> ids) {
            this.base = base;
            this.parameters = parameters;
            this.members = members;
            this.ids = ids;
        }

        List<ReplicaInfo> newIn(Plan plan) {
            return plan.replicas().stream()
                    .filter(one -> !ids.contains(one.id()))
                    .toList();
        }

        boolean isCheckpoint(long seq) {
            return (seq - base) % parameters.checkpointInterval() == 0;
        }
    }

    private final Findings findings;
    private final Predicate<Signed<?>> isSigned;

    /** Indexed by era number. */
    private final List<Known> eras = new ArrayList<>();

    private record Read(int replica, long era, int client, long nonce) {}

    /** Whether each read arrived after its replica had executed the whole era. Used only for lookups. */
    private final Map<Read, Boolean> reads = new HashMap<>();

    /** @param isSigned verifies a statement's signature with the keys of the statement's era */
    Borders(Findings findings, int replicas, ProtocolParameters parameters, Predicate<Signed<?>> isSigned) {
        this.findings = findings;
        this.isSigned = isSigned;
        eras.add(new Known(
                0, parameters, List.of(), Set.copyOf(Members.first(replicas).ids())));
    }

    /** Returns whether a checkpoint follows {@code seq}. An era boundary belongs to the era that it ends. */
    public boolean isCheckpoint(long seq) {
        int era = eras.size() - 1;
        while (eras.get(era).base >= seq && era > 0) {
            era--;
        }
        return eras.get(era).isCheckpoint(seq);
    }

    /** Records that the plan waits for its learners from {@code seq} on. */
    void awaits(long seq, Plan plan) {
        Known era = eras.get(eras.size() - 1);
        List<ReplicaInfo> learners = era.newIn(plan);
        era.awaited = learners.isEmpty() ? Optional.empty() : Optional.of(plan);
        era.ready.retainAll(learners);
        era.awaitedAt = seq;
        era.learners.put(seq, learners);
        adoptWhenAllAreReady(seq, era);
    }

    /** Records that {@code replica} reported ready at {@code seq}, and returns whether it is a learner. */
    boolean ready(long seq, int replica) {
        Known era = eras.get(eras.size() - 1);
        if (eras.stream().anyMatch(each -> each.awaitedAt == seq)) {
            return false;
        }
        if (era.awaited.isEmpty()) {
            return learners(eras.size() - (seq > era.base ? 1 : 2), seq).stream()
                    .anyMatch(one -> one.id() == replica);
        }
        era.newIn(era.awaited.get()).stream().filter(one -> one.id() == replica).forEach(era.ready::add);
        adoptWhenAllAreReady(seq, era);
        return true;
    }

    private void adoptWhenAllAreReady(long seq, Known era) {
        era.awaited.filter(plan -> era.ready.containsAll(era.newIn(plan))).ifPresent(plan -> adopted(seq, plan));
    }

    /** Returns the learners as seen by a replica in {@code era} that has executed up to {@code seq}. */
    List<ReplicaInfo> learners(long era, long seq) {
        Map.Entry<Long, List<ReplicaInfo>> last = eras.get((int) era).learners.floorEntry(seq);
        return last == null ? List.of() : last.getValue();
    }

    /** Returns the plan that created {@code era}, if the state after {@code seq} contains it. */
    Optional<Plan> plan(long era, long seq) {
        return era < 1 || era >= eras.size() || eras.get((int) era - 1).adoptedAt > seq
                ? Optional.empty()
                : eras.get((int) era - 1).next;
    }

    /** Records that the plan was adopted at {@code seq}. */
    void adopted(long seq, Plan plan) {
        Known era = eras.get(eras.size() - 1);
        demand(
                plan.era() == eras.size() && era.next.isEmpty(),
                () -> "a plan for era " + plan.era() + " is adopted at " + seq + " in era " + (eras.size() - 1)
                        + (era.next.isPresent() ? ", which has one" : ""));
        long staying = era.members.isEmpty()
                ? Long.MAX_VALUE
                : plan.replicas().stream()
                        .filter(one -> hasKey(era.members, one))
                        .count();
        demand(
                staying >= quorum(plan.replicas().size()),
                () -> "of " + plan.replicas().size() + " members of era " + plan.era() + " only " + staying + " stay");
        long border = seq + era.parameters.window();
        while (!era.isCheckpoint(border)) {
            border++;
        }
        era.next = Optional.of(plan);
        era.border = border;
        era.adoptedAt = seq;
        era.awaited = Optional.empty();
        era.learners.put(seq, era.newIn(plan));
        eras.add(new Known(
                border,
                plan.parameters(),
                plan.replicas(),
                Set.copyOf(plan.members().ids())));
    }

    private static boolean hasKey(List<ReplicaInfo> members, ReplicaInfo one) {
        return members.stream()
                .anyMatch(known -> known.id() == one.id() && known.publicKey().equals(one.publicKey()));
    }

    /** Checks a correct replica's transition from the era of {@code config} to the next era. */
    void crosses(int replica, Config config, Link link, Optional<Digest> state) {
        long number = config.era().number();
        Known era = eras.get((int) number);
        CheckpointCertificate border = link.border();
        demand(
                border.seq() == era.border
                        && era.next.equals(Optional.of(link.plan().plan())),
                () -> "replica " + replica + " leaves era " + number + " at " + border.seq() + " by "
                        + link.plan().plan() + ", and the order gives " + era.border + " and " + era.next);
        demand(
                state.filter(known -> !known.equals(border.state())).isEmpty(),
                () -> "replica " + replica + " leaves era " + number + " with the state " + border.state()
                        + ", correct replicas have " + state);
        Set<Integer> voters = new TreeSet<>();
        for (Signed<Checkpoint> vote : border.proof()) {
            Checkpoint said = vote.statement();
            boolean equal = said.seq() == border.seq()
                    && said.state().equals(border.state())
                    && said.era() == number
                    && said.border()
                            .filter(named -> named.seq() == border.seq()
                                    && named.plan().equals(link.plan().plan().digest()))
                            .isPresent();
            if (equal && config.era().members().has(said.replica()) && isSigned.test(vote)) {
                voters.add(said.replica());
            }
        }
        int needed = quorum(config.era().members().ids().size());
        demand(
                voters.size() >= needed,
                () -> "replica " + replica + " leaves era " + number + " with " + voters + " alone");
    }

    /** Records that a read arrived at a correct replica that has executed up to {@code executed}. */
    void asked(int replica, Config config, long executed, int client, ReadRequest request) {
        long era = config.era().number();
        reads.putIfAbsent(new Read(replica, era, client, request.nonce()), executed >= border(era));
    }

    /**
     * Checks a read that a correct replica answers without ordering it. A quorum reaches the boundary before the next
     * era decides anything. If those replicas stop answering reads, the remaining replicas are too few to return stale
     * data.
     */
    void answers(int replica, Config config, Effect.Query query) {
        boolean late =
                reads.getOrDefault(new Read(replica, config.era().number(), query.client(), query.nonce()), false);
        demand(
                !late,
                () -> "replica " + replica + " answers a read of client " + query.client()
                        + " that came when it was at the" + " end of era "
                        + config.era().number());
    }

    private long border(long era) {
        return eras.get((int) Math.min(era, eras.size() - 1)).border;
    }

    /**
     * Checks a message from a correct replica in the era of {@code config} that has executed up to {@code executed}.
     */
    void sent(int replica, Config config, long executed, Message message) {
        if (message instanceof Proposal proposal) {
            said(replica, config, executed, proposal.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            said(replica, config, executed, signed.statement());
        }
    }

    private void said(int replica, Config config, long executed, Statement statement) {
        long said = statement instanceof Vote vote
                ? Era.of(vote.view())
                : statement instanceof Checkpoint checkpoint ? checkpoint.era() : Era.ANY;
        if (said == Era.ANY || statement.signer().index() != replica) {
            return;
        }
        long number = config.era().number();
        demand(
                said == number,
                () -> "replica " + replica + " is in era " + number + " and signs " + statement + " of era " + said);
        demand(
                executed >= config.era().base().seq(),
                () -> "replica " + replica + " has executed up to " + executed + " and signs " + statement
                        + " in an era that begins after " + config.era().base().seq());
        long border = border(number);
        demand(
                !(statement instanceof Vote vote) || vote.seq() <= border,
                () -> "replica " + replica + " signs " + statement + ", and era " + number + " ends at " + border);
    }

    /** ceil((n + f + 1) / 2) with f = floor((n - 1) / 3). */
    private static int quorum(int replicas) {
        return (replicas + (replicas - 1) / 3 + 2) / 2;
    }

    private void demand(boolean holds, Supplier<String> otherwise) {
        if (!holds) {
            findings.report(Check.BORDERS, otherwise.get());
        }
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Colludes with all replicas that have this behaviour. Their shared state is in {@link CollusionState}.
 *
 * <p>A colluding primary proposes different batches to two halves of the cluster, and all colluders vote for the batch
 * that each receiver was sent. With f colluders, the first half can commit. In some slots they send their COMMITs to
 * only one replica. In others they delay them until a view change begins, so that one replica commits while its peers
 * vote for the next view.
 *
 * <p>For each sequence number, their VIEW-CHANGEs contain the newest certificate, an older certificate or none. They
 * choose among all certificates that they can assemble together, including certificates withheld for several views.
 */
final class Collusion extends Behaviour {
    private static final int DELAYED_MAX = 256;

    private record DelayedMessage(NodeId to, Message message, long view) {}

    private final CollusionState shared;
    private final List<DelayedMessage> delayedMessages = new ArrayList<>();

    Collusion(CollusionState shared) {
        this.shared = shared;
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext way) {
        if (!to.isReplica()) {
            way.forward(to, message);
            return;
        }
        if (message instanceof Proposal proposal
                && proposal.prePrepare().statement().replica() == way.self()) {
            propose(to, proposal, way);
        } else if (message instanceof Signed<?> signed
                && signed.statement().signer().equals(NodeId.replica(way.self()))) {
            if (signed.statement() instanceof Prepare s) {
                vote(to, signed, s, digest -> new Prepare(s.view(), s.seq(), digest, way.self()), way);
            } else if (signed.statement() instanceof Commit s) {
                vote(to, signed, s, digest -> new Commit(s.view(), s.seq(), digest, way.self()), way);
            } else if (signed.statement() instanceof ViewChange s) {
                sendViewChange(to, signed, s, way);
            } else {
                way.forward(to, message);
            }
        } else {
            way.forward(to, message);
        }
    }

    private void propose(NodeId to, Proposal honest, BehaviourContext way) {
        PrePrepare header = honest.prePrepare().statement();
        long about = Mix.mix(header.view(), header.seq());
        Batch other = PrimaryBehaviours.alterBatch(honest.batch(), shared.randomBits(about));
        shared.observe(NodeId.replica(way.self()), honest);
        if ((shared.randomBits(~about) & 1) == 0) {
            shared.addPlan(header.view(), header.seq(), header.digest(), other.digest());
        }
        if (shared.plan(header.view(), header.seq()).isPresent()
                && shared.isSecondHalf(header.view(), header.seq(), to)
                && way.shouldMisbehave(1, to, about)) {
            Proposal lie = PrimaryBehaviours.propose(header.view(), header.seq(), other, way);
            shared.observe(NodeId.replica(way.self()), lie);
            way.sendForged(to, lie);
        } else {
            way.forward(to, honest);
        }
    }

    /** Creates a vote for a digest. */
    private interface VoteFactory {
        Vote of(Digest digest);
    }

    private void vote(NodeId to, Signed<?> honest, Vote vote, VoteFactory ballot, BehaviourContext way) {
        shared.observe(NodeId.replica(way.self()), honest);
        Optional<CollusionState.EquivocationPlan> plan = shared.plan(vote.view(), vote.seq());
        if (plan.isEmpty()) {
            way.forward(to, honest);
            return;
        }
        long about = Mix.mix(vote.view(), vote.seq());
        Digest told = shared.isSecondHalf(vote.view(), vote.seq(), to)
                ? plan.get().second()
                : plan.get().first();
        Message said = honest;
        if (!told.equals(vote.digest()) && way.shouldMisbehave(1, to, about)) {
            Signed<?> lie = way.sign(ballot.of(told));
            shared.observe(NodeId.replica(way.self()), lie);
            said = lie;
        }
        boolean commit = vote instanceof Commit;
        switch (commit ? plan.get().timing() : CollusionState.CommitTiming.IMMEDIATE) {
            case IMMEDIATE -> sendOrForge(to, honest, said, way);
            case TO_ONE -> {
                boolean chosen = Long.remainderUnsigned(shared.randomBits(about ^ 1), way.replicas()) == to.index();
                if (chosen || !way.shouldMisbehave(1, to, ~about)) {
                    sendOrForge(to, honest, said, way);
                } else {
                    way.withhold(to, honest);
                }
            }
            case AT_VIEW_CHANGE -> {
                if (shared.isViewChangeRequested(vote.view())
                        || delayedMessages.size() == DELAYED_MAX
                        || !way.shouldMisbehave(1, to, ~about)) {
                    sendOrForge(to, honest, said, way);
                } else {
                    way.withhold(to, honest);
                    delayedMessages.add(new DelayedMessage(to, said, vote.view()));
                }
            }
        }
    }

    private static void sendOrForge(NodeId to, Message honest, Message said, BehaviourContext way) {
        if (said == honest) {
            way.forward(to, honest);
        } else {
            way.sendForged(to, said);
        }
    }

    private void sendViewChange(NodeId to, Signed<?> message, ViewChange honest, BehaviourContext way) {
        List<PreparedCertificate> shown = new ArrayList<>();
        for (long seq : shared.seqsAbove(honest.stable().seq())) {
            List<PreparedCertificate> known = shared.certificates(seq, honest.view());
            long chance = shared.randomBits(Mix.mix(honest.view(), seq, ~way.self()));
            if (!known.isEmpty() && (chance & 3) != 0) {
                // The list is sorted by view, and a correct replica would send the last certificate.
                shown.add(known.get((chance & 3) == 1 ? 0 : known.size() - 1));
            }
        }
        if (shown.equals(honest.prepared()) || !way.shouldMisbehave(1, to, honest.view())) {
            way.forward(to, message);
        } else {
            way.sendForged(to, way.sign(new ViewChange(honest.view(), honest.stable(), shown, way.self())));
        }
    }

    @Override
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
        shared.observe(from, message);
        return true;
    }

    @Override
    void tick(BehaviourContext way) {
        for (DelayedMessage late : List.copyOf(delayedMessages)) {
            if (shared.isViewChangeRequested(late.view)) {
                delayedMessages.remove(late);
                way.sendForged(late.to, late.message);
            }
        }
    }
}

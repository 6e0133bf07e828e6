package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.simulator.world.SplitMix64;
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
    private static final int DELAYED_MESSAGES_MAX = 256;

    private record DelayedMessage(NodeId to, Message message, long view) {}

    private final CollusionState collusionState;
    private final List<DelayedMessage> delayedMessages = new ArrayList<>();

    Collusion(CollusionState collusionState) {
        this.collusionState = collusionState;
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        if (!to.isReplica()) {
            context.forward(to, message);
            return;
        }
        if (message instanceof ProposedBatch proposed
                && proposed.prePrepare().statement().replica() == context.self()) {
            propose(to, proposed, context);
        } else if (message instanceof Signed<?> signed
                && signed.statement().signer().equals(NodeId.replica(context.self()))) {
            if (signed.statement() instanceof Prepare s) {
                vote(to, signed, s, digest -> new Prepare(s.view(), s.seq(), digest, context.self()), context);
            } else if (signed.statement() instanceof Commit s) {
                vote(to, signed, s, digest -> new Commit(s.view(), s.seq(), digest, context.self()), context);
            } else if (signed.statement() instanceof ViewChange s) {
                sendViewChange(to, signed, s, context);
            } else {
                context.forward(to, message);
            }
        } else {
            context.forward(to, message);
        }
    }

    private void propose(NodeId to, ProposedBatch honest, BehaviourContext context) {
        PrePrepare header = honest.prePrepare().statement();
        long about = SplitMix64.mix(header.view(), header.seq());
        Batch other = PrimaryBehaviours.alterBatch(honest.batch(), collusionState.randomBits(about));
        collusionState.observe(NodeId.replica(context.self()), honest);
        if ((collusionState.randomBits(~about) & 1) == 0) {
            collusionState.addEquivocationPlan(header.view(), header.seq(), header.digest(), other.digest());
        }
        if (collusionState.equivocationPlan(header.view(), header.seq()).isPresent()
                && collusionState.getsSecondBatch(header.view(), header.seq(), to)
                && context.shouldMisbehave(1, to, about)) {
            ProposedBatch forged = PrimaryBehaviours.signedPrePrepare(header.view(), header.seq(), other, context);
            collusionState.observe(NodeId.replica(context.self()), forged);
            context.sendForged(to, forged);
        } else {
            context.forward(to, honest);
        }
    }

    /** Creates a vote for a digest. */
    private interface VoteFactory {
        Vote of(Digest digest);
    }

    private void vote(NodeId to, Signed<?> honest, Vote vote, VoteFactory ballot, BehaviourContext context) {
        collusionState.observe(NodeId.replica(context.self()), honest);
        Optional<CollusionState.EquivocationPlan> plan = collusionState.equivocationPlan(vote.view(), vote.seq());
        if (plan.isEmpty()) {
            context.forward(to, honest);
            return;
        }
        long about = SplitMix64.mix(vote.view(), vote.seq());
        Digest votedDigest = collusionState.getsSecondBatch(vote.view(), vote.seq(), to)
                ? plan.get().secondDigest()
                : plan.get().firstDigest();
        Message outgoing = honest;
        if (!votedDigest.equals(vote.digest()) && context.shouldMisbehave(1, to, about)) {
            Signed<?> forged = context.sign(ballot.of(votedDigest));
            collusionState.observe(NodeId.replica(context.self()), forged);
            outgoing = forged;
        }
        boolean commit = vote instanceof Commit;
        switch (commit ? plan.get().commitTiming() : CollusionState.CommitTiming.IMMEDIATE) {
            case IMMEDIATE -> sendOrForge(to, honest, outgoing, context);
            case TO_ONE -> {
                boolean chosen = Long.remainderUnsigned(collusionState.randomBits(about ^ 1), context.replicaCount())
                        == to.index();
                if (chosen || !context.shouldMisbehave(1, to, ~about)) {
                    sendOrForge(to, honest, outgoing, context);
                } else {
                    context.withhold(to, honest);
                }
            }
            case AT_VIEW_CHANGE -> {
                if (collusionState.isViewChangeRequested(vote.view())
                        || delayedMessages.size() == DELAYED_MESSAGES_MAX
                        || !context.shouldMisbehave(1, to, ~about)) {
                    sendOrForge(to, honest, outgoing, context);
                } else {
                    context.withhold(to, honest);
                    delayedMessages.add(new DelayedMessage(to, outgoing, vote.view()));
                }
            }
        }
    }

    private static void sendOrForge(NodeId to, Message honest, Message outgoing, BehaviourContext context) {
        if (outgoing == honest) {
            context.forward(to, honest);
        } else {
            context.sendForged(to, outgoing);
        }
    }

    private void sendViewChange(NodeId to, Signed<?> message, ViewChange honest, BehaviourContext context) {
        List<PreparedCertificate> certificates = new ArrayList<>();
        for (long seq : collusionState.seqsAbove(honest.stable().seq())) {
            List<PreparedCertificate> known = collusionState.assembleCertificates(seq, honest.view());
            long chance = collusionState.randomBits(SplitMix64.mix(honest.view(), seq, ~context.self()));
            if (!known.isEmpty() && (chance & 3) != 0) {
                // The list is sorted by view, and a correct replica would send the last certificate.
                certificates.add(known.get((chance & 3) == 1 ? 0 : known.size() - 1));
            }
        }
        if (certificates.equals(honest.prepared()) || !context.shouldMisbehave(1, to, honest.view())) {
            context.forward(to, message);
        } else {
            context.sendForged(
                    to, context.sign(new ViewChange(honest.view(), honest.stable(), certificates, context.self())));
        }
    }

    @Override
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
        collusionState.observe(from, message);
        return true;
    }

    @Override
    void tick(BehaviourContext context) {
        for (DelayedMessage late : List.copyOf(delayedMessages)) {
            if (collusionState.isViewChangeRequested(late.view)) {
                delayedMessages.remove(late);
                context.sendForged(late.to, late.message);
            }
        }
    }
}

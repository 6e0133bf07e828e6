package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Byzantine behaviours that affect a primary's PRE-PREPAREs. */
final class PrimaryBehaviours {
    private PrimaryBehaviours() {}

    static Optional<ProposedBatch> ownPrePrepare(Message message, BehaviourContext context) {
        return message instanceof ProposedBatch proposed
                        && proposed.prePrepare().statement().replica() == context.self()
                ? Optional.of(proposed)
                : Optional.empty();
    }

    /** Returns a different batch with the same requests, or a subset of them. */
    static Batch alterBatch(Batch batch, long chance) {
        List<Signed<Request>> requests = new ArrayList<>(batch.requests());
        if (requests.size() > 1 && (chance & 1) == 0) {
            Collections.reverse(requests);
            return batch.withTimeAndRequests(batch.timeMillis(), requests);
        } else if (requests.size() > 1) {
            requests.remove(requests.size() - 1);
            return batch.withTimeAndRequests(batch.timeMillis(), requests);
        }
        return batch.withTimeAndRequests(batch.timeMillis() + 1, requests);
    }

    static ProposedBatch signedPrePrepare(long view, long seq, Batch batch, BehaviourContext context) {
        return new ProposedBatch(context.sign(new PrePrepare(view, seq, batch.digest(), context.self())), batch);
    }

    /** Proposes nothing. */
    static final class WithholdPrePrepares extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (ownPrePrepare(message, context).isPresent() && context.shouldMisbehave(1, to, messageHash(message))) {
                context.withhold(to, message);
            } else {
                context.forward(to, message);
            }
        }
    }

    /**
     * Proposes different batches to different replicas for the same sequence number, and sends COMMITs for both. The
     * split is random per sequence number and consistent across its messages.
     */
    static final class Equivocate extends Behaviour {
        /** The digest sent to the second group, by view and sequence number. */
        private final Map<List<Long>, Digest> alternateDigests = new TreeMap<>((left, right) -> {
            int byView = Long.compare(left.get(0), right.get(0));
            return byView != 0 ? byView : Long.compare(left.get(1), right.get(1));
        });

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent()) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                long about = SplitMix64.mix(header.view(), header.seq());
                if (context.shouldMisbehave(0.5, to, about)) {
                    Batch other = alterBatch(ownPrePrepare.get().batch(), context.randomBits(about, 0));
                    alternateDigests.put(List.of(header.view(), header.seq()), other.digest());
                    context.sendForged(to, signedPrePrepare(header.view(), header.seq(), other, context));
                    return;
                }
            } else if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.replica() == context.self()) {
                Digest other = alternateDigests.get(List.of(commit.view(), commit.seq()));
                if (other != null && context.shouldMisbehave(0.5, to, SplitMix64.mix(commit.view(), commit.seq()))) {
                    context.sendForged(
                            to, context.sign(new Commit(commit.view(), commit.seq(), other, context.self())));
                    return;
                }
            }
            context.forward(to, message);
        }
    }

    /** Signs a digest that does not match the batch. */
    static final class WrongDigest extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent() && context.shouldMisbehave(0.7, to, messageHash(message))) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                Digest wrongDigest = Digest.of(header.digest().toBytes());
                context.sendForged(
                        to,
                        new ProposedBatch(
                                context.sign(new PrePrepare(header.view(), header.seq(), wrongDigest, context.self())),
                                ownPrePrepare.get().batch()));
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Delays PRE-PREPAREs, possibly by just too little to be suspected. */
    static final class Delay extends Behaviour {
        private final long delayMicros;

        Delay(long delayMicros) {
            this.delayMicros = delayMicros;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            boolean leads = message instanceof ProposedBatch || message.type() == MessageType.NEW_VIEW;
            if (leads && context.shouldMisbehave(1, to, messageHash(message))) {
                context.delay(to, message, delayMicros);
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Ignores the requests of one client. */
    static final class Censor extends Behaviour {
        private final int client;

        Censor(int client) {
            this.client = client;
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            if ((message instanceof SpreadRequest spread ? spread.request() : message) instanceof Signed<?> signed
                    && signed.statement() instanceof Request request
                    && request.client() == client
                    && context.shouldMisbehave(
                            1, NodeId.client(client), SplitMix64.mix(request.firstNumber(), context.nowMicros()))) {
                context.withhold(NodeId.client(client), message);
                return false;
            }
            return true;
        }
    }

    /** Reverses the requests in a batch, and lets later PRE-PREPAREs overtake earlier ones. */
    static final class Reorder extends Behaviour {
        private static final long DELAY_MICROS = 40_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isEmpty()) {
                context.forward(to, message);
                return;
            }
            PrePrepare header = ownPrePrepare.get().prePrepare().statement();
            if (header.seq() % 2 == 1 && context.shouldMisbehave(1, to, messageHash(message))) {
                context.delay(to, message, DELAY_MICROS);
            } else if (ownPrePrepare.get().batch().requests().size() > 1
                    && context.shouldMisbehave(1, to, messageHash(message))) {
                List<Signed<Request>> requests =
                        new ArrayList<>(ownPrePrepare.get().batch().requests());
                Collections.reverse(requests);
                context.sendForged(
                        to,
                        signedPrePrepare(
                                header.view(),
                                header.seq(),
                                ownPrePrepare
                                        .get()
                                        .batch()
                                        .withTimeAndRequests(
                                                ownPrePrepare.get().batch().timeMillis(), requests),
                                context));
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Sends some replicas the PRE-PREPARE without its batch, and ignores their requests for the batch. */
    static final class WithholdBodies extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent() && context.shouldMisbehave(0.6, to, messageHash(message))) {
                context.sendForged(to, ownPrePrepare.get().prePrepare());
            } else if (message instanceof BatchBody && context.shouldMisbehave(1, to, messageHash(message))) {
                context.withhold(to, message);
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Skips a few sequence numbers, jumps far beyond the window, or reuses earlier sequence numbers. */
    static final class SequenceJump extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent()) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                long about = SplitMix64.mix(header.view(), header.seq());
                if (context.shouldMisbehave(0.5, NodeId.replica(0), about)) {
                    long chance = context.randomBits(about, 1);
                    long few = 1 + (chance >>> 4 & 7);
                    long jump = switch ((int) (chance & 3)) {
                        case 0 -> 1_000_000;
                        case 1 -> -Math.min(few, header.seq() - 1);
                        default -> few;
                    };
                    context.sendForged(
                            to,
                            signedPrePrepare(
                                    header.view(),
                                    header.seq() + jump,
                                    ownPrePrepare.get().batch(),
                                    context));
                    return;
                }
            }
            context.forward(to, message);
        }
    }

    /**
     * Proposes each batch a second time beyond the era boundary, after its own CHECKPOINT has announced the boundary.
     */
    static final class ProposeBeyondBoundary extends Behaviour {
        private static final int SEQ_OFFSET = 4;

        private Optional<Checkpoint.Boundary> boundary = Optional.empty();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            context.forward(to, message);
            if (message instanceof Signed<?> signed && signed.statement() instanceof Checkpoint checkpoint) {
                boundary = checkpoint.boundary();
            }
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent()
                    && boundary.isPresent()
                    && context.shouldMisbehave(0.8, to, messageHash(message))) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                long seq = boundary.get().seq() + 1 + header.seq() % SEQ_OFFSET;
                context.sendForged(
                        to,
                        signedPrePrepare(header.view(), seq, ownPrePrepare.get().batch(), context));
            }
        }
    }

    /** Proposes timestamps that go backward or lie far in the future. */
    static final class BadTimestamp extends Behaviour {
        private static final long LARGE_SKEW_MILLIS = 3_600_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent()) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                long about = SplitMix64.mix(header.view(), header.seq());
                if (context.shouldMisbehave(0.7, NodeId.replica(0), about)) {
                    Batch batch = ownPrePrepare.get().batch();
                    long chance = context.randomBits(about, 1);
                    long step = (chance & 2) == 0 ? LARGE_SKEW_MILLIS : chance >>> 8 & 127;
                    boolean back = (chance & 1) == 0 || step < LARGE_SKEW_MILLIS;
                    long time = Math.max(1, batch.timeMillis() + (back ? -step : step));
                    context.sendForged(
                            to,
                            signedPrePrepare(
                                    header.view(),
                                    header.seq(),
                                    batch.withTimeAndRequests(time, batch.requests()),
                                    context));
                    return;
                }
            }
            context.forward(to, message);
        }
    }

    /** Proposes in a past or future view in which it is also primary. */
    static final class ProposeInWrongView extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isPresent() && context.shouldMisbehave(0.6, to, messageHash(message))) {
                PrePrepare header = ownPrePrepare.get().prePrepare().statement();
                long back = header.view() - context.replicaCount();
                long view = back >= 0 && (context.randomBits(header.seq(), 1) & 1) == 0
                        ? back
                        : header.view() + context.replicaCount();
                context.sendForged(
                        to,
                        signedPrePrepare(view, header.seq(), ownPrePrepare.get().batch(), context));
            } else {
                context.forward(to, message);
            }
        }
    }

    /**
     * Proposes only requests that were already executed. The log grows and checkpoints become stable, but no client
     * gets a reply. It repeats the first batch that it sees, and uses the next sequence number as soon as a peer
     * commits the previous one.
     */
    static final class ReproposeOldRequests extends Behaviour {
        private Optional<Batch> oldBatch = Optional.empty();
        private long view = -1;
        private long nextSeq;
        private boolean previousSeqCommitted;

        /** The latest PRE-PREPARE timestamp, and the local time at which it was seen. */
        private long latestPrePrepareMillis;

        private long seenAtMicros;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<ProposedBatch> ownPrePrepare = ownPrePrepare(message, context);
            if (ownPrePrepare.isEmpty()) {
                context.forward(to, message);
                return;
            }
            PrePrepare header = ownPrePrepare.get().prePrepare().statement();
            boolean first = oldBatch.isEmpty()
                    || oldBatch.get().equals(ownPrePrepare.get().batch());
            trackTimestamp(ownPrePrepare.get().batch(), context);
            if (header.view() > view) {
                view = header.view();
                nextSeq = header.seq();
                previousSeqCommitted = true;
            }
            // The first batch must be executed once before it can be replayed.
            if (first) {
                nextSeq = Math.max(nextSeq, header.seq() + 1);
                context.forward(to, message);
            } else if (context.shouldMisbehave(1, to, messageHash(message))) {
                context.withhold(to, message);
            } else {
                context.forward(to, message);
            }
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            if (message instanceof ProposedBatch proposed) {
                trackTimestamp(proposed.batch(), context);
            } else if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.view() == view
                    && commit.seq() >= nextSeq - 1) {
                nextSeq = Math.max(nextSeq, commit.seq() + 1);
                previousSeqCommitted = true;
            }
            return true;
        }

        private void trackTimestamp(Batch batch, BehaviourContext context) {
            if (batch.timeMillis() > latestPrePrepareMillis) {
                latestPrePrepareMillis = batch.timeMillis();
                seenAtMicros = context.nowMicros();
            }
            if (oldBatch.isEmpty() && !batch.requests().isEmpty()) {
                oldBatch = Optional.of(batch);
            }
        }

        @Override
        void tick(BehaviourContext context) {
            boolean leads = view >= 0 && context.highestSentView() == view;
            if (!leads || !previousSeqCommitted || oldBatch.isEmpty()) {
                return;
            }
            previousSeqCommitted = false;
            long now = latestPrePrepareMillis + (context.nowMicros() - seenAtMicros) / 1_000;
            ProposedBatch forged = signedPrePrepare(
                    view,
                    nextSeq,
                    oldBatch.get().withTimeAndRequests(now, oldBatch.get().requests()),
                    context);
            for (int i = 0; i < context.replicaCount(); i++) {
                NodeId to = NodeId.replica(i);
                if (i != context.self() && context.shouldMisbehave(1, to, SplitMix64.mix(view, nextSeq))) {
                    context.sendForged(to, forged);
                }
            }
        }
    }

    static long messageHash(Message message) {
        return io.pbft.simulator.world.MessageHash.decisionKey(message);
    }
}

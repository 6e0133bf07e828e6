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
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.BroadcastRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Byzantine behaviours that affect a primary's proposals. */
final class PrimaryBehaviours {
    private PrimaryBehaviours() {}

    static Optional<Proposal> ownProposal(Message message, BehaviourContext way) {
        return message instanceof Proposal proposal
                        && proposal.prePrepare().statement().replica() == way.self()
                ? Optional.of(proposal)
                : Optional.empty();
    }

    /** Returns a different batch with the same requests, or a subset of them. */
    static Batch alterBatch(Batch batch, long chance) {
        List<Signed<Request>> requests = new ArrayList<>(batch.requests());
        if (requests.size() > 1 && (chance & 1) == 0) {
            Collections.reverse(requests);
            return batch.with(batch.timeMillis(), requests);
        } else if (requests.size() > 1) {
            requests.remove(requests.size() - 1);
            return batch.with(batch.timeMillis(), requests);
        }
        return batch.with(batch.timeMillis() + 1, requests);
    }

    static Proposal propose(long view, long seq, Batch batch, BehaviourContext way) {
        return new Proposal(way.sign(new PrePrepare(view, seq, batch.digest(), way.self())), batch);
    }

    /** Proposes nothing. */
    static final class Silent extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (ownProposal(message, way).isPresent() && way.shouldMisbehave(1, to, keyOf(message))) {
                way.withhold(to, message);
            } else {
                way.forward(to, message);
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
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent()) {
                PrePrepare header = own.get().prePrepare().statement();
                long about = Mix.mix(header.view(), header.seq());
                if (way.shouldMisbehave(0.5, to, about)) {
                    Batch other = alterBatch(own.get().batch(), way.randomBits(about, 0));
                    alternateDigests.put(List.of(header.view(), header.seq()), other.digest());
                    way.sendForged(to, propose(header.view(), header.seq(), other, way));
                    return;
                }
            } else if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.replica() == way.self()) {
                Digest other = alternateDigests.get(List.of(commit.view(), commit.seq()));
                if (other != null && way.shouldMisbehave(0.5, to, Mix.mix(commit.view(), commit.seq()))) {
                    way.sendForged(to, way.sign(new Commit(commit.view(), commit.seq(), other, way.self())));
                    return;
                }
            }
            way.forward(to, message);
        }
    }

    /** Signs a digest that does not match the batch. */
    static final class WrongDigest extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent() && way.shouldMisbehave(0.7, to, keyOf(message))) {
                PrePrepare header = own.get().prePrepare().statement();
                Digest wrong = Digest.of(header.digest().toBytes());
                way.sendForged(
                        to,
                        new Proposal(
                                way.sign(new PrePrepare(header.view(), header.seq(), wrong, way.self())),
                                own.get().batch()));
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Delays proposals, possibly by just too little to be suspected. */
    static final class Delay extends Behaviour {
        private final long delayMicros;

        Delay(long delayMicros) {
            this.delayMicros = delayMicros;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            boolean leads = message instanceof Proposal || message.type() == MessageType.NEW_VIEW;
            if (leads && way.shouldMisbehave(1, to, keyOf(message))) {
                way.delay(to, message, delayMicros);
            } else {
                way.forward(to, message);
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
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            if ((message instanceof BroadcastRequest spread ? spread.request() : message) instanceof Signed<?> signed
                    && signed.statement() instanceof Request request
                    && request.client() == client
                    && way.shouldMisbehave(1, NodeId.client(client), Mix.mix(request.firstNumber(), way.nowMicros()))) {
                way.withhold(NodeId.client(client), message);
                return false;
            }
            return true;
        }
    }

    /** Reverses the requests in a batch, and lets later proposals overtake earlier ones. */
    static final class Reorder extends Behaviour {
        private static final long LATE_MICROS = 40_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isEmpty()) {
                way.forward(to, message);
                return;
            }
            PrePrepare header = own.get().prePrepare().statement();
            if (header.seq() % 2 == 1 && way.shouldMisbehave(1, to, keyOf(message))) {
                way.delay(to, message, LATE_MICROS);
            } else if (own.get().batch().requests().size() > 1 && way.shouldMisbehave(1, to, keyOf(message))) {
                List<Signed<Request>> requests =
                        new ArrayList<>(own.get().batch().requests());
                Collections.reverse(requests);
                way.sendForged(
                        to,
                        propose(
                                header.view(),
                                header.seq(),
                                own.get().batch().with(own.get().batch().timeMillis(), requests),
                                way));
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Sends some replicas the PRE-PREPARE without its batch, and ignores their requests for the batch. */
    static final class WithholdBodies extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent() && way.shouldMisbehave(0.6, to, keyOf(message))) {
                way.sendForged(to, own.get().prePrepare());
            } else if (message instanceof BatchBody && way.shouldMisbehave(1, to, keyOf(message))) {
                way.withhold(to, message);
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Skips a few sequence numbers, jumps far beyond the window, or reuses earlier sequence numbers. */
    static final class SequenceJump extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent()) {
                PrePrepare header = own.get().prePrepare().statement();
                long about = Mix.mix(header.view(), header.seq());
                if (way.shouldMisbehave(0.5, NodeId.replica(0), about)) {
                    long chance = way.randomBits(about, 1);
                    long few = 1 + (chance >>> 4 & 7);
                    long jump = switch ((int) (chance & 3)) {
                        case 0 -> 1_000_000;
                        case 1 -> -Math.min(few, header.seq() - 1);
                        default -> few;
                    };
                    way.sendForged(
                            to,
                            propose(
                                    header.view(),
                                    header.seq() + jump,
                                    own.get().batch(),
                                    way));
                    return;
                }
            }
            way.forward(to, message);
        }
    }

    /**
     * Proposes each batch a second time beyond the era boundary, after its own CHECKPOINT has announced the boundary.
     */
    static final class BeyondBoundary extends Behaviour {
        private static final int SEQ_OFFSET = 4;

        private Optional<Checkpoint.Boundary> boundary = Optional.empty();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            way.forward(to, message);
            if (message instanceof Signed<?> signed && signed.statement() instanceof Checkpoint checkpoint) {
                boundary = checkpoint.boundary();
            }
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent() && boundary.isPresent() && way.shouldMisbehave(0.8, to, keyOf(message))) {
                PrePrepare header = own.get().prePrepare().statement();
                long seq = boundary.get().seq() + 1 + header.seq() % SEQ_OFFSET;
                way.sendForged(to, propose(header.view(), seq, own.get().batch(), way));
            }
        }
    }

    /** Proposes timestamps that go backward or lie far in the future. */
    static final class BadTime extends Behaviour {
        private static final long FAR_MILLIS = 3_600_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent()) {
                PrePrepare header = own.get().prePrepare().statement();
                long about = Mix.mix(header.view(), header.seq());
                if (way.shouldMisbehave(0.7, NodeId.replica(0), about)) {
                    Batch batch = own.get().batch();
                    long chance = way.randomBits(about, 1);
                    long step = (chance & 2) == 0 ? FAR_MILLIS : chance >>> 8 & 127;
                    boolean back = (chance & 1) == 0 || step < FAR_MILLIS;
                    long time = Math.max(1, batch.timeMillis() + (back ? -step : step));
                    way.sendForged(to, propose(header.view(), header.seq(), batch.with(time, batch.requests()), way));
                    return;
                }
            }
            way.forward(to, message);
        }
    }

    /** Proposes in a past or future view in which it is also primary. */
    static final class StaleView extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isPresent() && way.shouldMisbehave(0.6, to, keyOf(message))) {
                PrePrepare header = own.get().prePrepare().statement();
                long back = header.view() - way.replicas();
                long view =
                        back >= 0 && (way.randomBits(header.seq(), 1) & 1) == 0 ? back : header.view() + way.replicas();
                way.sendForged(to, propose(view, header.seq(), own.get().batch(), way));
            } else {
                way.forward(to, message);
            }
        }
    }

    /**
     * Proposes only requests that were already executed. The log grows and checkpoints become stable, but no client
     * gets a reply. It repeats the first batch that it sees, and uses the next sequence number as soon as a peer
     * commits the previous one.
     */
    static final class OldRequests extends Behaviour {
        private Optional<Batch> oldBatch = Optional.empty();
        private long view = -1;
        private long seq;
        private boolean committed;

        /** The latest proposal timestamp, and the local time at which it was seen. */
        private long timeMillis;

        private long seenAtMicros;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Proposal> own = ownProposal(message, way);
            if (own.isEmpty()) {
                way.forward(to, message);
                return;
            }
            PrePrepare header = own.get().prePrepare().statement();
            boolean first =
                    oldBatch.isEmpty() || oldBatch.get().equals(own.get().batch());
            trackTimestamp(own.get().batch(), way);
            if (header.view() > view) {
                view = header.view();
                seq = header.seq();
                committed = true;
            }
            // The first batch must be executed once before it can be replayed.
            if (first) {
                seq = Math.max(seq, header.seq() + 1);
                way.forward(to, message);
            } else if (way.shouldMisbehave(1, to, keyOf(message))) {
                way.withhold(to, message);
            } else {
                way.forward(to, message);
            }
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            if (message instanceof Proposal proposal) {
                trackTimestamp(proposal.batch(), way);
            } else if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.view() == view
                    && commit.seq() >= seq - 1) {
                seq = Math.max(seq, commit.seq() + 1);
                committed = true;
            }
            return true;
        }

        private void trackTimestamp(Batch batch, BehaviourContext way) {
            if (batch.timeMillis() > timeMillis) {
                timeMillis = batch.timeMillis();
                seenAtMicros = way.nowMicros();
            }
            if (oldBatch.isEmpty() && !batch.requests().isEmpty()) {
                oldBatch = Optional.of(batch);
            }
        }

        @Override
        void tick(BehaviourContext way) {
            boolean leads = view >= 0 && way.view() == view;
            if (!leads || !committed || oldBatch.isEmpty()) {
                return;
            }
            committed = false;
            long now = timeMillis + (way.nowMicros() - seenAtMicros) / 1_000;
            Proposal lie =
                    propose(view, seq, oldBatch.get().with(now, oldBatch.get().requests()), way);
            for (int i = 0; i < way.replicas(); i++) {
                NodeId to = NodeId.replica(i);
                if (i != way.self() && way.shouldMisbehave(1, to, Mix.mix(view, seq))) {
                    way.sendForged(to, lie);
                }
            }
        }
    }

    static long keyOf(Message message) {
        return io.pbft.simulator.world.MessageKey.of(message);
    }
}

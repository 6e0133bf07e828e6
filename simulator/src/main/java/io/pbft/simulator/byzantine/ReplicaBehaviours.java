package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.keyOf;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Byzantine behaviours that any replica can have. They affect votes, replies, checkpoints and network load. */
final class ReplicaBehaviours {
    private ReplicaBehaviours() {}

    /** Sends nothing. */
    static final class Mute extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (way.shouldMisbehave(1, to, keyOf(message))) {
                way.withhold(to, message);
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Crashes the replica when the behaviour is enabled. */
    static final class Crash extends Behaviour {
        @Override
        void tick(BehaviourContext way) {
            way.crash();
        }
    }

    /** Signs incorrect results, or sends results that its signature does not cover. */
    static final class FalseReply extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && way.shouldMisbehave(0.8, to, keyOf(message))) {
                long chance = way.randomBits(keyOf(message), to.index());
                int besides = (chance >> 3 & 7) == 0 ? 1 : 0;
                way.sendForged(
                        to,
                        (chance & 3) == 0
                                ? withUnsignedResults(reply, (chance & 4) == 0)
                                : falsify(reply, besides, way));
            } else {
                way.forward(to, message);
            }
        }

        /** Keeps the correct leaves, but substitutes either different results or an invalid Merkle path. */
        private static Reply withUnsignedResults(Reply reply, boolean results) {
            List<Reply.Item> items = new ArrayList<>();
            for (Reply.Item item : reply.items()) {
                List<Digest> longer = new ArrayList<>(item.path());
                longer.add(Digest.of(Bytes.utf8("lie")));
                items.add(
                        results
                                ? new Reply.Item(item.leaf(), Optional.of(Bytes.utf8("lie")), item.index(), item.path())
                                : new Reply.Item(item.leaf(), item.result(), item.index(), longer));
            }
            return new Reply(reply.root(), items);
        }

        static Reply falsify(Reply reply, BehaviourContext way) {
            return falsify(reply, 0, way);
        }

        /** Signs incorrect results. A nonzero {@code besides} is added to the client ID in each leaf. */
        private static Reply falsify(Reply reply, int besides, BehaviourContext way) {
            Bytes result = Bytes.utf8("lie");
            List<ReplyLeaf> leaves = new ArrayList<>();
            List<Digest> hashes = new ArrayList<>();
            for (Reply.Item item : reply.items()) {
                ReplyLeaf leaf = item.leaf();
                ReplyLeaf lie = new ReplyLeaf(
                        leaf.client() + besides,
                        leaf.epoch(),
                        leaf.number(),
                        leaf.seq(),
                        leaf.timeMillis(),
                        leaf.operation(),
                        Outcome.EXECUTED,
                        Digest.of(result));
                leaves.add(lie);
                hashes.add(MerkleTree.leafHash(Codec.leafBytes(lie)));
            }
            MerkleTree tree = MerkleTree.of(hashes);
            List<Reply.Item> items = new ArrayList<>();
            for (int i = 0; i < leaves.size(); i++) {
                items.add(new Reply.Item(leaves.get(i), Optional.of(result), i, tree.path(i)));
            }
            long view = reply.root().statement().view();
            return new Reply(way.sign(new ReplyRoot(view, tree.root(), tree.size(), way.self())), items);
        }
    }

    /**
     * Answers reads with stale data, either the initial state or the previous result of the same operation. A correct
     * replica that lags could return the same data.
     */
    static final class StaleRead extends Behaviour {
        private static final Bytes EMPTY_RESULT = Bytes.utf8("-");
        private static final int RETAINED_MAX = 256;

        private record ReadId(NodeId client, long nonce) {}

        /** The last two distinct results of a read operation. */
        private record RecentReplies(Optional<ReadReply> previous, ReadReply latest) {}

        /** The pending reads, oldest first. */
        private final Map<ReadId, Bytes> pendingReads = new LinkedHashMap<>();

        private final Map<Bytes, RecentReplies> recentReplies = new LinkedHashMap<>();

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            if (message instanceof ReadRequest request) {
                putBounded(pendingReads, new ReadId(from, request.nonce()), request.operation());
            }
            return true;
        }

        private static <K, V> void putBounded(Map<K, V> map, K key, V value) {
            map.put(key, value);
            if (map.size() > RETAINED_MAX) {
                map.remove(map.keySet().iterator().next());
            }
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (!(message instanceof ReadReply reply)) {
                way.forward(to, message);
                return;
            }
            Optional<ReadReply> before = Optional.ofNullable(pendingReads.remove(new ReadId(to, reply.nonce())))
                    .flatMap(operation -> recordReply(operation, reply));
            if (!way.shouldMisbehave(1, to, keyOf(message))) {
                way.forward(to, message);
                return;
            }
            boolean stale = (way.randomBits(keyOf(message), to.index()) & 1) == 0;
            boolean full = reply.result().isPresent();
            ReadReply told = before.filter(
                            old -> stale && (!full || old.result().isPresent()))
                    .orElse(new ReadReply(
                            0, 0, 0, Outcome.EXECUTED, Digest.of(EMPTY_RESULT), Optional.of(EMPTY_RESULT)));
            way.sendForged(
                    to,
                    new ReadReply(
                            reply.nonce(),
                            reply.seq(),
                            reply.timeMillis(),
                            told.outcome(),
                            told.digest(),
                            full ? told.result() : Optional.empty()));
        }

        /** Records {@code reply} and returns the previous distinct result of {@code operation}. */
        private Optional<ReadReply> recordReply(Bytes operation, ReadReply reply) {
            RecentReplies known = recentReplies.get(operation);
            if (known == null) {
                putBounded(recentReplies, operation, new RecentReplies(Optional.empty(), reply));
                return Optional.empty();
            } else if (!known.latest.digest().equals(reply.digest())) {
                putBounded(recentReplies, operation, new RecentReplies(Optional.of(known.latest), reply));
                return Optional.of(known.latest);
            } else if (known.latest.result().isEmpty()) {
                putBounded(recentReplies, operation, new RecentReplies(known.previous, reply));
            }
            return known.previous;
        }
    }

    /**
     * Forges votes, decisions, replies and requests of other nodes. It uses its own signature, or a signature that the
     * victim made for a different statement.
     */
    static final class ForgeSignature extends Behaviour {
        private Optional<Proposal> lastProposal = Optional.empty();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Proposal proposal
                    && proposal.prePrepare().statement().replica() == way.self()
                    && !proposal.batch().requests().isEmpty()
                    && way.shouldMisbehave(0.2, NodeId.replica(0), keyOf(message))) {
                way.sendForged(to, forgeProposal(proposal, way));
                return;
            }
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && way.shouldMisbehave(0.3, to, keyOf(message))) {
                Reply lie = FalseReply.falsify(reply, way);
                for (int other = 0; other < way.replicas(); other++) {
                    ReplyRoot own = lie.root().statement();
                    ReplyRoot root = new ReplyRoot(own.view(), own.root(), own.leaves(), other);
                    way.sendForged(to, new Reply(new Signed<>(root, lie.root().signature()), lie.items()));
                }
                return;
            }
            if (message instanceof Decision decision && way.shouldMisbehave(0.5, to, keyOf(message))) {
                way.sendForged(
                        to,
                        forgeDecision(
                                decision.certificate().view(),
                                decision.certificate().seq(),
                                decision.batch(),
                                way));
                return;
            }
            way.forward(to, message);
            Optional<Proposal> about = lastProposalFor(message);
            if (about.isPresent() && to.isReplica() && way.shouldMisbehave(0.2, to, ~keyOf(message))) {
                PrePrepare header = about.get().prePrepare().statement();
                way.sendForged(
                        to,
                        forgeDecision(header.view(), header.seq(), about.get().batch(), way));
            }
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Vote vote
                    && way.shouldMisbehave(0.5, to, keyOf(message))) {
                int other = (int) Long.remainderUnsigned(way.randomBits(keyOf(message), to.index()), way.replicas());
                Vote forged = vote instanceof Commit
                        ? new Commit(vote.view(), vote.seq(), vote.digest(), other)
                        : new Prepare(vote.view(), vote.seq(), vote.digest(), other);
                way.sendForged(to, new Signed<>(forged, signed.signature()));
            }
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            if (message instanceof Proposal proposal) {
                lastProposal = Optional.of(proposal);
            }
            return true;
        }

        /** Returns the last proposal received if {@code message} is a COMMIT for it. */
        private Optional<Proposal> lastProposalFor(Message message) {
            return lastProposal.filter(proposal -> message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.seq() == proposal.prePrepare().statement().seq());
        }

        /** Forges a decision for an altered batch. Every COMMIT in the quorum carries this replica's signature. */
        private static Decision forgeDecision(long view, long seq, Batch honest, BehaviourContext way) {
            Batch batch = PrimaryBehaviours.alterBatch(honest, way.randomBits(Mix.mix(view, seq), 1));
            Commit own = new Commit(view, seq, batch.digest(), way.self());
            Signed<Commit> signed = way.sign(own);
            List<Signed<Commit>> commits = new ArrayList<>();
            for (int other = 0; commits.size() < new Quorum(way.replicas()).quorum(); other++) {
                commits.add(new Signed<>(new Commit(view, seq, batch.digest(), other), signed.signature()));
            }
            return new Decision(new CommitCertificate(view, seq, batch.digest(), commits), batch);
        }

        /** Replaces the operations of the first request but keeps the client's original signature. */
        private static Proposal forgeProposal(Proposal proposal, BehaviourContext way) {
            Batch batch = proposal.batch();
            List<Signed<Request>> requests = new ArrayList<>(batch.requests());
            Signed<Request> honest = requests.get(0);
            Request request = honest.statement();
            List<Bytes> operations = Collections.nCopies(
                    request.operations().size(), Bytes.utf8("lie " + request.epoch() + " " + request.firstNumber()));
            requests.set(
                    0,
                    new Signed<>(
                            new Request(
                                    request.client(),
                                    request.epoch(),
                                    request.lowestUnacked(),
                                    request.firstNumber(),
                                    request.replier(),
                                    operations),
                            honest.signature()));
            PrePrepare header = proposal.prePrepare().statement();
            return PrimaryBehaviours.propose(
                    header.view(), header.seq(), batch.with(batch.timeMillis(), requests), way);
        }
    }

    /** Signs checkpoints of nonexistent states, either a different state per receiver or the same for all. */
    static final class BadCheckpoint extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Checkpoint checkpoint
                    && checkpoint.replica() == way.self()
                    && way.shouldMisbehave(0.8, to, keyOf(message))) {
                boolean each = (way.randomBits(checkpoint.seq(), 0) & 1) == 0;
                byte[] noise = Bytes.utf8("state " + (each ? to.index() : 0) + " of " + checkpoint.seq())
                        .toByteArray();
                way.sendForged(to, way.sign(new Checkpoint(checkpoint.seq(), Digest.of(noise), way.self())));
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Serves corrupt state chunks. */
    static final class BadStateChunk extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof StateNodes nodes
                    && !nodes.nodes().isEmpty()
                    && way.shouldMisbehave(0.7, to, keyOf(message))) {
                List<StateNodes.Node> spoilt = new ArrayList<>(nodes.nodes());
                int victim = (int) Long.remainderUnsigned(way.randomBits(keyOf(message), 1), spoilt.size());
                StateNodes.Node node = spoilt.get(victim);
                byte[] content = node.content().toByteArray();
                if (content.length > 0) {
                    content[(int) Long.remainderUnsigned(way.randomBits(keyOf(message), 2), content.length)] ^= 1;
                }
                spoilt.set(victim, new StateNodes.Node(node.path(), Bytes.wrap(content)));
                way.sendForged(to, new StateNodes(nodes.seq(), nodes.available(), spoilt));
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Denies having a requested state, after a delay that can end just before the request times out. */
    static final class DenyState extends Behaviour {
        private final long delayMicros;

        DenyState(long delayMicros) {
            this.delayMicros = delayMicros;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof StateNodes nodes && way.shouldMisbehave(1, to, keyOf(message))) {
                way.delay(to, new StateNodes(nodes.seq(), false, List.of()), delayMicros);
            } else {
                way.forward(to, message);
            }
        }
    }

    /** Sends messages to only some replicas. */
    static final class SelectiveSend extends Behaviour {
        private final Set<Integer> recipients;

        SelectiveSend(Set<Integer> recipients) {
            this.recipients = recipients;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (to.isReplica() && !recipients.contains(to.index()) && way.shouldMisbehave(1, to, keyOf(message))) {
                way.withhold(to, message);
            } else {
                way.forward(to, message);
            }
        }
    }

    /**
     * Replays old messages, both its own and its peers', and sends old replies to clients. As primary, it also proposes
     * old requests again.
     */
    static final class Replay extends Behaviour {
        private static final int RETAINED_MAX = 256;
        private static final int PER_TICK = 2;

        private record SentReply(NodeId client, Message response) {}

        private final List<SentReply> oldReplies = new ArrayList<>();
        private long replyCount;

        private final List<Message> oldMessages = new ArrayList<>();
        private final List<Signed<Request>> requests = new ArrayList<>();

        /** The substituted batches, by view and sequence number. */
        private final Map<Long, Optional<Batch>> substitutedBatches = new LinkedHashMap<>();

        private long count;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (to.isReplica()) {
                retain(message);
            } else if (oldReplies.size() < RETAINED_MAX) {
                oldReplies.add(new SentReply(to, message));
            } else {
                oldReplies.set((int) (replyCount++ % RETAINED_MAX), new SentReply(to, message));
            }
            if (message instanceof Proposal proposal
                    && proposal.prePrepare().statement().replica() == way.self()) {
                propose(to, proposal, way);
            } else {
                way.forward(to, message);
            }
        }

        private void propose(NodeId to, Proposal honest, BehaviourContext way) {
            PrePrepare header = honest.prePrepare().statement();
            long about = Mix.mix(header.view(), header.seq());
            Optional<Batch> again = substitutedBatches.computeIfAbsent(
                    about, key -> withOldRequest(honest.batch(), way.randomBits(about, 2)));
            if (substitutedBatches.size() > RETAINED_MAX) {
                substitutedBatches.remove(substitutedBatches.keySet().iterator().next());
            }
            if (again.isPresent() && way.shouldMisbehave(0.4, NodeId.replica(0), about)) {
                way.sendForged(to, PrimaryBehaviours.propose(header.view(), header.seq(), again.get(), way));
            } else {
                way.forward(to, honest);
            }
        }

        /**
         * Adds an old request to the start or end of the batch. Occasionally it duplicates a request of the batch
         * instead.
         */
        private Optional<Batch> withOldRequest(Batch batch, long chance) {
            List<Signed<Request>> more = new ArrayList<>(batch.requests());
            if (!batch.requests().isEmpty() && !requests.isEmpty()) {
                boolean twice = (chance & 14) == 0;
                Signed<Request> old =
                        twice ? more.get(0) : requests.get((int) Long.remainderUnsigned(chance >>> 4, requests.size()));
                more.add((chance & 1) == 0 ? 0 : more.size(), old);
            }
            for (Signed<Request> request : batch.requests()) {
                if (!requests.contains(request)) {
                    requests.add(request);
                }
            }
            while (requests.size() > RETAINED_MAX) {
                requests.remove(0);
            }
            return more.size() == batch.requests().size()
                    ? Optional.empty()
                    : Optional.of(batch.with(batch.timeMillis(), more));
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            retain(message);
            return true;
        }

        private void retain(Message message) {
            if (oldMessages.size() < RETAINED_MAX) {
                oldMessages.add(message);
            } else {
                oldMessages.set((int) (count % RETAINED_MAX), message);
            }
            count++;
        }

        @Override
        void tick(BehaviourContext way) {
            for (int i = 0; i < PER_TICK && !oldMessages.isEmpty(); i++) {
                long now = Mix.mix(way.nowMicros(), i);
                NodeId to = NodeId.replica((int) Long.remainderUnsigned(way.randomBits(now, 0), way.replicas()));
                Message message =
                        oldMessages.get((int) Long.remainderUnsigned(way.randomBits(now, 1), oldMessages.size()));
                if (to.index() != way.self() && way.shouldMisbehave(0.5, to, now)) {
                    way.sendForged(to, message);
                }
            }
            for (int i = 0; i < PER_TICK && !oldReplies.isEmpty(); i++) {
                long now = Mix.mix(way.nowMicros(), ~i);
                NodeId to = pickReply(way.randomBits(now, 0)).client();
                if (way.shouldMisbehave(0.5, to, now)) {
                    way.sendForged(to, pickReply(way.randomBits(now, 1)).response());
                }
            }
        }

        private SentReply pickReply(long chance) {
            return oldReplies.get((int) Long.remainderUnsigned(chance, oldReplies.size()));
        }
    }

    /** Sends a flood of useless messages that are expensive to verify. */
    static final class Flood extends Behaviour {
        private static final int PER_TICK = 6;

        @Override
        void tick(BehaviourContext way) {
            for (int i = 0; i < PER_TICK; i++) {
                long about = Mix.mix(way.nowMicros(), i);
                NodeId to = NodeId.replica((int) Long.remainderUnsigned(way.randomBits(about, 0), way.replicas()));
                if (to.index() != way.self() && way.shouldMisbehave(0.7, to, about)) {
                    way.sendForged(to, junk(way, about));
                }
            }
        }

        private static Message junk(BehaviourContext way, long about) {
            long chance = way.randomBits(about, 1);
            Digest digest = Digest.of(Bytes.utf8("junk " + chance));
            long far = chance >>> 40;
            return switch ((int) (chance & 7)) {
                case 0 -> new Status(way.view() + far, true, far, far, false, far);
                case 1 -> (far & 1) == 0 ? new BatchFetch(List.of(digest)) : new StateFetch(~far, List.of());
                case 2 -> new StateFetch(far & 63, List.of(Bytes.EMPTY));
                case 3 -> way.sign(new Commit(way.view() + (far & 3), far, digest, way.self()));
                case 4 -> way.sign(new Prepare(far, far & 63, digest, way.self()));
                case 5 -> way.sign(new Checkpoint(far, digest, way.self()));
                case 6 -> way.sign(new Commit(way.view(), far & 63, digest, way.self()));
                default -> new Status(0, false, 0, 0, false);
            };
        }
    }
}

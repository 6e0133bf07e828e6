package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.messageHash;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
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
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Byzantine behaviours that any replica can have. They affect votes, replies, checkpoints and network load. */
final class ReplicaBehaviours {
    private ReplicaBehaviours() {}

    /** Sends nothing. */
    static final class Mute extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (context.shouldMisbehave(1, to, messageHash(message))) {
                context.withhold(to, message);
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Crashes the replica when the behaviour is enabled. */
    static final class Crash extends Behaviour {
        @Override
        void tick(BehaviourContext context) {
            context.crash();
        }
    }

    /** Signs incorrect results, or sends results that its signature does not cover. */
    static final class FalseReply extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && context.shouldMisbehave(0.8, to, messageHash(message))) {
                long chance = context.randomBits(messageHash(message), to.index());
                int clientOffset = (chance >> 3 & 7) == 0 ? 1 : 0;
                context.sendForged(
                        to,
                        (chance & 3) == 0
                                ? withUnsignedResults(reply, (chance & 4) == 0)
                                : falsify(reply, clientOffset, context));
            } else {
                context.forward(to, message);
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

        static Reply falsify(Reply reply, BehaviourContext context) {
            return falsify(reply, 0, context);
        }

        /** Signs incorrect results. A nonzero {@code clientOffset} is added to the client ID in each leaf. */
        private static Reply falsify(Reply reply, int clientOffset, BehaviourContext context) {
            return withResult(reply, Bytes.utf8("lie"), clientOffset, context.self(), context::sign);
        }

        static Reply withResult(
                Reply reply, Bytes result, int clientOffset, int replica, Function<ReplyRoot, Signed<ReplyRoot>> sign) {
            List<ReplyLeaf> leaves = new ArrayList<>();
            List<Digest> hashes = new ArrayList<>();
            for (Reply.Item item : reply.items()) {
                ReplyLeaf leaf = item.leaf();
                ReplyLeaf falsified = new ReplyLeaf(
                        leaf.client() + clientOffset,
                        leaf.epoch(),
                        leaf.number(),
                        leaf.seq(),
                        leaf.timeMillis(),
                        leaf.operation(),
                        Outcome.EXECUTED,
                        Digest.of(result));
                leaves.add(falsified);
                hashes.add(MerkleTree.leafHash(Codec.encodeLeaf(falsified)));
            }
            MerkleTree tree = MerkleTree.of(hashes);
            List<Reply.Item> items = new ArrayList<>();
            for (int i = 0; i < leaves.size(); i++) {
                items.add(new Reply.Item(leaves.get(i), Optional.of(result), i, tree.path(i)));
            }
            ReplyRoot honest = reply.root().statement();
            return new Reply(
                    sign.apply(new ReplyRoot(honest.view(), tree.root(), tree.size(), replica, honest.ofReads())),
                    items);
        }
    }

    /**
     * Answers reads with stale data, either the initial state or the previous result of the same operation. A correct
     * replica that lags could return the same data.
     */
    static final class StaleRead extends Behaviour {
        private static final Bytes EMPTY_RESULT = Bytes.utf8("-");
        private static final int TRACKED_READS_MAX = 256;

        private record ReadId(NodeId client, long nonce) {}

        /** The last two distinct results of a read operation. */
        private record RecentReplies(Optional<ReadReply> previous, ReadReply latest) {}

        /** The pending reads, oldest first. */
        private final Map<ReadId, Bytes> pendingReads = new LinkedHashMap<>();

        private final Map<Bytes, RecentReplies> recentReplies = new LinkedHashMap<>();

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            if (message instanceof ReadRequest request) {
                putBounded(pendingReads, new ReadId(from, request.nonce()), request.operation());
            }
            return true;
        }

        private static <K, V> void putBounded(Map<K, V> map, K key, V value) {
            map.put(key, value);
            if (map.size() > TRACKED_READS_MAX) {
                map.remove(map.keySet().iterator().next());
            }
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Reply certified
                    && certified.root().statement().ofReads()
                    && context.shouldMisbehave(1, to, messageHash(message))) {
                context.sendForged(
                        to, FalseReply.withResult(certified, EMPTY_RESULT, 0, context.self(), context::sign));
                return;
            }
            if (!(message instanceof ReadReply reply)) {
                context.forward(to, message);
                return;
            }
            Optional<ReadReply> before = Optional.ofNullable(pendingReads.remove(new ReadId(to, reply.nonce())))
                    .flatMap(operation -> recordReply(operation, reply));
            if (!context.shouldMisbehave(1, to, messageHash(message))) {
                context.forward(to, message);
                return;
            }
            boolean stale = (context.randomBits(messageHash(message), to.index()) & 1) == 0;
            boolean full = reply.result().isPresent();
            ReadReply served = before.filter(
                            old -> stale && (!full || old.result().isPresent()))
                    .orElse(new ReadReply(
                            0, 0, 0, Outcome.EXECUTED, Digest.of(EMPTY_RESULT), Optional.of(EMPTY_RESULT)));
            context.sendForged(
                    to,
                    new ReadReply(
                            reply.nonce(),
                            reply.seq(),
                            reply.timeMillis(),
                            served.outcome(),
                            served.digest(),
                            full ? served.result() : Optional.empty()));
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
        private Optional<ProposedBatch> lastPrePrepare = Optional.empty();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof ProposedBatch proposed
                    && proposed.prePrepare().statement().replica() == context.self()
                    && !proposed.batch().requests().isEmpty()
                    && context.shouldMisbehave(0.2, NodeId.replica(0), messageHash(message))) {
                context.sendForged(to, forgePrePrepare(proposed, context));
                return;
            }
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && context.shouldMisbehave(0.3, to, messageHash(message))) {
                Reply falsified = FalseReply.falsify(reply, context);
                for (int other = 0; other < context.replicaCount(); other++) {
                    ReplyRoot own = falsified.root().statement();
                    ReplyRoot root = new ReplyRoot(own.view(), own.root(), own.leaves(), other, own.ofReads());
                    context.sendForged(
                            to, new Reply(new Signed<>(root, falsified.root().signature()), falsified.items()));
                }
                return;
            }
            if (message instanceof Decision decision && context.shouldMisbehave(0.5, to, messageHash(message))) {
                context.sendForged(
                        to,
                        forgeDecision(
                                decision.certificate().view(),
                                decision.certificate().seq(),
                                decision.batch(),
                                context));
                return;
            }
            context.forward(to, message);
            Optional<ProposedBatch> about = lastPrePrepareFor(message);
            if (about.isPresent() && to.isReplica() && context.shouldMisbehave(0.2, to, ~messageHash(message))) {
                PrePrepare header = about.get().prePrepare().statement();
                context.sendForged(
                        to,
                        forgeDecision(header.view(), header.seq(), about.get().batch(), context));
            }
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Vote vote
                    && context.shouldMisbehave(0.5, to, messageHash(message))) {
                int other = (int) Long.remainderUnsigned(
                        context.randomBits(messageHash(message), to.index()), context.replicaCount());
                Vote forged = vote instanceof Commit
                        ? new Commit(vote.view(), vote.seq(), vote.digest(), other)
                        : new Prepare(vote.view(), vote.seq(), vote.digest(), other);
                context.sendForged(to, new Signed<>(forged, signed.signature()));
            }
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            if (message instanceof ProposedBatch proposed) {
                lastPrePrepare = Optional.of(proposed);
            }
            return true;
        }

        /** Returns the last PRE-PREPARE received if {@code message} is a COMMIT for it. */
        private Optional<ProposedBatch> lastPrePrepareFor(Message message) {
            return lastPrePrepare.filter(proposed -> message instanceof Signed<?> signed
                    && signed.statement() instanceof Commit commit
                    && commit.seq() == proposed.prePrepare().statement().seq());
        }

        /** Forges a decision for an altered batch. Every COMMIT in the quorum carries this replica's signature. */
        private static Decision forgeDecision(long view, long seq, Batch honest, BehaviourContext context) {
            Batch batch = PrimaryBehaviours.alterBatch(honest, context.randomBits(SplitMix64.mix(view, seq), 1));
            Commit own = new Commit(view, seq, batch.digest(), context.self());
            Signed<Commit> signed = context.sign(own);
            List<Signed<Commit>> commits = new ArrayList<>();
            for (int other = 0; commits.size() < new Quorum(context.replicaCount()).quorum(); other++) {
                commits.add(new Signed<>(new Commit(view, seq, batch.digest(), other), signed.signature()));
            }
            return new Decision(new CommitCertificate(view, seq, batch.digest(), commits), batch);
        }

        /** Replaces the operations of the first request but keeps the client's original signature. */
        private static ProposedBatch forgePrePrepare(ProposedBatch proposed, BehaviourContext context) {
            Batch batch = proposed.batch();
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
            PrePrepare header = proposed.prePrepare().statement();
            return PrimaryBehaviours.signedPrePrepare(
                    header.view(), header.seq(), batch.withTimeAndRequests(batch.timeMillis(), requests), context);
        }
    }

    /** Signs checkpoints of nonexistent states, either a different state per receiver or the same for all. */
    static final class BadCheckpoint extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Checkpoint checkpoint
                    && checkpoint.replica() == context.self()
                    && context.shouldMisbehave(0.8, to, messageHash(message))) {
                boolean each = (context.randomBits(checkpoint.seq(), 0) & 1) == 0;
                byte[] noise = Bytes.utf8("state " + (each ? to.index() : 0) + " of " + checkpoint.seq())
                        .toByteArray();
                context.sendForged(to, context.sign(withState(checkpoint, Digest.of(noise))));
            } else {
                context.forward(to, message);
            }
        }

        /** Keeps the other fields, because the receiver would otherwise reject the CHECKPOINT in a later era. */
        static Checkpoint withState(Checkpoint honest, Digest state) {
            return new Checkpoint(
                    honest.seq(), state, honest.replica(), honest.era(), honest.boundary(), honest.ledger());
        }
    }

    /** Serves corrupt state chunks. */
    static final class BadStateChunk extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof StateNodes nodes
                    && !nodes.nodes().isEmpty()
                    && context.shouldMisbehave(0.7, to, messageHash(message))) {
                List<StateNodes.Node> corrupted = new ArrayList<>(nodes.nodes());
                int victim =
                        (int) Long.remainderUnsigned(context.randomBits(messageHash(message), 1), corrupted.size());
                StateNodes.Node node = corrupted.get(victim);
                byte[] content = node.content().toByteArray();
                if (content.length > 0) {
                    content[
                            (int) Long.remainderUnsigned(
                                    context.randomBits(messageHash(message), 2), content.length)] ^= 1;
                }
                corrupted.set(victim, new StateNodes.Node(node.path(), Bytes.wrap(content)));
                context.sendForged(to, new StateNodes(nodes.seq(), nodes.available(), corrupted));
            } else {
                context.forward(to, message);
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
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof StateNodes nodes && context.shouldMisbehave(1, to, messageHash(message))) {
                context.delay(to, new StateNodes(nodes.seq(), false, List.of()), delayMicros);
            } else {
                context.forward(to, message);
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
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (to.isReplica()
                    && !recipients.contains(to.index())
                    && context.shouldMisbehave(1, to, messageHash(message))) {
                context.withhold(to, message);
            } else {
                context.forward(to, message);
            }
        }
    }

    /**
     * Replays old messages, both its own and its peers', and sends old replies to clients. As primary, it also proposes
     * old requests again.
     */
    static final class Replay extends Behaviour {
        private static final int REPLAY_BUFFER_MAX = 256;
        private static final int MESSAGES_PER_TICK = 2;

        private record SentReply(NodeId client, Message response) {}

        private final List<SentReply> oldReplies = new ArrayList<>();
        private long replyCount;

        private final List<Message> oldMessages = new ArrayList<>();
        private final List<Signed<Request>> oldRequests = new ArrayList<>();

        /** The key of each old request. With any other key, backups would reject the batch instead of executing it. */
        private final Map<Signed<Request>, PublicKey> oldKeys = new LinkedHashMap<>();

        /** The substituted batches, by view and sequence number. */
        private final Map<Long, Optional<Batch>> substitutedBatches = new LinkedHashMap<>();

        private long savedMessageCount;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (to.isReplica()) {
                saveForReplay(message);
            } else if (oldReplies.size() < REPLAY_BUFFER_MAX) {
                oldReplies.add(new SentReply(to, message));
            } else {
                oldReplies.set((int) (replyCount++ % REPLAY_BUFFER_MAX), new SentReply(to, message));
            }
            if (message instanceof ProposedBatch proposed
                    && proposed.prePrepare().statement().replica() == context.self()) {
                propose(to, proposed, context);
            } else {
                context.forward(to, message);
            }
        }

        private void propose(NodeId to, ProposedBatch honest, BehaviourContext context) {
            PrePrepare header = honest.prePrepare().statement();
            long about = SplitMix64.mix(header.view(), header.seq());
            Optional<Batch> again = substitutedBatches.computeIfAbsent(
                    about, key -> withOldRequest(honest.batch(), context.randomBits(about, 2)));
            if (substitutedBatches.size() > REPLAY_BUFFER_MAX) {
                substitutedBatches.remove(substitutedBatches.keySet().iterator().next());
            }
            if (again.isPresent() && context.shouldMisbehave(0.4, NodeId.replica(0), about)) {
                context.sendForged(
                        to, PrimaryBehaviours.signedPrePrepare(header.view(), header.seq(), again.get(), context));
            } else {
                context.forward(to, honest);
            }
        }

        /**
         * Adds an old request to the start or end of the batch. Occasionally it duplicates a request of the batch
         * instead.
         */
        private Optional<Batch> withOldRequest(Batch batch, long chance) {
            List<Signed<Request>> more = new ArrayList<>(batch.requests());
            if (!batch.requests().isEmpty() && !oldRequests.isEmpty()) {
                boolean twice = (chance & 14) == 0;
                Signed<Request> old = twice
                        ? more.get(0)
                        : oldRequests.get((int) Long.remainderUnsigned(chance >>> 4, oldRequests.size()));
                more.add((chance & 1) == 0 ? 0 : more.size(), old);
            }
            for (Signed<Request> request : batch.requests()) {
                if (!oldRequests.contains(request)) {
                    oldRequests.add(request);
                }
            }
            for (int i = 0; i < batch.keys().size(); i++) {
                oldKeys.put(batch.requests().get(i), batch.keys().get(i));
            }
            List<PublicKey> keys = batch.keys().isEmpty()
                    ? List.of()
                    : more.stream()
                            .map(request ->
                                    oldKeys.getOrDefault(request, batch.keys().get(0)))
                            .toList();
            while (oldRequests.size() > REPLAY_BUFFER_MAX) {
                oldKeys.remove(oldRequests.remove(0));
            }
            return more.size() == batch.requests().size()
                    ? Optional.empty()
                    : Optional.of(new Batch(batch.timeMillis(), more, keys));
        }

        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            saveForReplay(message);
            return true;
        }

        private void saveForReplay(Message message) {
            if (oldMessages.size() < REPLAY_BUFFER_MAX) {
                oldMessages.add(message);
            } else {
                oldMessages.set((int) (savedMessageCount % REPLAY_BUFFER_MAX), message);
            }
            savedMessageCount++;
        }

        @Override
        void tick(BehaviourContext context) {
            for (int i = 0; i < MESSAGES_PER_TICK && !oldMessages.isEmpty(); i++) {
                long now = SplitMix64.mix(context.nowMicros(), i);
                NodeId to = NodeId.replica(
                        (int) Long.remainderUnsigned(context.randomBits(now, 0), context.replicaCount()));
                Message message =
                        oldMessages.get((int) Long.remainderUnsigned(context.randomBits(now, 1), oldMessages.size()));
                if (to.index() != context.self() && context.shouldMisbehave(0.5, to, now)) {
                    context.sendForged(to, message);
                }
            }
            for (int i = 0; i < MESSAGES_PER_TICK && !oldReplies.isEmpty(); i++) {
                long now = SplitMix64.mix(context.nowMicros(), ~i);
                NodeId to = pickReply(context.randomBits(now, 0)).client();
                if (context.shouldMisbehave(0.5, to, now)) {
                    context.sendForged(to, pickReply(context.randomBits(now, 1)).response());
                }
            }
        }

        private SentReply pickReply(long chance) {
            return oldReplies.get((int) Long.remainderUnsigned(chance, oldReplies.size()));
        }
    }

    /** Sends a flood of useless messages that are expensive to verify. */
    static final class Flood extends Behaviour {
        private static final int MESSAGES_PER_TICK = 6;

        @Override
        void tick(BehaviourContext context) {
            for (int i = 0; i < MESSAGES_PER_TICK; i++) {
                long about = SplitMix64.mix(context.nowMicros(), i);
                NodeId to = NodeId.replica(
                        (int) Long.remainderUnsigned(context.randomBits(about, 0), context.replicaCount()));
                if (to.index() != context.self() && context.shouldMisbehave(0.7, to, about)) {
                    context.sendForged(to, junkMessage(context, about));
                }
            }
        }

        private static Message junkMessage(BehaviourContext context, long about) {
            long chance = context.randomBits(about, 1);
            Digest digest = Digest.of(Bytes.utf8("junk " + chance));
            long far = chance >>> 40;
            return switch ((int) (chance & 7)) {
                case 0 -> new Status(context.highestSentView() + far, true, far, far, false, far);
                case 1 -> (far & 1) == 0 ? new BatchFetch(List.of(digest)) : new StateFetch(~far, List.of());
                case 2 -> new StateFetch(far & 63, List.of(Bytes.EMPTY));
                case 3 -> context.sign(new Commit(context.highestSentView() + (far & 3), far, digest, context.self()));
                case 4 -> context.sign(new Prepare(far, far & 63, digest, context.self()));
                case 5 -> context.sign(new Checkpoint(far, digest, context.self()));
                case 6 -> context.sign(new Commit(context.highestSentView(), far & 63, digest, context.self()));
                default -> new Status(0, false, 0, 0, false);
            };
        }
    }
}

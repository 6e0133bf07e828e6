package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.messageHash;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Byzantine behaviours that target clients, other than incorrect results and stale reads. */
final class AttacksOnClients {
    private AttacksOnClients() {}

    /** Sends correct statements with signatures that are valid only in a different cluster with the same keys. */
    static final class SignForOtherCluster extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            Optional<Message> elsewhere = signForOtherCluster(message, context);
            if (elsewhere.isPresent() && context.shouldMisbehave(0.7, to, messageHash(message))) {
                context.sendForged(to, elsewhere.get());
            } else {
                context.forward(to, message);
            }
        }

        /** Returns the message signed for a different cluster, or empty if this replica did not sign it. */
        private static Optional<Message> signForOtherCluster(Message message, BehaviourContext context) {
            if (message instanceof Reply reply) {
                return Optional.of(
                        new Reply(context.signForOtherCluster(reply.root().statement()), reply.items()));
            } else if (message instanceof ProposedBatch proposed && isSignedBySelf(proposed.prePrepare(), context)) {
                return Optional.of(new ProposedBatch(
                        context.signForOtherCluster(proposed.prePrepare().statement()), proposed.batch()));
            } else if (message instanceof Signed<?> signed && isSignedBySelf(signed, context)) {
                return Optional.of(context.signForOtherCluster(signed.statement()));
            }
            return Optional.empty();
        }

        private static boolean isSignedBySelf(Signed<? extends Statement> signed, BehaviourContext context) {
            return signed.statement().signer().equals(NodeId.replica(context.self()));
        }
    }

    /**
     * Reports a past or future view to clients, sometimes a view in which this replica is primary. Its replies to reads
     * have the correct result, but name a nearby sequence number.
     */
    static final class FalseView extends Behaviour {
        private static final long FAR_VIEW_OFFSET = 1_000_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Reply reply && context.shouldMisbehave(0.9, to, messageHash(message))) {
                ReplyRoot honest = reply.root().statement();
                long view = falseView(honest.view(), context.randomBits(messageHash(message), to.index()), context);
                ReplyRoot forgedRoot =
                        new ReplyRoot(view, honest.root(), honest.leaves(), context.self(), honest.ofReads());
                context.sendForged(to, new Reply(context.sign(forgedRoot), reply.items()));
            } else if (message instanceof ReadReply read && context.shouldMisbehave(0.9, to, messageHash(message))) {
                long offset = Long.remainderUnsigned(context.randomBits(messageHash(message), to.index()), 7) - 4;
                long seq = Math.max(0, read.seq() + offset);
                context.sendForged(
                        to,
                        new ReadReply(
                                read.nonce(), seq, read.timeMillis(), read.outcome(), read.digest(), read.result()));
            } else {
                context.forward(to, message);
            }
        }

        private static long falseView(long view, long chance, BehaviourContext context) {
            boolean stale = view > 0 && (chance & 1) == 0;
            if (stale) {
                return Long.remainderUnsigned(chance >>> 4, view);
            }
            return (chance & 2) == 0
                    ? view + 1 + (chance >>> 4 & 3)
                    : FAR_VIEW_OFFSET * context.replicaCount() + context.self();
        }
    }

    /**
     * Rejects requests as overloaded or expired, either on arrival or instead of the reply. It also rejects requests
     * that were never sent. The replica still takes part in ordering.
     */
    static final class RejectRequests extends Behaviour {
        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Request request
                    && from.equals(NodeId.client(request.client()))
                    && context.shouldMisbehave(0.7, from, messageHash(message))) {
                long chance = context.randomBits(messageHash(message), 0);
                boolean forged = (chance & 6) == 0;
                long epoch = forged ? request.epoch() + 1 : request.epoch();
                context.sendForged(from, new Refusal(epoch, request.firstNumber(), reason(chance)));
            }
            return true;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && context.shouldMisbehave(0.7, to, messageHash(message))) {
                long chance = context.randomBits(messageHash(message), to.index());
                var leaf = reply.items().get(0).leaf();
                long number = (chance & 6) == 0 ? leaf.number() + (chance >>> 8 & 0xff) : leaf.number();
                context.sendForged(to, new Refusal(leaf.epoch(), number, reason(chance)));
            } else {
                context.forward(to, message);
            }
        }

        private static Refusal.Reason reason(long chance) {
            return (chance & 1) == 0 ? Refusal.Reason.OVERLOADED : Refusal.Reason.SESSION_EXPIRED;
        }
    }

    /** Floods known clients with useless messages that are expensive to verify. Its real replies remain correct. */
    static final class FloodClients extends Behaviour {
        private static final int MESSAGES_PER_TICK = 24;

        /** The last reply to each client. */
        private final Map<Integer, Reply> lastReplies = new TreeMap<>();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Reply reply && !to.isReplica()) {
                lastReplies.put(to.index(), reply);
            }
            context.forward(to, message);
        }

        @Override
        void tick(BehaviourContext context) {
            List<Map.Entry<Integer, Reply>> replies = new ArrayList<>(lastReplies.entrySet());
            for (int i = 0; i < MESSAGES_PER_TICK && !replies.isEmpty(); i++) {
                long about = SplitMix64.mix(context.nowMicros(), i);
                long chance = context.randomBits(about, 0);
                Map.Entry<Integer, Reply> entry = replies.get((int) Long.remainderUnsigned(chance, replies.size()));
                NodeId client = NodeId.client(entry.getKey());
                if (context.shouldMisbehave(0.8, client, about)) {
                    context.sendForged(client, junkMessage(entry.getValue(), context, context.randomBits(about, 1)));
                }
            }
        }

        private static Message junkMessage(Reply lastReply, BehaviourContext context, long chance) {
            Bytes noise = Bytes.utf8("junk " + chance);
            Digest digest = Digest.of(noise);
            long far = chance >>> 40;
            ReplyRoot root = lastReply.root().statement();
            return switch ((int) (chance & 7)) {
                case 0 -> lastReply;
                case 1 ->
                    new Reply(
                            context.sign(new ReplyRoot(root.view(), digest, root.leaves(), context.self())), List.of());
                case 2 ->
                    new Reply(
                            context.sign(new ReplyRoot(root.view(), digest, root.leaves(), context.self())),
                            lastReply.items());
                case 3 -> new Status(context.highestSentView() + far, true, far, far, false, far);
                case 4 -> new ReadReply(far, far, far, Outcome.EXECUTED, digest, Optional.of(noise));
                case 5 -> context.sign(new Commit(context.highestSentView(), far, digest, context.self()));
                default ->
                    new Reply(
                            new Signed<>(root, corruptSignature(lastReply.root().signature(), chance)),
                            lastReply.items());
            };
        }

        /** Corrupts the signature differently each time, so that no cached verification applies. */
        private static Signature corruptSignature(Signature signature, long chance) {
            byte[] bytes = signature.toByteArray();
            for (int i = 0; i < Long.BYTES; i++) {
                bytes[i] ^= (byte) (chance >>> (8 * i));
            }
            return Signature.copyOf(bytes, 0, bytes.length);
        }
    }
}

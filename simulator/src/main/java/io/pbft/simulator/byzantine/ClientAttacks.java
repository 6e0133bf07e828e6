package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.keyOf;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Byzantine behaviours that target clients, other than incorrect results and stale reads. */
final class ClientAttacks {
    private ClientAttacks() {}

    /** Sends correct statements with signatures that are valid only in a different cluster with the same keys. */
    static final class OtherCluster extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            Optional<Message> elsewhere = signForOtherCluster(message, way);
            if (elsewhere.isPresent() && way.shouldMisbehave(0.7, to, keyOf(message))) {
                way.sendForged(to, elsewhere.get());
            } else {
                way.forward(to, message);
            }
        }

        /** Returns the message signed for a different cluster, or empty if this replica did not sign it. */
        private static Optional<Message> signForOtherCluster(Message message, BehaviourContext way) {
            if (message instanceof Reply reply) {
                return Optional.of(
                        new Reply(way.signForOtherCluster(reply.root().statement()), reply.items()));
            } else if (message instanceof Proposal proposal && isSignedBySelf(proposal.prePrepare(), way)) {
                return Optional.of(new Proposal(
                        way.signForOtherCluster(proposal.prePrepare().statement()), proposal.batch()));
            } else if (message instanceof Signed<?> signed && isSignedBySelf(signed, way)) {
                return Optional.of(way.signForOtherCluster(signed.statement()));
            }
            return Optional.empty();
        }

        private static boolean isSignedBySelf(Signed<? extends Statement> signed, BehaviourContext way) {
            return signed.statement().signer().equals(NodeId.replica(way.self()));
        }
    }

    /** Reports a past or future view to clients, sometimes a view in which this replica is primary. */
    static final class FalseView extends Behaviour {
        private static final long FAR_VIEW_OFFSET = 1_000_000;

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Reply reply && way.shouldMisbehave(0.9, to, keyOf(message))) {
                ReplyRoot honest = reply.root().statement();
                long view = falseView(honest.view(), way.randomBits(keyOf(message), to.index()), way);
                ReplyRoot lie = new ReplyRoot(view, honest.root(), honest.leaves(), way.self());
                way.sendForged(to, new Reply(way.sign(lie), reply.items()));
            } else {
                way.forward(to, message);
            }
        }

        private static long falseView(long view, long chance, BehaviourContext way) {
            boolean stale = view > 0 && (chance & 1) == 0;
            if (stale) {
                return Long.remainderUnsigned(chance >>> 4, view);
            }
            return (chance & 2) == 0 ? view + 1 + (chance >>> 4 & 3) : FAR_VIEW_OFFSET * way.replicas() + way.self();
        }
    }

    /**
     * Rejects requests as overloaded or expired, either on arrival or instead of the reply. It also rejects requests
     * that were never sent. The replica still takes part in ordering.
     */
    static final class RejectRequests extends Behaviour {
        @Override
        boolean shouldDeliver(NodeId from, Message message, BehaviourContext way) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof Request request
                    && from.equals(NodeId.client(request.client()))
                    && way.shouldMisbehave(0.7, from, keyOf(message))) {
                long chance = way.randomBits(keyOf(message), 0);
                boolean forged = (chance & 6) == 0;
                long epoch = forged ? request.epoch() + 1 : request.epoch();
                way.sendForged(from, new Refusal(epoch, request.firstNumber(), reason(chance)));
            }
            return true;
        }

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Reply reply
                    && !reply.items().isEmpty()
                    && way.shouldMisbehave(0.7, to, keyOf(message))) {
                long chance = way.randomBits(keyOf(message), to.index());
                var leaf = reply.items().get(0).leaf();
                long number = (chance & 6) == 0 ? leaf.number() + (chance >>> 8 & 0xff) : leaf.number();
                way.sendForged(to, new Refusal(leaf.epoch(), number, reason(chance)));
            } else {
                way.forward(to, message);
            }
        }

        private static Refusal.Reason reason(long chance) {
            return (chance & 1) == 0 ? Refusal.Reason.OVERLOADED : Refusal.Reason.SESSION_EXPIRED;
        }
    }

    /** Floods known clients with useless messages that are expensive to verify. Its real replies remain correct. */
    static final class FloodClients extends Behaviour {
        private static final int PER_TICK = 24;

        /** The last reply to each client. */
        private final Map<Integer, Reply> lastReplies = new TreeMap<>();

        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Reply reply && !to.isReplica()) {
                lastReplies.put(to.index(), reply);
            }
            way.forward(to, message);
        }

        @Override
        void tick(BehaviourContext way) {
            List<Map.Entry<Integer, Reply>> answered = new ArrayList<>(lastReplies.entrySet());
            for (int i = 0; i < PER_TICK && !answered.isEmpty(); i++) {
                long about = Mix.mix(way.nowMicros(), i);
                long chance = way.randomBits(about, 0);
                Map.Entry<Integer, Reply> one = answered.get((int) Long.remainderUnsigned(chance, answered.size()));
                NodeId client = NodeId.client(one.getKey());
                if (way.shouldMisbehave(0.8, client, about)) {
                    way.sendForged(client, junk(one.getValue(), way, way.randomBits(about, 1)));
                }
            }
        }

        private static Message junk(Reply answer, BehaviourContext way, long chance) {
            Bytes noise = Bytes.utf8("junk " + chance);
            Digest digest = Digest.of(noise);
            long far = chance >>> 40;
            ReplyRoot root = answer.root().statement();
            return switch ((int) (chance & 7)) {
                case 0 -> answer;
                case 1 -> new Reply(way.sign(new ReplyRoot(root.view(), digest, root.leaves(), way.self())), List.of());
                case 2 ->
                    new Reply(way.sign(new ReplyRoot(root.view(), digest, root.leaves(), way.self())), answer.items());
                case 3 -> new Status(way.view() + far, true, far, far, false, far);
                case 4 -> new ReadReply(far, far, far, Outcome.EXECUTED, digest, Optional.of(noise));
                case 5 -> way.sign(new Commit(way.view(), far, digest, way.self()));
                default ->
                    new Reply(new Signed<>(root, corruptSignature(answer.root().signature(), chance)), answer.items());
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

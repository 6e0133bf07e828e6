package io.pbft.replica.driver;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.outcome.HeldResponses;
import java.util.List;
import java.util.function.BooleanSupplier;

/** Sends all messages of a driver to clients, and holds them while the core must not reveal their state. Not thread-safe. */
final class ClientResponder {
    private static final int REPLY_OVERHEAD_BYTES = 128;

    private final Core core;
    private final ReplicaDriver.Dependencies dependencies;
    private final BooleanSupplier isHalted;
    private final ReplySealer replySealer;
    private final HeldResponses held = new HeldResponses();

    /** Replies up to this sequence number answer retransmissions or rejected requests. */
    private long repliedSeq;

    private int awaitedSyncs;
    private boolean awaitsEndOfStep;

    ClientResponder(int self, Core core, ReplicaDriver.Dependencies dependencies, BooleanSupplier isHalted) {
        this.core = core;
        this.dependencies = dependencies;
        this.isHalted = isHalted;
        this.replySealer = new ReplySealer(self, dependencies.sealer());
    }

    /** Sends a message that depends on the state after {@code seq}. */
    void send(long seq, NodeId client, Message message) {
        if (seq < firstHeldSeq()) {
            dependencies.outbox().send(client, message);
        } else {
            held.add(
                    seq,
                    client.index(),
                    Codec.encodeShared(message).size(),
                    () -> dependencies.outbox().send(client, message));
        }
    }

    void sendReplies(Effect.SendReplies effect) {
        if (effect.replies().isEmpty()) {
            return;
        }
        long seq = 0;
        long bytes = 0;
        for (Effect.UnsignedReply reply : effect.replies()) {
            seq = Math.max(seq, reply.seq());
            bytes += REPLY_OVERHEAD_BYTES + reply.result().size();
        }
        if (seq < firstHeldSeq()) {
            signAndSend(effect);
        } else {
            int account = seq > repliedSeq
                    ? HeldResponses.NEW_REPLIES
                    : effect.replies().get(0).client();
            held.add(seq, account, bytes, () -> signAndSend(effect));
        }
        repliedSeq = Math.max(repliedSeq, seq);
    }

    private void signAndSend(Effect.SendReplies effect) {
        dependencies.replyExecutor().execute(() -> {
            if (!isHalted.getAsBoolean()) {
                replySealer.seal(effect, dependencies.outbox()::send);
                dependencies
                        .listener()
                        .onRepliesSent(
                                effect.replies().get(0).seq(), effect.replies().size());
            }
        });
    }

    /** Holds all responses until the journal's current entries are durable. The next step then sends them. */
    void holdUntilDurable() {
        awaitedSyncs++;
        dependencies.journal().append(List::of, () -> awaitedSyncs--);
    }

    /** Also waits for the entries that the effects of the current step will append. */
    void holdUntilStepIsDurable() {
        awaitsEndOfStep = true;
    }

    private long firstHeldSeq() {
        return awaitsEndOfStep || awaitedSyncs > 0 ? 0 : core.firstHeldSeq();
    }

    /** Runs after each step of the core. */
    void onStep(Input input) {
        if (awaitsEndOfStep) {
            awaitsEndOfStep = false;
            holdUntilDurable();
        }
        if (input instanceof Input.StateInstalled) {
            held.clear();
        }
        held.sendBefore(firstHeldSeq());
    }
}

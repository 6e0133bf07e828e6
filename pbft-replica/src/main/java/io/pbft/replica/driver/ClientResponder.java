package io.pbft.replica.driver;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.ReadRequest.Certification;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.outcome.HeldResponses;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Sends all of a driver's messages to clients. A message is held back if it reveals a state that this replica may still
 * have to discard, such as the result of a batch whose outcome no quorum has confirmed yet. Not thread-safe.
 */
final class ClientResponder {
    private static final int REPLY_OVERHEAD_BYTES = 128;

    private final Core core;
    private final ReplicaDriver.Dependencies dependencies;
    private final BooleanSupplier isHalted;
    private final ReplySealer replySealer;
    private final HeldResponses held;
    private final Era era;

    /** The answers to certified reads that may be revealed, and that will share the next signature. */
    private final List<Effect.UnsignedReply> unsignedReads = new ArrayList<>();

    /**
     * The highest sequence number for which replies were sent or held. Further replies up to this number answer
     * retransmitted or rejected requests. While they are held, they count against their own client's memory limit, so
     * that a client that keeps retransmitting cannot displace the replies to new batches.
     */
    private long repliedSeq;

    private int awaitedSyncs;
    private boolean awaitsEndOfStep;

    ClientResponder(Config config, Core core, ReplicaDriver.Dependencies dependencies, BooleanSupplier isHalted) {
        this.core = core;
        this.era = config.era();
        this.dependencies = dependencies;
        this.isHalted = isHalted;
        this.replySealer = new ReplySealer(config.self(), dependencies.sealer());
        this.held = new HeldResponses(config.heap().unconfirmed());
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

    /** Queues the answer to a certified read for {@link #signReads}, once the queried state is confirmed. */
    void certify(Effect.RunQuery query, Certification read, Input.Result result) {
        // The fields are those of a ReadLeaf.
        Effect.UnsignedReply answer = new Effect.UnsignedReply(
                query.client(),
                query.nonce(),
                read.nonceLow(),
                era.number(),
                read.timeMillis(),
                Digest.of(query.operation()),
                result.outcome(),
                result.content(),
                true);
        Runnable queue = () -> {
            unsignedReads.add(answer);
            if (unsignedReads.size() == ReplySealer.REPLY_ITEMS_MAX) {
                signReads();
            }
        };
        if (query.seq() < firstHeldSeq()) {
            queue.run();
        } else {
            held.add(
                    query.seq(),
                    query.client(),
                    REPLY_OVERHEAD_BYTES + result.content().size(),
                    queue);
        }
    }

    /** Signs the queued answers with one signature. Only the era of the signed view matters to a certificate. */
    void signReads() {
        if (!unsignedReads.isEmpty()) {
            Effect.SendReplies answers = new Effect.SendReplies(era.firstView(), unsignedReads);
            unsignedReads.clear();
            dependencies.replyExecutor().execute(() -> {
                if (!isHalted.getAsBoolean()) {
                    replySealer.seal(answers, true, dependencies.outbox()::send);
                }
            });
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

    /**
     * Like {@link #holdUntilDurable}, but also waits for the entries that the effects of the current step have yet to
     * append. Responses are held from now on, and the wait for the journal starts after the next step.
     */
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

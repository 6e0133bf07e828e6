package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;

/**
 * Asks the replicas whether they take a session before any operation is sent in it. A session's epoch comes from a clock, and
 * they refuse one that is too far ahead of the agreed time, or behind a session that they have forgotten. An operation that met
 * such a refusal could not be submitted again: nobody remembers that it was refused.
 *
 * <p>The question is a request whose number lies beyond every window. So its answer is always a refusal, and it changes nothing,
 * whoever repeats it: of the number, where the session is open; of the session, where it is not. NOT thread-safe.
 */
final class SessionOpening {
    /** No session ever comes that far. */
    static final long NUMBER = 1L << 40;

    final RequestInFlight inFlight;
    private final PendingOperation question;
    private final Replicas replicas;

    SessionOpening(Config config, Replicas replicas, long epoch, HeldBytes held, long tick, long retransmitTicks) {
        this.replicas = replicas;
        Request request = new Request(config.client(), epoch, 1, NUMBER, -1, List.of(Bytes.EMPTY));
        this.inFlight = new RequestInFlight(request, tick, retransmitTicks);
        this.question = new PendingOperation(NUMBER, 0, false, inFlight, Digest.of(Bytes.EMPTY), replicas.end(), held);
    }

    boolean concerns(ReplyLeaf leaf) {
        return leaf.epoch() == inFlight.request.epoch() && leaf.number() == NUMBER;
    }

    /** What f + 1 replicas answer, once they do. */
    Optional<ReplyLeaf> offer(Signed<ReplyRoot> root, Reply.Item item) {
        question.offer(root, item);
        if (!question.agree(replicas.quorum())) {
            return Optional.empty();
        }
        question.releaseHeld();
        return Optional.of(item.leaf());
    }

    /** Whether f + 1 replicas have refused the session without ordering the question. */
    boolean isRefusedBy(int replica) {
        inFlight.expired |= 1 << replica;
        return Integer.bitCount(inFlight.expired) >= replicas.quorum().weak();
    }

    void regroup() {
        question.regroup(replicas.end());
        inFlight.regroup();
    }

    void forget() {
        question.releaseHeld();
    }
}

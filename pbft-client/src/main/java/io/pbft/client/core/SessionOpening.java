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
 * Probes whether the replicas accept a session before any operation is sent in it. Replicas reject an epoch that is too
 * far ahead of the agreed time, or older than an evicted session. They do not record such rejections, so a real
 * operation that was rejected could not be resubmitted safely.
 *
 * <p>The probe is a request whose number is beyond every window. It is always rejected and has no effect, even if it is
 * replayed. A valid session yields a rejection of the number, and an invalid one a rejection of the session. Not
 * thread-safe.
 */
final class SessionOpening {
    /** An operation number that no session ever reaches. */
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

    /** Records a reply, and returns the leaf once f + 1 replicas agree on it. */
    Optional<ReplyLeaf> offer(Signed<ReplyRoot> root, Reply.Item item) {
        question.offer(root, item);
        if (!question.agree(replicas.quorum())) {
            return Optional.empty();
        }
        question.releaseHeld();
        return Optional.of(item.leaf());
    }

    /** Records an unordered rejection of the session, and returns whether f + 1 replicas have sent one. */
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

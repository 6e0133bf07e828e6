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
final class SessionProbe {
    static final long PROBE_NUMBER = Request.PROBE_NUMBER;

    final RequestInFlight probeRequest;
    private final PendingOperation probeOperation;
    private final ReplicaTracker replicas;

    SessionProbe(
            ClientCoreConfig config,
            ReplicaTracker replicas,
            long epoch,
            ResultBufferBudget held,
            long tick,
            long retransmitTicks) {
        this.replicas = replicas;
        Request request = new Request(config.client(), epoch, 1, PROBE_NUMBER, -1, List.of(Bytes.EMPTY));
        this.probeRequest = new RequestInFlight(request, tick, retransmitTicks);
        this.probeOperation = new PendingOperation(
                PROBE_NUMBER,
                0,
                PendingOperation.Kind.WRITE,
                probeRequest,
                Digest.of(Bytes.EMPTY),
                replicas.idLimit(),
                held);
    }

    boolean matches(ReplyLeaf leaf) {
        return leaf.epoch() == probeRequest.request.epoch() && leaf.number() == PROBE_NUMBER;
    }

    /** Records a reply, and returns the leaf once f + 1 replicas agree on it. */
    Optional<ReplyLeaf> recordReply(Signed<ReplyRoot> root, Reply.Item item) {
        probeOperation.recordReply(root, item);
        if (!probeOperation.tryAgree(replicas.quorum())) {
            return Optional.empty();
        }
        probeOperation.releaseBuffers();
        return Optional.of(item.leaf());
    }

    /** Records an unordered rejection of the session, and returns whether f + 1 replicas have sent one. */
    boolean recordRejection(int replica) {
        probeRequest.expiredReplicaBits |= 1 << replica;
        return Integer.bitCount(probeRequest.expiredReplicaBits)
                >= replicas.quorum().weak();
    }

    void switchMembership() {
        probeOperation.switchMembership(replicas.idLimit());
        probeRequest.switchMembership();
    }

    void releaseBuffers() {
        probeOperation.releaseBuffers();
    }
}

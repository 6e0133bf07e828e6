package io.pbft.replica.core.execution;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * Builds the replies to ordered operations, and resends cached replies within a quota per client. Not thread-safe.
 */
public final class Replies {
    /** The maximum number of retransmitted requests per client and tick that are answered from the reply cache. */
    public static final int RESENDS_PER_TICK = 16;

    /** The approximate size of a reply without its result: the leaf, its Merkle path and a share of the signature. */
    private static final int REPLY_OVERHEAD_BYTES = 512;

    /** The quota charge for signing a reply, which takes about as long as hashing this many bytes. */
    public static final int SIGNING_COST_BYTES = 16 << 10;

    /** Every replica sends a result of up to this size in full, because a digest would save little. */
    public static final int SMALL_RESULT_BYTES = 2 * Digest.SIZE;

    private final ReplicaState state;
    private long resendCountTick;
    private final TreeMap<Integer, Integer> resendsByRequester = new TreeMap<>();
    private final ResponseQuota quota;

    public Replies(ReplicaState state) {
        this.state = state;
        this.quota = new ResponseQuota(state);
    }

    /** Builds the first reply to an operation that has just been executed or refused. */
    Effect.UnsignedReply buildReply(ClientTable.PlannedOperation planned, ClientTable.CachedReply reply) {
        Request request = planned.request();
        return buildReply(request.client(), request.epoch(), planned.number(), reply, sendsFullResult(request, reply));
    }

    /**
     * Resends the cached replies for {@code request} (TOCS'02, section 4.2). This is rate-limited per client, because
     * each reply costs a signature, whereas replaying an old request costs the sender nothing.
     *
     * <p>A request that a peer has forwarded counts against that peer's quota, and brings no large results. A faulty peer
     * could otherwise replay it to use up the quota that the client needs for its fetches.
     */
    public void resendCachedReplies(NodeId from, Request request, Effects out) {
        int requester = from.isClient() ? request.client() : ~from.index();
        if (resendCountTick != state.currentTick()) {
            resendCountTick = state.currentTick();
            resendsByRequester.clear();
        }
        if (resendsByRequester.merge(requester, 1, Integer::sum) > RESENDS_PER_TICK || !quota.hasCapacity(requester)) {
            state.countIgnored(IgnoreReason.REQUEST_RETRANSMISSION_RATE_LIMITED);
            return;
        }
        if (state.clientTable.conflictsWithCached(request)) {
            // The cached reply belongs to a different operation and would be useless to the client.
            state.reportConflictingRequest(request, out);
            return;
        }
        List<Effect.UnsignedReply> replies = new ArrayList<>();
        for (long number = request.firstNumber(); number <= request.lastNumber(); number++) {
            ClientTable.CachedReply reply = request.isProbe()
                    ? state.clientTable.probeReply(request, state.lastExecuted())
                    : state.clientTable.cachedReply(request.client(), request.epoch(), number);
            if (reply != null) {
                boolean full = from.isClient()
                        ? sendsFullResult(request, reply)
                        : reply.result().size() <= SMALL_RESULT_BYTES;
                replies.add(buildReply(request.client(), request.epoch(), number, reply, full));
                // The result is hashed again even if only its digest is sent.
                quota.charge(requester, REPLY_OVERHEAD_BYTES + reply.result().size());
            }
        }
        if (!replies.isEmpty()) {
            out.add(new Effect.SendReplies(state.view(), replies));
        }
    }

    /** Sends the full result to a client that has received only its digest. */
    public void onReplyFetch(NodeId client, long epoch, long number, Effects out) {
        ClientTable.CachedReply reply = state.clientTable.cachedReply(client.index(), epoch, number);
        if (reply == null) {
            state.countIgnored(IgnoreReason.REPLY_FETCH_NOT_CACHED);
            if (state.clientTable.isSessionExpired(client.index(), epoch)) {
                // The client no longer retransmits the request, so it would not learn otherwise that the result is
                // lost.
                out.add(new Effect.Send(client, new Refusal(epoch, number, Refusal.Reason.SESSION_EXPIRED)));
            }
            return;
        }
        if (!quota.hasCapacity(client.index())) {
            state.countIgnored(IgnoreReason.REPLY_FETCH_RATE_LIMITED);
            return;
        }
        quota.charge(client.index(), SIGNING_COST_BYTES + reply.result().size());
        out.add(new Effect.SendReplies(state.view(), List.of(buildReply(client.index(), epoch, number, reply, true))));
    }

    /**
     * Returns whether this replica sends the full result instead of its digest. Every replica does so if the result is
     * small or the designated replier is not a member.
     */
    private boolean sendsFullResult(Request request, ClientTable.CachedReply reply) {
        return !state.members.has(request.replier())
                || request.replier() == state.self
                || reply.result().size() <= SMALL_RESULT_BYTES;
    }

    private static Effect.UnsignedReply buildReply(
            int client, long epoch, long number, ClientTable.CachedReply reply, boolean full) {
        return new Effect.UnsignedReply(
                client,
                epoch,
                number,
                reply.seq(),
                reply.timeMillis(),
                reply.operationDigest(),
                reply.outcome(),
                reply.result(),
                full);
    }
}

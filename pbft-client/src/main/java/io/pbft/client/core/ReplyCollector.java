package io.pbft.client.core;

import io.pbft.protocol.Era;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Collects the replies and refusals for outstanding operations, and completes the operations. Not thread-safe.
 *
 * <p>The client accepts an outcome once f + 1 replicas have signed the same leaf for the exact bytes that it submitted.
 * The result may come from any replica, but must match the digest in that leaf. If recent results were large, each
 * request designates one replica, in rotation, to send full results. If that replica fails to do so, the client fetches
 * them from the other replicas one at a time.
 */
final class ReplyCollector {
    private final Supplier<ClientCoreConfig> config;
    private final ReplicaTracker replicas;
    private final ViewEstimator viewEstimator;
    private final Session session;
    private final OutstandingOperations outstanding;
    private final ResultFetches resultFetches;
    private final RequestSender sender;
    private final Consumer<Ignored> onIgnored;

    /** Whether f + 1 replicas have deferred a request since the last operation completed. */
    boolean isDeferred;

    ReplyCollector(
            Supplier<ClientCoreConfig> config,
            ReplicaTracker replicas,
            ViewEstimator viewEstimator,
            Session session,
            OutstandingOperations outstanding,
            ResultFetches resultFetches,
            RequestSender sender,
            Consumer<Ignored> onIgnored) {
        this.config = config;
        this.replicas = replicas;
        this.viewEstimator = viewEstimator;
        this.session = session;
        this.outstanding = outstanding;
        this.resultFetches = resultFetches;
        this.sender = sender;
        this.onIgnored = onIgnored;
    }

    /** Returns whether a reply contains new information. */
    boolean needsReply(Reply reply) {
        if (replicas.trusted >= 0 && reply.root().statement().view() > viewEstimator.view()) {
            // The trusted replica has usually completed the operations, but finding a new primary takes f + 1 replies.
            return true;
        }
        for (Reply.Item item : reply.items()) {
            ReplyLeaf leaf = item.leaf();
            PendingOperation operation = leaf.epoch() == session.epoch() ? outstanding.operation(leaf.number()) : null;
            if (session.isProbeReply(leaf)
                    || replicas.outvoted.isUncounted(reply.root().statement().replica(), leaf)
                    || (operation != null
                            && (!operation.isAgreed() || item.result().isPresent()))) {
                return true;
            }
        }
        return false;
    }

    /** Attributes the reply to the replica that signed the root, regardless of the connection that delivered it. */
    void onReply(Reply reply, long tick, Effects out) {
        Signed<ReplyRoot> root = reply.root();
        boolean viewChanged = viewEstimator.recordView(
                root.statement().replica(), root.statement().view());
        for (Reply.Item item : reply.items()) {
            onLeaf(root, item, tick, out);
        }
        if (viewChanged) {
            sender.onNewPrimary(out);
        }
    }

    private void onLeaf(Signed<ReplyRoot> root, Reply.Item item, long tick, Effects out) {
        ReplyLeaf leaf = item.leaf();
        if (leaf.client() != config.get().client()) {
            onIgnored.accept(Ignored.WRONG_CLIENT);
            return;
        }
        replicas.outvoted.check(root.statement().replica(), leaf);
        if (leaf.epoch() != session.epoch()) {
            onIgnored.accept(Ignored.WRONG_SESSION);
            return;
        }
        if (session.isProbeReply(leaf)) {
            session.onReply(root, item, out);
            return;
        }
        PendingOperation operation = outstanding.operation(leaf.number());
        if (operation == null) {
            onIgnored.accept(outstanding.ignoreReason(leaf.number()));
            return;
        }
        if (leaf.outcome() == Outcome.OUT_OF_WINDOW && Era.of(root.statement().view()) > operation.parentRequest.era) {
            // This rejection is not final. Once the client receives the new window, it splits the request.
            onIgnored.accept(Ignored.WINDOW_REDUCED);
            return;
        }
        operation.recordReply(root, item).ifPresent(onIgnored);
        if (operation.tryAgree(replicas.quorum()) || operation.tryTrust(replicas.trusted)) {
            onAgreed(operation, tick, out);
        }
        Optional<AgreedReply> agreed = operation.agreedReply(replicas.quorum());
        if (agreed.isPresent()) {
            complete(operation, agreed.get(), out);
        } else if (operation.isAgreed()) {
            resultFetches.fetchWhenDue(operation, tick, out);
        }
    }

    /** Handles agreement by f + 1 replicas, after which this operation no longer needs retransmission. */
    private void onAgreed(PendingOperation operation, long tick, Effects out) {
        for (int i = operation.countOutvoted(replicas.quorum()); i > 0; i--) {
            onIgnored.accept(Ignored.OUTVOTED);
        }
        operation.reportVotes(replicas.quorum(), replicas.outvoted);
        RequestInFlight inFlight = operation.parentRequest;
        inFlight.unagreedCount--;
        if (inFlight.unagreedCount == 0) {
            sender.closeRequest(inFlight, tick, out);
        }
        resultFetches.add(operation, tick);
    }

    private void complete(PendingOperation operation, AgreedReply agreed, Effects out) {
        outstanding.untrack(operation);
        isDeferred = false;
        session.advanceAgreedTime(agreed.leaf().timeMillis());
        replicas.recordResultSize(agreed.result().size());
        operation.parentRequest.hasLargeResult |=
                agreed.result().size() > config.get().smallResultBytes();
        session.endIfRejected(agreed.leaf().outcome(), agreed.leaf().timeMillis());
        if (!operation.isFallbackRead() || !operation.isAbandoned()) {
            out.add(new Effect.CompleteOperation(operation.ticket, agreed));
        }
    }

    /** Handles an unsigned hint. The client acts only on f + 1 matching hints, since one of those is correct. */
    void onRefusal(int from, Refusal refusal, long tick, Effects out) {
        if (refusal.epoch() != session.epoch()) {
            onIgnored.accept(Ignored.WRONG_SESSION);
            return;
        }
        boolean isProbe = session.isProbeReply(refusal);
        if (isProbe && refusal.reason() != Refusal.Reason.OVERLOADED) {
            session.onRefusal(from, refusal, out);
            return;
        }
        RequestInFlight inFlight = isProbe ? session.probeRequest() : outstanding.requestOf(refusal.number());
        if (inFlight == null) {
            onIgnored.accept(outstanding.ignoreReason(refusal.number()));
            return;
        }
        switch (refusal.reason()) {
            case OVERLOADED -> {
                inFlight.overloadedReplicaBits |= 1 << from;
                if (inFlight.unagreedCount > 0
                        && Integer.bitCount(inFlight.overloadedReplicaBits)
                                == replicas.quorum().weak()) {
                    sender.backOff(inFlight, tick);
                    isDeferred = true;
                }
            }
            case SESSION_EXPIRED -> {
                inFlight.expiredReplicaBits |= 1 << from;
                if (Integer.bitCount(inFlight.expiredReplicaBits)
                        >= replicas.quorum().weak()) {
                    session.endIfRejected(Outcome.SESSION_EXPIRED, 0);
                    outstanding.failAll(out);
                }
            }
            // Only a certified read is refused for its time.
            case CLOCK_SKEW -> {}
        }
    }
}

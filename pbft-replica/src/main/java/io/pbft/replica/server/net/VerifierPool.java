package io.pbft.replica.server.net;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.Verified;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.validation.ParallelChecks;
import io.pbft.protocol.validation.VerifierResult;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Decodes and verifies frames, either on {@link VerifierThreads} or, if there are none, on the core's thread. Each
 * sender's frames stay in order, and the threads share the client signatures of a batch. A rejected frame is counted by
 * sender and reason, logged the first time, and dropped, so no frame can stop a thread. An {@link Error} such as running
 * out of memory is not blamed on the frame. It is passed to {@code onFailure}, or propagates on the core's thread. A
 * sender whose own signature is invalid or whose votes conflict is blocked briefly; see {@link Admission}.
 *
 * <p>Votes that are no longer needed are not verified; see {@link io.pbft.replica.driver.ObsoleteVoteFilter}.
 * If the core's thread verifies, that filter is always up to date.
 *
 * <p>Only a faulty primary or one of release 0.4.0 proposes a batch with more approvals than the limit. Such a batch can be valid
 * and take seconds to verify, so a background thread verifies it, and the sender's later frames overtake it.
 *
 * <p>Thread-safe. {@link Admission} bounds the queues.
 */
public final class VerifierPool implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(VerifierPool.class);

    private final Verifier verifier;
    private final BiPredicate<NodeId, Message> isObsolete;
    private final VoteQuota voteQuota;
    private final ApprovalQuota approvalQuota;
    private final Admission admission;
    private final Inbox inbox;
    private final MessageCounters counters;
    private final NextEraFrames nextEraFrames;
    private final Consumer<Throwable> onFailure;
    private final VerifierThreads<Frame> workers;
    private final VerifierThreads<Frame> background;
    private final Set<NodeId> backgroundSenders = ConcurrentHashMap.newKeySet();
    private final boolean hasWorkers;
    private volatile boolean closed;

    /** A frame and its authenticated sender. */
    private final class Frame implements Inbox.ReceivedFrame {
        private final NodeId from;
        private final Bytes content;

        Frame(NodeId from, Bytes content) {
            this.from = from;
            this.content = content;
        }

        @Override
        public NodeId from() {
            return from;
        }

        @Override
        public int sizeBytes() {
            return content.size();
        }

        @Override
        public Bytes frame() {
            return content;
        }

        @Override
        public @Nullable Verified<?> message() {
            return decodeAndVerify(from, content, false);
        }
    }

    /**
     * Creates the pool and starts its workers.
     *
     * @param isObsolete identifies messages that are no longer needed; called on any verifying thread
     * @param voteQuota limits the votes per replica
     * @param nextEraFrames buffers the messages of the next era
     */
    public VerifierPool(
            int threads,
            Verifier verifier,
            BiPredicate<NodeId, Message> isObsolete,
            VoteQuota voteQuota,
            ApprovalQuota approvalQuota,
            Admission admission,
            Inbox inbox,
            MessageCounters counters,
            NextEraFrames nextEraFrames,
            Consumer<Throwable> onFailure,
            String name) {
        this.workers = new VerifierThreads<>(threads, name, this::verifyAndEnqueue);
        this.background = new VerifierThreads<>(1, name + "-background", this::verifyInBackground);
        this.hasWorkers = threads > 0;
        this.verifier = verifier.withParallelChecks(new ParallelChecks(workers, Math.max(0, threads - 1)));
        this.isObsolete = isObsolete;
        this.voteQuota = voteQuota;
        this.approvalQuota = approvalQuota;
        this.admission = admission;
        this.inbox = inbox;
        this.counters = counters;
        this.nextEraFrames = nextEraFrames;
        this.onFailure = onFailure;
        workers.start();
        background.start();
    }

    /** Submits a frame without blocking. */
    public void submit(NodeId from, Bytes bytes, Admission.FlowControl flow) {
        if (closed) {
            return;
        }
        if (!admission.admit(from, bytes.size(), flow)) {
            if (admission.isBlocked(from)) {
                recordBlockedRejection(from);
            } else {
                recordRejection(from, MessageCounters.SENDER_QUEUE_FULL, "the sender has too many pending messages");
            }
            return;
        }
        Frame frame = new Frame(from, bytes);
        if (hasWorkers) {
            workers.submit(from, frame);
        } else {
            inbox.put(frame);
        }
    }

    /** Stops the workers and waits briefly for verifications in progress. */
    @Override
    public void close() {
        closed = true;
        workers.close();
        background.close();
    }

    /** Passes the unprocessed frames to {@code to}. Call it after {@link #close}. */
    public void drain(BiConsumer<NodeId, Bytes> to) {
        for (Frame frame : workers.drain()) {
            admission.release(frame.from(), frame.sizeBytes());
            to.accept(frame.from(), frame.frame());
        }
    }

    private void recordRejection(NodeId from, String reason, String detail) {
        if (counters.countRejection(from, reason)) {
            // Messages from a different era are normal, because replicas do not switch at the same moment.
            LOG.atLevel(reason.equals(Rejection.OTHER_ERA.name()) ? Level.DEBUG : Level.WARN)
                    .log(
                            "rejected a message from {}: {} ({}); further rejections of this kind are"
                                    + " counted but not logged",
                            from,
                            reason,
                            detail);
        }
    }

    private void recordBlockedRejection(NodeId from) {
        recordRejection(from, MessageCounters.SENDER_BLOCKED, "the sender is temporarily blocked for misbehavior");
    }

    /** Penalizes a client that signed two different requests with the same number. */
    public void penalizeEquivocation(NodeId client) {
        recordRejection(
                client, MessageCounters.CLIENT_EQUIVOCATION, "it signed two different requests with the same number");
        admission.blockAndRateLimit(client);
    }

    private void verifyAndEnqueue(Frame frame) {
        boolean taken = false;
        try {
            Verified<?> message = frame.message();
            if (message != null) {
                inbox.put(new Inbox.VerifiedFrame(message, frame.sizeBytes()));
                taken = true;
            }
        } catch (Error e) {
            onFailure.accept(e);
        } finally {
            if (!taken) {
                admission.release(frame.from(), frame.sizeBytes());
            }
        }
    }

    private void verifyInBackground(Frame frame) {
        try {
            Verified<?> message = decodeAndVerify(frame.from(), frame.frame(), true);
            if (message != null && !closed && admission.admit(frame.from(), frame.sizeBytes(), ConnectionFlow.NONE)) {
                inbox.put(new Inbox.VerifiedFrame(message, frame.sizeBytes()));
            }
        } catch (Error e) {
            onFailure.accept(e);
        } finally {
            backgroundSenders.remove(frame.from());
        }
    }

    /** Returns true if the message is to be verified now. Otherwise, drops it or passes it to the background thread. */
    private boolean triage(NodeId from, Message message, Bytes content) {
        if (isObsolete.test(from, message)) {
            counters.countObsoleteVote();
            return false;
        }
        if (voteQuota.isEquivocation(from, message)) {
            // If the quota allows, this vote still reaches the core, which keeps both votes as evidence.
            admission.block(from);
        }
        if (!voteQuota.tryAdmit(from, message)) {
            recordRejection(
                    from, MessageCounters.VOTE_QUOTA_EXCEEDED, "it votes more often than a correct replica does");
            return false;
        }
        Message inner = message instanceof SpreadRequest spread ? spread.request() : message;
        if (inner instanceof Signed<?> signed
                && signed.statement() instanceof Request
                && !approvalQuota.tryAdmit(from, signed.as(Request.class), verifier.approvals())) {
            recordRejection(from, MessageCounters.APPROVAL_QUOTA_EXCEEDED, "it sends approvals and keys too fast");
            return false;
        }
        if (from.isClient() || !verifier.approvals().exceedsLimit(batchOf(message))) {
            return true;
        }
        if (backgroundSenders.add(from)) {
            background.submit(from, new Frame(from, content));
        } else {
            recordRejection(
                    from, MessageCounters.APPROVAL_QUOTA_EXCEEDED, "its previous batch is still being verified");
        }
        return false;
    }

    private static Batch batchOf(Message message) {
        if (message instanceof ProposedBatch proposed) {
            return proposed.batch();
        }
        if (message instanceof Decision decision) {
            return decision.batch();
        }
        return message instanceof BatchBody body ? body.batch() : Batch.NULL;
    }

    private @Nullable Verified<?> decodeAndVerify(NodeId from, Bytes content, boolean inBackground) {
        if (admission.isBlocked(from)) {
            recordBlockedRejection(from);
            return null;
        }
        try {
            Message message = Codec.decode(content);
            if (!inBackground && !triage(from, message, content)) {
                return null;
            }
            VerifierResult verdict = (inBackground ? verifier.withParallelChecks(ParallelChecks.SEQUENTIAL) : verifier)
                    .verify(from, message);
            switch (verdict) {
                case VerifierResult.Accepted accepted -> {
                    counters.countAccepted();
                    return accepted.message();
                }
                case VerifierResult.Rejected(Rejection reason, String detail) -> {
                    if (reason == Rejection.OTHER_ERA) {
                        nextEraFrames.offer(from, message, content);
                    }
                    recordRejection(from, reason.name(), detail);
                    if (reason == Rejection.BAD_SIGNATURE && isSignedBySender(from, message)) {
                        admission.block(from);
                    }
                }
            }
        } catch (MalformedMessage e) {
            recordRejection(from, MessageCounters.MALFORMED, String.valueOf(e.getMessage()));
        } catch (RuntimeException e) {
            // This is a local bug, but a peer can trigger it. Halting would let that peer stop the replica.
            recordRejection(from, MessageCounters.VERIFIER_FAILED, e.toString());
            LOG.error("the verifier failed on a message from {}", from, e);
        }
        return null;
    }

    /**
     * Returns whether the sender signed the message and is thus accountable for all signatures in it. A forwarded
     * message may be invalid without any fault of the sender, because keys change.
     */
    private static boolean isSignedBySender(NodeId from, Message message) {
        return message instanceof Signed<?> signed
                && signed.statement().signer().equals(from);
    }
}

package io.pbft.replica.driver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Identifies votes that the replica no longer needs, so that their signatures need not be verified. These are PREPAREs
 * for a locally prepared batch and COMMITs for a locally executed batch, with the same view and digest. All n - 1 peers
 * vote but a quorum suffices, so with n = 4 this saves two of the seven verifications per batch.
 *
 * <p>Votes below the window or far above it are also unnecessary. A rejoining replica whose state transfer target is
 * already outdated needs neither votes nor batches, because they precede the state from which it will continue.
 *
 * <p>The core would ignore all of these votes. Within the window, a vote for a <em>different</em> digest is never
 * filtered, because it may be evidence against its signer (see {@code EquivocationDetector}). Equivocation goes
 * undetected if the vote for the correct batch arrives after it is needed. This is acceptable, because evidence
 * collection is best effort.
 *
 * <p>The filter also discards batches. A faulty replica can generate keys and fill a batch with their signatures, so
 * that verifying it takes seconds and stalls ordering. A batch that may be expensive to verify is therefore discarded
 * if this replica has no use for it: if it is proposed for a different view, precedes the window, or is a body that
 * this replica has not requested from its sender.
 *
 * <p>Thread-safe. A stale read costs a verification or, at the start of a view, the retransmission of a PRE-PREPARE.
 */
public final class ObsoleteVoteFilter {
    private static final int CHEAP_REQUESTS_MAX = 8;

    /** Indexed by sequence number modulo the window size, so entries within one window never collide. */
    private final AtomicReferenceArray<@Nullable PreparedSlot> preparedSlots;

    /** The last stable checkpoint. Votes at or below it are obsolete. */
    private volatile long stableSeq;

    private volatile boolean farBehind;
    private volatile long spooledSeq = Long.MAX_VALUE;
    private volatile long view;
    private volatile long certifiedOutcomeSeq;

    /** The latest batches that this replica has requested from each peer and not received, oldest first. */
    @GuardedBy("this")
    private final Map<NodeId, Set<Digest>> requestedBatches = new HashMap<>();

    /** The latest view in which {@code seq} prepared locally, and whether it has been executed. */
    private record PreparedSlot(long seq, long view, Digest digest, boolean executed) {}

    ObsoleteVoteFilter(int window) {
        preparedSlots = new AtomicReferenceArray<>(window);
    }

    void onCheckpointStable(long seq) {
        stableSeq = Math.max(stableSeq, seq);
    }

    /** Sets whether the replica is so far behind that it will not execute the batches currently being ordered. */
    void setFarBehind(boolean now) {
        farBehind = now;
    }

    /** Admits the decisions after {@code seq} even below the window, because a state transfer will execute them. */
    void setSpooledSeq(long seq) {
        spooledSeq = seq;
    }

    void setCertifiedOutcomeSeq(long seq) {
        certifiedOutcomeSeq = seq;
    }

    void onView(long current) {
        view = Math.max(view, current);
    }

    /** Returns the view that the replica is in or is changing to. */
    public long view() {
        return view;
    }

    synchronized void onBatchesRequested(NodeId peer, List<Digest> digests) {
        Set<Digest> requested = requestedBatches.computeIfAbsent(peer, unused -> new LinkedHashSet<>());
        requested.addAll(digests);
        while (requested.size() > 2 * Limits.WINDOW_MAX) {
            requested.remove(requested.iterator().next());
        }
    }

    /**
     * Returns whether this replica has requested the batch from that peer, and forgets the request. Each request admits
     * only one response, so a peer cannot have the same expensive batch verified repeatedly. The requests are recorded
     * per peer, so a faulty peer cannot use up a request that was sent to a correct one.
     */
    private synchronized boolean takeRequest(NodeId from, Digest digest) {
        Set<Digest> requested = requestedBatches.get(from);
        return requested != null && requested.remove(digest);
    }

    private static boolean isExpensive(Batch batch) {
        return batch.requests().size() > CHEAP_REQUESTS_MAX
                || batch.requests().stream()
                        .anyMatch(request -> request.statement().client() >= Administrators.FIRST_ID);
    }

    void onPrepared(Commit ownCommit) {
        PreparedSlot before = slotAt(ownCommit.seq());
        boolean executed =
                before != null && before.executed() && before.digest().equals(ownCommit.digest());
        put(new PreparedSlot(ownCommit.seq(), ownCommit.view(), ownCommit.digest(), executed));
    }

    void onExecuted(long seq, Digest digest) {
        PreparedSlot slot = slotAt(seq);
        if (slot != null && slot.digest().equals(digest)) {
            put(new PreparedSlot(seq, slot.view(), digest, true));
        }
    }

    /** Returns whether {@code message} can be discarded, regardless of whether its signature is valid. */
    public boolean isObsolete(NodeId from, Message message) {
        if (message instanceof ProposedBatch proposed) {
            PrePrepare header = proposed.prePrepare().statement();
            // A PRE-PREPARE of the next era also has a different view, but must pass. The server keeps it until this
            // replica has entered that era. Passing it costs little, because the verifier rejects it for the current
            // era without checking the batch.
            boolean isOtherView = header.view() != view && Era.of(header.view()) == Era.of(view);
            return farBehind || ((isOtherView || header.seq() <= stableSeq) && isExpensive(proposed.batch()));
        }
        if (message instanceof Decision decision) {
            return decision.certificate().seq() <= Math.min(stableSeq, spooledSeq) && isExpensive(decision.batch());
        }
        if (message instanceof BatchBody body) {
            return !takeRequest(from, body.batch().digest()) && isExpensive(body.batch());
        }
        if (message instanceof Signed<?> any && any.statement() instanceof OutcomeVote outcome) {
            return farBehind || outcome.seq() <= certifiedOutcomeSeq;
        }
        if (!(message instanceof Signed<?> signed) || !(signed.statement() instanceof Vote vote)) {
            return false;
        }
        // Allow several windows, because the peers' windows may advance while this replica's thread is delayed.
        if (farBehind || vote.seq() <= stableSeq || vote.seq() > stableSeq + 4L * preparedSlots.length()) {
            return true;
        }
        PreparedSlot slot = slotAt(vote.seq());
        return slot != null
                && slot.view() == vote.view()
                && slot.digest().equals(vote.digest())
                && (vote instanceof Prepare || (vote instanceof Commit && slot.executed()));
    }

    private @Nullable PreparedSlot slotAt(long seq) {
        PreparedSlot slot = preparedSlots.get(indexOf(seq));
        return slot == null || slot.seq() != seq ? null : slot;
    }

    private void put(PreparedSlot slot) {
        preparedSlots.set(indexOf(slot.seq()), slot);
    }

    private int indexOf(long seq) {
        return (int) Math.floorMod(seq, (long) preparedSlots.length());
    }
}

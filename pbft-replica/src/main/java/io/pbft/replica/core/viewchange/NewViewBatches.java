package io.pbft.replica.core.viewchange;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.state.BatchFetchRound;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.ResponseQuota;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Collects the batches that a new view re-proposes, because certificates carry only digests. A replica enters a view
 * only when it has all of these batches, so that it can serve and execute every batch that it prepares. It fetches
 * missing batches from the replicas whose VIEW-CHANGEs report them as prepared. Not thread-safe.
 */
final class NewViewBatches {
    private final ReplicaState state;

    /** The batches fetched for a view that this replica has not entered yet. */
    private final TreeMap<Digest, Batch> fetchedBatches = new TreeMap<>();

    /** The batches that were requested but have not arrived, and the bytes received since that request. */
    private final TreeSet<Digest> requestedDigests = new TreeSet<>();

    private long bytesSinceRequest;
    private int fetchRound;

    NewViewBatches(ReplicaState state) {
        this.state = state;
    }

    /** Returns a batch that was fetched for a pending view, or null. */
    @Nullable
    Batch fetchedBatch(Digest digest) {
        return fetchedBatches.get(digest);
    }

    /** Returns the batch if it was fetched or is in the slot for {@code seq}, without searching the rest of the log. */
    private @Nullable Batch findInSlotOrFetched(long seq, Digest digest) {
        if (digest.equals(NewViewPlan.NULL_DIGEST)) {
            return Batch.NULL;
        }
        Slot slot = state.log.find(seq);
        return slot != null && slot.hasBatch(digest) ? slot.batch(digest) : fetchedBatches.get(digest);
    }

    private boolean isInSlotOrFetched(long seq, Digest digest) {
        Slot slot = state.log.find(seq);
        return digest.equals(NewViewPlan.NULL_DIGEST)
                || (slot != null && slot.hasBatch(digest))
                || fetchedBatches.containsKey(digest);
    }

    /**
     * Returns a batch that the new view re-proposes. The caller must have checked that {@link #missingBatches} does not
     * report it.
     */
    Batch requireBatch(long seq, Digest digest) {
        Batch near = findInSlotOrFetched(seq, digest);
        Batch batch = near != null ? near : state.log.findBatch(digest);
        return InvariantViolation.checkNotNull(batch, "a batch of the new view is missing");
    }

    /**
     * Returns the digests of the missing batches that {@code plan} re-proposes above {@code floor}. A backup needs no
     * batch below its own stable checkpoint. The new primary needs all of them, because it proposes them itself.
     */
    Map<Digest, Long> missingBatches(NewViewPlan plan, long floor) {
        TreeMap<Digest, Long> missing = new TreeMap<>();
        for (long seq = Math.max(plan.minSeq(), floor) + 1; seq <= plan.maxSeq(); seq++) {
            if (!isInSlotOrFetched(seq, plan.digest(seq))) {
                missing.put(plan.digest(seq), seq);
            }
        }
        if (!missing.isEmpty()) {
            // Search the log once for all digests, because this method runs again for every batch that arrives.
            state.log.removeHeldDigestsFrom(missing.keySet());
        }
        return missing;
    }

    /** Requests each missing batch from the replicas that prepared it. Later rounds choose among all peers. */
    void fetch(Map<Digest, Long> missing, List<Signed<ViewChange>> viewChanges, Effects out) {
        BatchFetchRound fetches = new BatchFetchRound(state, fetchRound);
        for (Digest digest : missing.keySet()) {
            List<Integer> holders = peersThatPrepared(digest, viewChanges);
            fetches.add(digest, holders.isEmpty() || fetchRound > 0 ? allPeers() : holders);
        }
        requestedDigests.clear();
        bytesSinceRequest = 0;
        // Each round starts where the previous one ended, so that unavailable batches do not block the rest.
        requestedDigests.addAll(
                fetches.send(Limits.FETCH_BATCHES_MAX, (long) fetchRound * Limits.FETCH_BATCHES_MAX, out));
    }

    private List<Integer> peersThatPrepared(Digest digest, List<Signed<ViewChange>> viewChanges) {
        List<Integer> holders = new ArrayList<>();
        for (Signed<ViewChange> vote : viewChanges) {
            boolean holds = vote.statement().prepared().stream()
                    .anyMatch(certificate -> certificate.digest().equals(digest));
            if (holds && vote.statement().replica() != state.self) {
                holders.add(vote.statement().replica());
            }
        }
        return holders;
    }

    private List<Integer> allPeers() {
        List<Integer> others = new ArrayList<>();
        for (int replica : state.members.ids()) {
            if (replica != state.self) {
                others.add(replica);
            }
        }
        return others;
    }

    /**
     * Stores a fetched batch. Returns true if the last request is complete or has reached the size limit of a response.
     * The caller then sends the next request immediately, so fetching a window of batches takes round trips rather than
     * status intervals. At most one request per peer is outstanding, for at most {@link Limits#FETCH_BATCHES_MAX}
     * batches.
     */
    boolean addFetched(Digest digest, Batch batch) {
        fetchedBatches.put(digest, batch);
        requestedDigests.remove(digest);
        bytesSinceRequest += LogSize.batchBytes(batch);
        return requestedDigests.isEmpty() || bytesSinceRequest >= ResponseQuota.BURST_BYTES;
    }

    /**
     * Starts a new round if requested batches are still missing after a status interval, so that different peers are
     * tried.
     */
    void nextRound() {
        fetchRound += requestedDigests.isEmpty() ? 0 : 1;
    }

    /** Resets the requests for a different target view, which may need other batches. Fetched batches are retained. */
    void resetRequests() {
        requestedDigests.clear();
        fetchRound = 0;
    }

    /** Discards everything once a view is entered. */
    void clear() {
        fetchedBatches.clear();
        resetRequests();
    }
}

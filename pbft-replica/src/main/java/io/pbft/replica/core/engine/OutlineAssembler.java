package io.pbft.replica.core.engine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ordering.Agreement;
import io.pbft.replica.core.ordering.EquivocationDetector;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Reconstructs a proposed batch from an {@link Outline} on a backup. The backup uses the requests that clients sent to it
 * directly, and fetches the batch from the primary if any are missing. {@link Agreement} accepts only complete,
 * verified PRE-PREPAREs, so a replica never votes without the batch (rule: spread requests). Not thread-safe.
 */
final class OutlineAssembler {
    private final ReplicaState state;
    private final Agreement agreement;
    private final EquivocationDetector equivocation;

    /**
     * The view of the last outline for each sequence number. Only the first outline per view is reconstructed, because
     * a small outline can force the replica to hash megabytes.
     */
    private final TreeMap<Long, Long> lastOutlineViewBySeq = new TreeMap<>();

    /** The PRE-PREPAREs whose batches are being fetched, by sequence number. */
    private final TreeMap<Long, Signed<PrePrepare>> prePreparesAwaitingBatch = new TreeMap<>();

    OutlineAssembler(ReplicaState state, Agreement agreement, EquivocationDetector equivocation) {
        this.state = state;
        this.agreement = agreement;
        this.equivocation = equivocation;
    }

    void onOutline(Outline outline, Effects out) {
        PrePrepare prePrepare = outline.prePrepare().statement();
        if (!isAcceptable(prePrepare)) {
            equivocation.onPrePrepareWithoutBatch(outline.prePrepare(), out);
            return;
        }
        Long before = lastOutlineViewBySeq.put(prePrepare.seq(), prePrepare.view());
        boolean isFirst = before == null || before != prePrepare.view();
        Optional<ProposedBatch> whole = isFirst ? outline.reassemble(state.spreadRequests::find) : Optional.empty();
        if (whole.isPresent()) {
            out.add(new Effect.VerifyProposedBatch(prePrepare.signer(), whole.get()));
        } else {
            prePreparesAwaitingBatch.put(prePrepare.seq(), outline.prePrepare());
            fetchBatches(List.of(outline.prePrepare()), out);
        }
    }

    private boolean isAcceptable(PrePrepare prePrepare) {
        Slot slot = state.log.find(prePrepare.seq());
        return state.isNormal()
                && prePrepare.view() == state.view()
                && state.inWindow(prePrepare.seq())
                && (slot == null || slot.prePrepareAcceptedIn(state.view()) == null);
    }

    /**
     * Retries the pending fetches. The primary serves only a few fetches per tick, and sends a large batch at most once
     * per request timeout.
     */
    void tick(Effects out) {
        lastOutlineViewBySeq.headMap(state.lowWaterMark(), true).clear();
        if (!prePreparesAwaitingBatch.isEmpty()) {
            prePreparesAwaitingBatch.values().removeIf(prePrepare -> !isAcceptable(prePrepare.statement()));
            fetchBatches(
                    prePreparesAwaitingBatch.values().stream()
                            .limit(CatchUp.RESENT_SLOTS_MAX)
                            .toList(),
                    out);
        }
    }

    private void fetchBatches(List<Signed<PrePrepare>> prePrepares, Effects out) {
        List<Digest> digests = new ArrayList<>();
        for (Signed<PrePrepare> prePrepare : prePrepares) {
            Batch batch = state.log.findBatch(prePrepare.statement().digest());
            if (batch == null) {
                digests.add(prePrepare.statement().digest());
            } else {
                onBatch(batch, out);
            }
        }
        if (!digests.isEmpty()) {
            out.add(new Effect.Send(ReplicaState.replicaNode(state.primary()), new BatchFetch(digests)));
        }
    }

    /** Handles a verified batch and returns whether an outline was waiting for it. */
    boolean onBatch(Batch batch, Effects out) {
        boolean wanted = false;
        for (Signed<PrePrepare> prePrepare : List.copyOf(prePreparesAwaitingBatch.values())) {
            if (prePrepare.statement().digest().equals(batch.digest()) && isAcceptable(prePrepare.statement())) {
                wanted = true;
                prePreparesAwaitingBatch.remove(prePrepare.statement().seq());
                state.reportEvent(
                        out,
                        CoreEvent.BATCH_FETCHED,
                        prePrepare.statement().seq(),
                        batch.digest().toString());
                agreement.onPrePrepare(new ProposedBatch(prePrepare, batch), out);
            }
        }
        return wanted;
    }
}

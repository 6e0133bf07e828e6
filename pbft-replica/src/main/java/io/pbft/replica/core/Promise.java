package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A statement that binds the replica once it is sent. The driver signs it and journals it with the evidence that
 * justifies it. The driver then sends it to all peers and delivers it back to the core as {@link Input.Received}.
 *
 * <p>Promises are journaled in the order in which the core made them. A promise is normally sent and delivered back
 * only after it is durable, so the replica cannot forget a vote that any quorum has counted. The exceptions are PRE-
 * PREPAREs and PREPAREs that a durable {@link Reservation} covers. They are sent immediately and may overtake earlier
 * promises that are still waiting for the disk.
 */
public sealed interface Promise {
    /**
     * The primary's PRE-PREPARE for a new batch. It is sent and delivered back as a {@link ProposedBatch}.
     *
     * @param heldByBackup for each backup, the digests of the requests that it already has and that can be omitted
     */
    record SendPrePrepare(PrePrepare prePrepare, Batch batch, Map<Integer, Set<Digest>> heldByBackup)
            implements Promise {}

    /**
     * A PREPARE. Its evidence is the PRE-PREPARE with its batch. In a new view the PRE-PREPARE comes from the
     * NEW-VIEW, and the batch was either available locally or fetched by its digest.
     */
    record SendPrepare(Prepare prepare, ProposedBatch proposedBatch) implements Promise {}

    /**
     * A COMMIT. Its evidence is the prepared certificate.
     *
     * @param proposedBatch the batch if this replica did not vote for it; otherwise empty, because it is already in the
     *     journal
     */
    record SendCommit(Commit commit, PreparedCertificate certificate, Optional<ProposedBatch> proposedBatch)
            implements Promise {}

    /** A CHECKPOINT for a state that is already durable. */
    record SendCheckpoint(Checkpoint checkpoint) implements Promise {}

    /**
     * An OUTCOME, which is a vote for a batch's outcome or the announcement of an accepted repair. The vote itself is
     * not journaled, because that outcome or repair is already stored, and a restarted replica derives the same vote
     * from it. The vote still waits until all earlier entries are durable.
     */
    record SendOutcome(OutcomeVote vote) implements Promise {}

    /** A VIEW-CHANGE. The replica never votes in a lower view afterwards. */
    record SendViewChange(ViewChange viewChange) implements Promise {}

    /**
     * The new primary's NEW-VIEW. The driver signs each PRE-PREPARE and then the whole message.
     *
     * @param prePrepares the set O of the paper
     * @param batches the batches of O in the same order, which are journaled with the NEW-VIEW
     */
    record SendNewView(
            long view, List<Signed<ViewChange>> viewChanges, List<PrePrepare> prePrepares, List<Batch> batches)
            implements Promise {
        public SendNewView {
            viewChanges = List.copyOf(viewChanges);
            prePrepares = List.copyOf(prePrepares);
            batches = List.copyOf(batches);
        }
    }

    /**
     * Records that a backup entered a view. Nothing is sent or delivered back. Because promises are journaled in order,
     * this record is durable no later than any vote in that view.
     */
    record EnterView(Signed<NewView> newView) implements Promise {}
}

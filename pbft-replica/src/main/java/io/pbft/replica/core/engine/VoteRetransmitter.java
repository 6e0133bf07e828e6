package io.pbft.replica.core.engine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Resends this replica's PRE-PREPAREs, PREPAREs and COMMITs if execution has stalled. Not thread-safe. */
final class VoteRetransmitter {
    private final ReplicaState state;

    VoteRetransmitter(ReplicaState state) {
        this.state = state;
    }

    /** Resends this replica's votes for the first {@code max} unexecuted slots. */
    void retransmit(int max, Effects out) {
        int repeated = 0;
        for (Slot slot : state.log.unexecutedSlots()) {
            if (repeated++ == max) {
                return;
            }
            Signed<PrePrepare> accepted = slot.prePrepareAcceptedIn(state.view());
            if (accepted != null && accepted.statement().replica() == state.self) {
                broadcast(prePrepareOrOutline(slot.proposedBatch(accepted)), out);
            }
            broadcast(slot.prepares.voteOf(state.self, state.view()), out);
            if (slot.lastCommitView() != Slot.NO_VIEW) {
                broadcast(slot.commits.voteOf(state.self, slot.lastCommitView()), out);
            }
        }
    }

    /**
     * Returns the message with which to resend a PRE-PREPARE. A large PRE-PREPARE may still be in transit, and a second copy
     * would delay everything behind it. Its outline is sent instead, and a backup that still lacks the batch fetches it
     * (rule: slow links).
     */
    private Message prePrepareOrOutline(ProposedBatch proposed) {
        if (!state.isLargeMessage(LogSize.batchBytes(proposed.batch())) || !state.supportsProtocolVersion2()) {
            return proposed;
        }
        Set<Digest> all = new TreeSet<>();
        proposed.batch()
                .requests()
                .forEach(request -> all.add(request.statement().digest()));
        return Outline.of(proposed, all);
    }

    private static void broadcast(@Nullable Message message, Effects out) {
        if (message != null) {
            out.add(new Effect.Broadcast(message));
        }
    }
}

package io.pbft.replica.core.viewchange;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.state.AnswerQuota;
import io.pbft.replica.core.state.BatchQuestions;
import io.pbft.replica.core.state.LogSize;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.Slot;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The batches that a view proposes again. Certificates carry digests. A view is entered only with every such batch at hand, so
 * that what a replica prepares it can show and execute; missing ones are fetched from replicas whose VIEW-CHANGE says they had
 * prepared. NOT thread-safe.
 */
final class NewViewBatches {
    private final ReplicaState state;

    /** Batches that came for a view that is not entered yet. */
    private final TreeMap<Digest, Batch> fetched = new TreeMap<>();

    /** Batches that were asked for and have not come; bytes that have come since they were asked for. */
    private final TreeSet<Digest> asked = new TreeSet<>();

    private long bytesSinceAsked;
    private int rounds;

    NewViewBatches(ReplicaState state) {
        this.state = state;
    }

    /** One that came for a view that is not entered yet, or null. */
    @Nullable
    Batch fetched(Digest digest) {
        return fetched.get(digest);
    }

    /** The batch, where it was fetched, or is known for this number. */
    private @Nullable Batch near(long seq, Digest digest) {
        if (digest.equals(NewViewPlan.NULL_DIGEST)) {
            return Batch.NULL;
        }
        Slot slot = state.slots.get(seq);
        return slot != null && slot.has(digest) ? slot.batch(digest) : fetched.get(digest);
    }

    private boolean isNear(long seq, Digest digest) {
        Slot slot = state.slots.get(seq);
        return digest.equals(NewViewPlan.NULL_DIGEST)
                || (slot != null && slot.has(digest))
                || fetched.containsKey(digest);
    }

    /** A batch that is not {@link #missing}. */
    Batch held(long seq, Digest digest) {
        Batch near = near(seq, digest);
        Batch batch = near != null ? near : state.batch(digest);
        return InvariantViolation.present(batch, "a view is entered with all its batches");
    }

    /**
     * The digests of batches that {@code plan} proposes again above {@code floor} and that are not here. A backup needs none
     * behind its own stable checkpoint; a new primary proposes everything itself, with its batch.
     */
    Map<Digest, Long> missing(NewViewPlan plan, long floor) {
        TreeMap<Digest, Long> missing = new TreeMap<>();
        for (long seq = Math.max(plan.minSeq(), floor) + 1; seq <= plan.maxSeq(); seq++) {
            if (!isNear(seq, plan.digest(seq))) {
                missing.put(plan.digest(seq), seq);
            }
        }
        if (!missing.isEmpty()) {
            // Once for all of them: a window of batches that are missing is looked at anew with each that comes.
            state.forgetHeld(missing.keySet());
        }
        return missing;
    }

    /** Asks for each missing batch those that have prepared it; from the second round on, everybody. */
    void fetch(Map<Digest, Long> missing, List<Signed<ViewChange>> viewChanges, Effects out) {
        BatchQuestions questions = new BatchQuestions(state, rounds);
        for (Digest digest : missing.keySet()) {
            List<Integer> holders = holders(digest, viewChanges);
            questions.ask(digest, holders.isEmpty() || rounds > 0 ? others() : holders);
        }
        asked.clear();
        bytesSinceAsked = 0;
        // Each round begins where the one before ended, so that batches that nobody sends do not block the others.
        asked.addAll(questions.send(Limits.FETCH_BATCHES_MAX, (long) rounds * Limits.FETCH_BATCHES_MAX, out));
    }

    private List<Integer> holders(Digest digest, List<Signed<ViewChange>> viewChanges) {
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

    private List<Integer> others() {
        List<Integer> others = new ArrayList<>();
        for (int replica : state.members.ids()) {
            if (replica != state.self) {
                others.add(replica);
            }
        }
        return others;
    }

    /**
     * Keeps a missing batch that came. Returns whether what was asked for last has come, or as much of it as an answer may
     * hold: then the next question goes out at once, and a window of batches takes round trips, not status intervals. There
     * are never more than one question to each replica under way, of {@link Limits#FETCH_BATCHES_MAX} batches at most.
     */
    boolean keep(Digest digest, Batch batch) {
        fetched.put(digest, batch);
        asked.remove(digest);
        bytesSinceAsked += LogSize.bytes(batch);
        return asked.isEmpty() || bytesSinceAsked >= AnswerQuota.BYTES_MAX;
    }

    /** What was asked for has not come for a status interval: the next questions skip those that do not answer. */
    void nextRound() {
        rounds += asked.isEmpty() ? 0 : 1;
    }

    /** Another view is wanted: it may lack other batches. What has come stays. */
    void forgetQuestions() {
        asked.clear();
        rounds = 0;
    }

    /** A view was entered. */
    void clear() {
        fetched.clear();
        forgetQuestions();
    }
}

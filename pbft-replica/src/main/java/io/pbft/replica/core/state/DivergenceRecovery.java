package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The way out where more than f replicas have another state than the others: they ran another version of the
 * application, or a disk and a program failed together. Then no quorum vouches for one state, no checkpoint becomes
 * stable, and the window fills up. docs/explanation/differences.md has the argument. NOT thread-safe.
 *
 * <pre>
 *   h                                  h + L - K       h + L
 *   |--- K --- K --- K: vouched for, ----|--------------|
 *   |    each for two states             |  nobody has vouched for these: a null request at one asks for a checkpoint
 *   there ^ a replica that started again since goes back to here, and executes all of it anew
 * </pre>
 *
 * <p>No replica vouches for two states at one number, so they agree again at a new one.
 */
public final class DivergenceRecovery {
    /** Status intervals without execution after which something is done about it. */
    static final int PATIENCE_INTERVALS = 3;

    private final ReplicaState state;
    private final CheckpointVotes votes;

    /**
     * Whether the state was made, at least in part, by an earlier process, or by others and is not certified: perhaps
     * by another version of the application.
     */
    private boolean mayGoBack;

    private long notedSeq;
    private long idleIntervals;
    private long awaited;

    public DivergenceRecovery(ReplicaState state, CheckpointVotes votes) {
        this.state = state;
        this.votes = votes;
    }

    /** Up to where a primary proposes: the last checkpoint interval of the window stays free. */
    public static long usualEnd(ReplicaState state) {
        return usualEnd(state, state.stable.seq());
    }

    /** The same for one whose window begins at {@code stable}. In front of a border a whole interval stays free as well. */
    public static long usualEnd(ReplicaState state, long stable) {
        return Math.min(stable + state.parameters.window(), state.border()) - state.parameters.checkpointInterval();
    }

    /**
     * Whether {@code stable} is so near to the border that nothing but null requests lies between. They change no
     * state: whoever has the one that was proven at {@code stable} has the right one at the border. Nobody may vouch
     * twice there, and there is no number behind it to agree at, so all have to be of one mind before.
     */
    public static boolean leadsToBorder(ReplicaState state, long stable) {
        return state.isEnding() && stable >= state.border() - state.parameters.checkpointInterval();
    }

    /** Whether there may be a checkpoint at {@code seq}: at each multiple of K, and behind the usual end of the window. */
    public static boolean mayHaveCheckpoint(ReplicaState state, long seq) {
        return state.config.isCheckpoint(seq) || seq > usualEnd(state);
    }

    /** Whether {@code batch} asks for a checkpoint: one behind the usual end of the window is there for nothing else. */
    public static boolean isTry(ReplicaState state, long seq, Batch batch) {
        return seq > usualEnd(state) && batch.requests().isEmpty();
    }

    private long nextCheckpoint() {
        long next = state.lastExecuted + 1;
        long usual = state.config.checkpointFrom(next);
        return usual <= usualEnd(state) ? usual : next;
    }

    /** The state was made by an earlier process or by others, and there is a stable checkpoint to go back to. */
    public void begunByAnother() {
        mayGoBack = true;
    }

    /**
     * After each status interval.
     *
     * @param idle whether nothing was executed in it
     * @param owesWord whether the others do not know which state this replica has: then it needs a number to tell them. One
     *     that has told them needs none, however long the split lasts, so that the free numbers are there once all agree
     * @return whether to go back to the last stable checkpoint now
     */
    public boolean goesBack(boolean idle, boolean owesWord, Effects out) {
        CheckpointVotes.@Nullable Split split = votes.split(state.quorum.quorum(), state.lastExecuted);
        if (split == null) {
            idleIntervals = 0;
            awaited = 0;
            return false;
        }
        idleIntervals = idle ? idleIntervals + 1 : 0;
        if (idleIntervals < PATIENCE_INTERVALS) {
            return false;
        }
        if (notedSeq < split.seq()) {
            notedSeq = split.seq();
            state.note(out, CoreEvent.STATES_DIFFER, split.seq(), describe(split.states()));
        }
        if (mayGoBack) {
            mayGoBack = false;
            idleIntervals = 0;
            return true;
        }
        if (owesWord && awaited <= state.lastExecuted) {
            idleIntervals = 0;
            awaited = nextCheckpoint();
        }
        return false;
    }

    private static String describe(Map<Digest, List<Integer>> states) {
        return states.entrySet().stream()
                .map(entry -> (entry.getValue().size() == 1 ? "replica " : "replicas ")
                        + entry.getValue().stream().map(String::valueOf).collect(Collectors.joining(", "))
                        + (entry.getValue().size() == 1 ? " has state " : " have state ")
                        + entry.getKey())
                .collect(Collectors.joining("; "));
    }

    /** The checkpoint at which this replica wants to find out whether all agree again; 0: none. */
    public long awaited() {
        return awaited > state.lastExecuted ? awaited : 0;
    }
}

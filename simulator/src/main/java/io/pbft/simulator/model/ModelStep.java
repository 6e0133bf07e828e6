package io.pbft.simulator.model;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.util.List;

/**
 * One action of a correct replica in {@code spec/Pbft.tla}, with all its arguments. A batch is represented by its
 * digest in hexadecimal. Each line of a trace is one step in JSON.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "step")
@JsonSubTypes({
    @JsonSubTypes.Type(value = ModelStep.Propose.class, name = "PRE-PREPARE"),
    @JsonSubTypes.Type(value = ModelStep.Prepare.class, name = "PREPARE"),
    @JsonSubTypes.Type(value = ModelStep.Commit.class, name = "COMMIT"),
    @JsonSubTypes.Type(value = ModelStep.Execute.class, name = "execute"),
    @JsonSubTypes.Type(value = ModelStep.AwaitJarChange.class, name = "jar"),
    @JsonSubTypes.Type(value = ModelStep.SendCheckpoint.class, name = "CHECKPOINT"),
    @JsonSubTypes.Type(value = ModelStep.Stabilize.class, name = "stable"),
    @JsonSubTypes.Type(value = ModelStep.Install.class, name = "install"),
    @JsonSubTypes.Type(value = ModelStep.LeaveView.class, name = "VIEW-CHANGE"),
    @JsonSubTypes.Type(value = ModelStep.SendNewView.class, name = "NEW-VIEW"),
    @JsonSubTypes.Type(value = ModelStep.EnterView.class, name = "enter"),
    @JsonSubTypes.Type(value = ModelStep.Restart.class, name = "start"),
    @JsonSubTypes.Type(value = ModelStep.LoseDisk.class, name = "rejoin"),
    @JsonSubTypes.Type(value = ModelStep.EnterEra.class, name = "era")
})
public sealed interface ModelStep {
    /** Returns the ID of the acting replica. */
    int by();

    /** Describes the step as the predicate of a sentence about its replica. */
    default String describe() {
        return switch (this) {
            case Propose s -> "sent a PRE-PREPARE for sequence number " + s.seq() + " in view " + s.view();
            case Prepare s -> "sent a PREPARE for sequence number " + s.seq() + " in view " + s.view();
            case Commit s -> "sent a COMMIT for sequence number " + s.seq() + " in view " + s.view();
            case Execute s -> "executed sequence number " + s.seq();
            case SendCheckpoint s -> "sent a CHECKPOINT for sequence number " + s.seq();
            case AwaitJarChange s -> "took checkpoint " + s.seq() + " before the change of a jar";
            case Stabilize s -> "marked checkpoint " + s.seq() + " as stable";
            case Install s -> "installed checkpoint " + s.seq();
            case LeaveView s -> "sent a VIEW-CHANGE for view " + s.change().view();
            case SendNewView s -> "sent a NEW-VIEW for view " + s.view();
            case EnterView s -> "entered view " + s.view();
            case Restart s -> "restarted at sequence number " + s.executed() + " with stable checkpoint " + s.stable();
            case EnterEra s -> "entered era " + s.era();
            case LoseDisk _ -> "lost its disk";
        };
    }

    /** A PRE-PREPARE, PREPARE or COMMIT. */
    sealed interface Vote extends ModelStep {
        long view();

        long seq();
    }

    /** PRE-PREPARE of a new batch by the primary of {@code view}. */
    record Propose(int by, long view, long seq, String batch) implements Vote {}

    record Prepare(int by, long view, long seq, String batch) implements Vote {}

    record Commit(int by, long view, long seq, String batch) implements Vote {}

    /** Executes the batch at the next sequence number. */
    record Execute(int by, long seq, String batch) implements ModelStep {}

    /** CHECKPOINT. */
    record SendCheckpoint(int by, long seq) implements ModelStep {}

    /** Takes a checkpoint at {@code seq} that the change of a jar may require. The specification has no jars. */
    record AwaitJarChange(int by, long seq) implements ModelStep {}

    /** The window begins at the stable checkpoint {@code seq}. */
    record Stabilize(int by, long seq) implements ModelStep {}

    /** Replaces the local state with the state at {@code seq}. */
    record Install(int by, long seq) implements ModelStep {}

    /** VIEW-CHANGE. */
    record LeaveView(ViewChangeSummary change) implements ModelStep {
        @Override
        public int by() {
            return change.by();
        }
    }

    /** NEW-VIEW. Its sender also enters the view. */
    record SendNewView(int by, long view, List<ViewChangeSummary> viewChanges, ViewPlan begins) implements ModelStep {
        public SendNewView {
            viewChanges = List.copyOf(viewChanges);
        }
    }

    /** A backup enters a view. */
    record EnterView(int by, long view, List<ViewChangeSummary> viewChanges, ViewPlan begins) implements ModelStep {
        public EnterView {
            viewChanges = List.copyOf(viewChanges);
        }
    }

    /**
     * A process starts from the data on its disk.
     *
     * @param executed the sequence number of the recovered state
     * @param stable the start of the log window
     * @param reservedView the view in which it may have sent unrecorded votes up to {@code reservedUpTo}
     * @param interval the checkpoint interval of this process
     * @param window the size of the log window
     * @param kept the sequence numbers in its view for which it recovered its PRE-PREPAREs and PREPAREs, in ascending
     *     order
     */
    record Restart(
            int by,
            long executed,
            long stable,
            long reservedView,
            long reservedUpTo,
            int interval,
            int window,
            List<Long> kept)
            implements ModelStep {
        public Restart {
            kept = List.copyOf(kept);
        }
    }

    /** A process starts without its disk. The model treats the replica as Byzantine from then on. */
    record LoseDisk(int by) implements ModelStep {}

    /**
     * A process starts in an era after the first.
     *
     * @param view the first view of the era
     * @param base the initial checkpoint of the era, which is the boundary of the previous era
     */
    record EnterEra(int by, long era, long view, long base, List<Integer> members, int interval, int window)
            implements ModelStep {
        public EnterEra {
            members = List.copyOf(members);
        }

        /** Returns whether {@code other} describes the era identically. */
        boolean agreesWith(EnterEra other) {
            return equals(
                    new EnterEra(by, other.era, other.view, other.base, other.members, other.interval, other.window));
        }
    }

    /**
     * A VIEW-CHANGE, with its stable checkpoint and one certificate per prepared sequence number, in ascending order.
     */
    record ViewChangeSummary(int by, long view, long stable, List<Certificate> prepared) {
        public ViewChangeSummary {
            prepared = List.copyOf(prepared);
        }
    }

    /** A prepared certificate. */
    record Certificate(long seq, long view, String batch) {}

    /** The initial content of a view: a stable checkpoint and the batches for the following sequence numbers. */
    record ViewPlan(long stable, List<String> batches) {
        public ViewPlan {
            batches = List.copyOf(batches);
        }

        long lastSeq() {
            return stable + batches.size();
        }
    }
}

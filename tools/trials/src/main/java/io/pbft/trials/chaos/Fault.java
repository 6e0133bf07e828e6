package io.pbft.trials.chaos;

import java.util.EnumSet;
import java.util.List;
import java.util.Locale;

/**
 * One fault of the schedule.
 *
 * @param target the affected replica, counted from the primary at the start of the episode
 * @param argument the behavior of a Byzantine replica or the seconds of a clock step, and otherwise empty
 */
record Fault(Kind kind, int target, String argument) {
    /** The kinds of fault, including the operator's procedures. */
    enum Kind {
        KILL,
        POWER_CUT,
        FREEZE,
        PARTITION,
        /** The replica reaches the clients, but cannot send to its peers. */
        PARTIAL_PARTITION,
        CLOCK_STEP,
        FULL_DISK,
        CORRUPT_STATE,
        CORRUPT_LEDGER,
        CORRUPT_JOURNAL,
        LOST_DISK,
        BYZANTINE,
        RECOVERY,
        ADMIT,
        EXPEL,
        REPLACE;

        /** The kinds that cannot make a replica contradict its votes, so that any number may be combined safely. */
        static final List<Kind> OUTAGES = List.of(KILL, POWER_CUT, FREEZE, PARTITION);

        boolean endsProcess() {
            return !EnumSet.of(FREEZE, PARTITION, PARTIAL_PARTITION, CLOCK_STEP, ADMIT)
                    .contains(this);
        }

        boolean changesMembers() {
            return this == ADMIT || this == EXPEL || this == REPLACE;
        }

        /** Returns whether the operator needs the other replicas to be healthy at the start or the end of the fault. */
        boolean needsOperator() {
            return this == BYZANTINE || this == RECOVERY || changesMembers();
        }

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    String describe() {
        return kind.label()
                + (argument.isEmpty() ? "" : "=" + argument)
                + (kind == Kind.ADMIT ? "" : "@primary+" + target);
    }
}

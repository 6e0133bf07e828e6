package io.pbft.simulator;

import io.pbft.simulator.workload.WorkloadVersions;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A scheduled fault of a replica, a client or the cluster.
 *
 * @param targetId the ID of the affected replica, client, administrator or version, depending on the kind; 0 for the
 *     cluster
 * @param untilMicros the end of a fault that has a duration; otherwise equal to {@code atMicros}
 * @param argument the additional value described by {@link Kind#syntax}; empty for most kinds
 */
public record NodeFault(Kind kind, int targetId, long atMicros, long untilMicros, String argument) {
    /** The highest numbers of clients and administrators in a run. */
    static final int CLIENTS_MAX = 1_000;

    static final int ADMINISTRATORS_MAX = 8;

    /** The target of a fault. */
    private enum Target {
        REPLICA,
        CLIENT,
        ADMINISTRATOR,
        VERSION,
        CLUSTER
    }

    /** The syntax of an option's value. */
    private enum Syntax {
        MOMENT("NODE@TIME"),
        SPAN("NODE@FROM..TO"),
        STEP("NODE@TIME=STEP"),
        SETTINGS("TIME=FIELD=NUMBER[,FIELD=NUMBER...]");

        private final String text;

        Syntax(String text) {
            this.text = text;
        }
    }

    /** The effect on the replica, used to count faulty replicas. */
    enum Impact {
        /** The replica is unaffected. */
        NONE,
        /** The replica is down until it is restarted. */
        DOWN,
        /** The replica is running again. */
        UP,
        /** The disk lost or corrupted journaled messages, so the replica counts as faulty from now on. */
        DISK_CORRUPT,
        /** Like {@link #DISK_CORRUPT}, but the replica is running again. */
        DISK_LOST;

        boolean affectsDisk() {
            return this == DISK_CORRUPT || this == DISK_LOST;
        }
    }

    /**
     * The kinds of fault. The command line, the minimizer and campaigns all use this list, and {@link FaultSchedule}
     * does not compile unless it handles every kind.
     */
    public enum Kind {
        /** Kills the process. Data that is not durable is lost. */
        CRASH("--crash", Target.REPLICA, Syntax.MOMENT, Impact.DOWN),
        /** Shuts the process down gracefully. */
        STOP("--stop", Target.REPLICA, Syntax.MOMENT, Impact.DOWN),
        RESTART("--restart", Target.REPLICA, Syntax.MOMENT, Impact.UP),
        PAUSE("--pause", Target.REPLICA, Syntax.SPAN, Impact.NONE),
        /** Stops the replica and restarts it in rejoin mode with an empty disk. */
        LOSE_DISK("--lose-disk", Target.REPLICA, Syntax.MOMENT, Impact.DISK_LOST),
        /** Stops the replica and restarts it in rejoin mode with an empty journal. Its state and ledger survive. */
        LOSE_JOURNAL("--lose-journal", Target.REPLICA, Syntax.MOMENT, Impact.DISK_LOST),
        /** Runs a wrong version of the service, whose state diverges. At the end, restarts it with the right version. */
        DIVERGE("--diverge", Target.REPLICA, Syntax.SPAN, Impact.NONE),
        /** Makes every client complete its writes on the reply of this replica alone. */
        TRUST_REPLICA("--trust-replica", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Flips a byte in the next write. The disk is untrusted from then on. */
        CORRUPT_DISK("--corrupt-disk", Target.REPLICA, Syntax.MOMENT, Impact.DISK_CORRUPT),
        /** Makes occasional writes overwrite the wrong location. The disk is untrusted from then on. */
        MISDIRECT_DISK("--misdirect-disk", Target.REPLICA, Syntax.MOMENT, Impact.DISK_CORRUPT),
        /** Makes writes and fsyncs fail. The replica halts, and restarts when the fault ends. */
        FAIL_DISK("--fail-disk", Target.REPLICA, Syntax.SPAN, Impact.NONE),
        /** Makes writes 10 to 100 times slower. */
        SLOW_DISK("--slow-disk", Target.REPLICA, Syntax.SPAN, Impact.NONE),
        /** Delays the writes of the state store until the fault ends. The journal is not affected. */
        STALL_STATE("--stall-state", Target.REPLICA, Syntax.SPAN, Impact.NONE),
        /** Steps the replica's clock forward or backward. */
        STEP_CLOCK("--step-clock", Target.REPLICA, Syntax.STEP, Impact.NONE),
        /**
         * Changes the parameters and the number of clients in every replica's configuration, like {@code pbft params
         * set}. Has no effect unless all replicas are stopped.
         */
        CONFIGURE("--configure", Target.CLUSTER, Syntax.SETTINGS, Impact.NONE),
        STEP_CLIENT_CLOCK("--step-client-clock", Target.CLIENT, Syntax.STEP, Impact.NONE),
        /** Restarts the client with the same key. Its outstanding requests are abandoned. */
        RESTART_CLIENT("--restart-client", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Starts the client and has administrators register it. Clients with higher IDs are also absent until then. */
        ADD_CLIENT("--add-client", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Has administrators revoke the client, which continues to send requests. */
        REVOKE_CLIENT("--revoke-client", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Has administrators rotate the client's key. The client restarts with the new key and the old key leaks. */
        ROTATE_CLIENT("--rotate-client", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Has administrators change the client's permissions. */
        CHANGE_RIGHTS("--change-rights", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Rotates an administrator's key. The old key leaks. */
        ROTATE_ADMINISTRATOR("--rotate-administrator", Target.ADMINISTRATOR, Syntax.MOMENT, Impact.NONE),
        /** Has administrators activate an application version. See {@link io.pbft.simulator.workload.WorkloadVersions}. */
        ACTIVATE_VERSION("--activate-version", Target.VERSION, Syntax.MOMENT, Impact.NONE),
        /** Has administrators replace the replica. The old replica shuts down afterwards. */
        REPLACE_REPLICA("--replace-replica", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Has administrators rotate the replica's key. */
        ROTATE_REPLICA("--rotate-replica", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Has the replica's recovery agent replace its key and discard its disk. Enables proactive recovery first. */
        RECOVER_REPLICA("--recover-replica", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Gives the replica's present key to an attacker, who keeps it and forges decisions with all stolen keys. */
        BREAK_IN("--break-in", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Gives the replica's recovery key to an attacker, who submits plans that this key must not authorize. */
        STEAL_RECOVERY_KEY("--steal-recovery-key", Target.REPLICA, Syntax.MOMENT, Impact.NONE),
        /** Has administrators change parameters while the replicas run. */
        CHANGE_PARAMETERS("--change-parameters", Target.CLUSTER, Syntax.SETTINGS, Impact.NONE),
        /** Has administrators give the client a storage quota. See {@link io.pbft.simulator.workload.QuotaApplication}. */
        SET_QUOTA("--set-quota", Target.CLIENT, Syntax.MOMENT, Impact.NONE),
        /** Gives the replica the service's later pinned jars. Without this event, it has them from the start. */
        INSTALL_JARS("--install-jars", Target.REPLICA, Syntax.MOMENT, Impact.NONE);

        private final String option;
        private final Target target;
        private final Syntax syntax;
        private final Impact impact;

        Kind(String option, Target target, Syntax syntax, Impact impact) {
            this.option = option;
            this.target = target;
            this.syntax = syntax;
            this.impact = impact;
        }

        /** Returns the kind that the command-line option {@code option} selects. */
        public static Optional<Kind> of(String option) {
            return Arrays.stream(values())
                    .filter(kind -> kind.option.equals(option))
                    .findFirst();
        }

        /** Returns whether the fault has a duration. */
        public boolean hasDuration() {
            return syntax == Syntax.SPAN;
        }

        public boolean targetsReplica() {
            return target == Target.REPLICA;
        }

        boolean targetsClient() {
            return target == Target.CLIENT;
        }

        /** Returns the number of possible targets. */
        int targetCount(int replicas, int clients) {
            return switch (target) {
                case REPLICA -> replicas;
                case CLIENT -> clients;
                case ADMINISTRATOR -> ADMINISTRATORS_MAX;
                case VERSION -> WorkloadVersions.VERSION_MAX + 1;
                case CLUSTER -> 1;
            };
        }

        /** Returns whether this is an administrative change or a theft of keys, both of which need administrators. */
        public boolean needsAdministrators() {
            return switch (this) {
                case ADD_CLIENT,
                        REVOKE_CLIENT,
                        ROTATE_CLIENT,
                        CHANGE_RIGHTS,
                        ROTATE_ADMINISTRATOR,
                        ACTIVATE_VERSION,
                        SET_QUOTA,
                        BREAK_IN,
                        STEAL_RECOVERY_KEY -> true;
                default -> endsEra();
            };
        }

        /** Returns whether a run with organizations supports the fault. They propose only changes to clients and services. */
        boolean worksUnderCharter() {
            return switch (this) {
                case ADD_CLIENT, REVOKE_CLIENT, ROTATE_CLIENT, CHANGE_RIGHTS, ACTIVATE_VERSION -> true;
                default -> this != CONFIGURE && !needsAdministrators();
            };
        }

        /** Returns whether the change starts a new era. */
        public boolean endsEra() {
            return this == REPLACE_REPLICA
                    || this == ROTATE_REPLICA
                    || this == CHANGE_PARAMETERS
                    || this == RECOVER_REPLICA;
        }

        /** Returns whether the replica loses its journal and has to rejoin. */
        public boolean losesJournal() {
            return impact == Impact.DISK_LOST;
        }

        public String option() {
            return option;
        }

        /** Returns the syntax of the option's value. */
        String syntax() {
            return syntax.text.replace("NODE", target.name());
        }

        Impact impact() {
            return impact;
        }
    }

    NodeFault(Kind kind, int targetId, long atMicros, long untilMicros) {
        this(kind, targetId, atMicros, untilMicros, "");
    }

    static NodeFault parse(Kind kind, String text, int nodes) {
        int at = text.indexOf('@');
        if (at < 0 && kind.target != Target.CLUSTER) {
            throw new OptionError(kind.option, kind.syntax() + ", the time " + OptionText.TIME_FORMAT_HINT, text);
        }
        int node = kind.target == Target.CLUSTER
                ? 0
                : OptionText.parseInt(kind.option, text.substring(0, at), 0, nodes - 1);
        String rest = text.substring(at + 1);
        if (kind.hasDuration()) {
            long[] interval = OptionText.interval(kind.option, rest);
            return new NodeFault(kind, node, interval[0], interval[1]);
        }
        int equals = rest.indexOf('=');
        boolean hasArgument = kind.syntax != Syntax.MOMENT;
        if (hasArgument != equals > 0) {
            throw new OptionError(kind.option, kind.syntax(), text);
        }
        long micros = OptionText.parseMicros(kind.option, hasArgument ? rest.substring(0, equals) : rest);
        String argument = hasArgument ? rest.substring(equals + 1) : "";
        NodeFault fault = new NodeFault(kind, node, micros, micros, argument);
        switch (kind.syntax) {
            case STEP -> fault.clockStepMicros();
            case SETTINGS -> fault.settings();
            case MOMENT, SPAN -> {}
        }
        return fault;
    }

    /** Returns the size of a clock step. A negative value sets the clock back. */
    long clockStepMicros() {
        boolean back = argument.startsWith("-");
        long micros = OptionText.parseMicros(
                kind.option, back || argument.startsWith("+") ? argument.substring(1) : argument);
        return back ? -micros : micros;
    }

    /** Returns the fields that {@link Kind#CONFIGURE} or {@link Kind#CHANGE_PARAMETERS} changes. */
    Map<String, Integer> settings() {
        Map<String, Integer> settings = new TreeMap<>();
        for (String field : argument.split(",", -1)) {
            int equals = field.indexOf('=');
            String name = equals < 0 ? field : field.substring(0, equals);
            if (equals < 0 || !ParameterFields.isFieldName(name)) {
                throw new OptionError(
                        kind.option,
                        kind.syntax() + " with only fields of --parameters (replace clients=N with --add-client)",
                        field);
            }
            settings.put(
                    name, OptionText.parseInt(kind.option, field.substring(equals + 1), 0, ParameterFields.VALUE_MAX));
        }
        return settings;
    }

    @Override
    public String toString() {
        String time = kind.hasDuration() ? OptionText.interval(atMicros, untilMicros) : OptionText.formatTime(atMicros);
        return (kind.target == Target.CLUSTER ? "" : targetId + "@")
                + time
                + (argument.isEmpty() ? "" : "=" + argument);
    }
}

package io.pbft.simulator;

import io.pbft.simulator.workload.Versions;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A fault of one replica, one client, or the cluster, at a time that the options give.
 *
 * @param replica the number of the replica, or of the client where the kind is one of clients; 0 where it is done to the cluster
 * @param untilMicros the end of what lasts; equal to {@code atMicros} otherwise
 * @param argument what else the kind needs, as its {@link Kind#form} writes it; empty for most
 */
public record NodeFault(Kind kind, int replica, long atMicros, long untilMicros, String argument) {
    /** What it happens to. */
    private enum Of {
        REPLICA,
        CLIENT,
        ADMINISTRATOR,
        VERSION,
        CLUSTER
    }

    /** The form of an option's value. */
    private enum Form {
        MOMENT("NODE@TIME"),
        SPAN("NODE@FROM..TO"),
        STEP("NODE@TIME=STEP"),
        SETTINGS("TIME=FIELD=NUMBER[,FIELD=NUMBER...]");

        private final String text;

        Form(String text) {
            this.text = text;
        }
    }

    /** The effect on the replica, for the count of faulty ones. */
    enum Harm {
        /** It is as correct as before. */
        NONE,
        /** It is down until something starts it. */
        DOWN,
        /** It is up again. */
        UP,
        /** Its disk lost or damaged what it had promised: from then on it counts as faulty. */
        DISK_SPOILT,
        /** Likewise, and it is up again. */
        DISK_LOST;

        boolean isOfDisk() {
            return this == DISK_SPOILT || this == DISK_LOST;
        }
    }

    /**
     * What is done. This is the one place that names the kinds: command line, minimizer and campaign read them here, and
     * {@link FaultSchedule}, which carries them out, does not compile without one of them.
     */
    public enum Kind {
        /** The process ends at once: what is not durable is gone. */
        CRASH("--crash", Of.REPLICA, Form.MOMENT, Harm.DOWN),
        /** The process ends in order, as a server that is told to. */
        STOP("--stop", Of.REPLICA, Form.MOMENT, Harm.DOWN),
        RESTART("--restart", Of.REPLICA, Form.MOMENT, Harm.UP),
        PAUSE("--pause", Of.REPLICA, Form.SPAN, Harm.NONE),
        /** The replica stops and comes back with an empty disk, told to rejoin. */
        LOSE_DISK("--lose-disk", Of.REPLICA, Form.MOMENT, Harm.DISK_LOST),
        /** From then on the disk cannot be trusted: a byte is flipped in what is written next. */
        CORRUPT_DISK("--corrupt-disk", Of.REPLICA, Form.MOMENT, Harm.DISK_SPOILT),
        /** From then on the disk cannot be trusted: now and then a write lands where something else was. */
        MISDIRECT_DISK("--misdirect-disk", Of.REPLICA, Form.MOMENT, Harm.DISK_SPOILT),
        /** Writes and synchronizations report errors: the replica halts, and starts again when that is over. */
        FAIL_DISK("--fail-disk", Of.REPLICA, Form.SPAN, Harm.NONE),
        /** Writes take ten to a hundred times as long. */
        SLOW_DISK("--slow-disk", Of.REPLICA, Form.SPAN, Harm.NONE),
        /** The clock is set: from then on it is further ahead, or behind. */
        STEP_CLOCK("--step-clock", Of.REPLICA, Form.STEP, Harm.NONE),
        /**
         * Parameters and the number of clients change in the configuration of all replicas, as {@code pbft params set} does it:
         * while all of them are stopped, and not at all while one runs.
         */
        CONFIGURE("--configure", Of.CLUSTER, Form.SETTINGS, Harm.NONE),
        STEP_CLIENT_CLOCK("--step-client-clock", Of.CLIENT, Form.STEP, Harm.NONE),
        /** The client's process ends with what it waits for, and another one begins with the same key. */
        RESTART_CLIENT("--restart-client", Of.CLIENT, Form.MOMENT, Harm.NONE),
        /** The client begins, and administrators add it: it was not there, nor were those with higher numbers. */
        ADD_CLIENT("--add-client", Of.CLIENT, Form.MOMENT, Harm.NONE),
        /** Administrators revoke the client, which goes on asking. */
        REVOKE_CLIENT("--revoke-client", Of.CLIENT, Form.MOMENT, Harm.NONE),
        /** Administrators give the client another key, with which it begins anew. The one before gets out. */
        ROTATE_CLIENT("--rotate-client", Of.CLIENT, Form.MOMENT, Harm.NONE),
        /** Administrators let the client do something else than before. */
        CHANGE_RIGHTS("--change-rights", Of.CLIENT, Form.MOMENT, Harm.NONE),
        /** An administrator gets another key, and the one before gets out. */
        ROTATE_ADMINISTRATOR("--rotate-administrator", Of.ADMINISTRATOR, Form.MOMENT, Harm.NONE),
        /** Administrators activate this version of the application: see {@link io.pbft.simulator.workload.Versions}. */
        ACTIVATE_VERSION("--activate-version", Of.VERSION, Form.MOMENT, Harm.NONE),
        /** Administrators put a new replica in the place of this one, which ends afterwards. */
        REPLACE_REPLICA("--replace-replica", Of.REPLICA, Form.MOMENT, Harm.NONE),
        /** Administrators give the replica another key. */
        ROTATE_REPLICA("--rotate-replica", Of.REPLICA, Form.MOMENT, Harm.NONE),
        /** Administrators change parameters while the replicas run. */
        CHANGE_PARAMETERS("--change-parameters", Of.CLUSTER, Form.SETTINGS, Harm.NONE);

        private final String option;
        private final Of node;
        private final Form form;
        private final Harm harm;

        Kind(String option, Of node, Form form, Harm harm) {
            this.option = option;
            this.node = node;
            this.form = form;
            this.harm = harm;
        }

        /** The kind that {@code option} stands for. */
        public static Optional<Kind> of(String option) {
            return Arrays.stream(values())
                    .filter(kind -> kind.option.equals(option))
                    .findFirst();
        }

        /** Whether it has an end of its own. */
        public boolean lasts() {
            return form == Form.SPAN;
        }

        /** How many nodes there are that it can happen to. */
        int nodes(int replicas, int clients) {
            return switch (node) {
                case REPLICA -> replicas;
                case CLIENT -> clients;
                case ADMINISTRATOR -> SimOptionsParser.ADMINISTRATORS_MAX;
                case VERSION -> Versions.MAX + 1;
                case CLUSTER -> 1;
            };
        }

        /** Whether administrators do it: a change of who may do what, and no fault of anybody's. */
        public boolean isAdministered() {
            return switch (this) {
                case ADD_CLIENT, REVOKE_CLIENT, ROTATE_CLIENT, CHANGE_RIGHTS, ROTATE_ADMINISTRATOR, ACTIVATE_VERSION ->
                    true;
                default -> endsEra();
            };
        }

        /** Whether the replicas agree on another era for it. */
        public boolean endsEra() {
            return this == REPLACE_REPLICA || this == ROTATE_REPLICA || this == CHANGE_PARAMETERS;
        }

        public String option() {
            return option;
        }

        /** How a value of the option is written. */
        public String form() {
            return form.text.replace("NODE", node.name());
        }

        Harm harm() {
            return harm;
        }
    }

    /** The field of {@link Kind#CONFIGURE} that is no parameter of the protocol. */
    static final String CLIENTS = "clients";

    public NodeFault(Kind kind, int replica, long atMicros, long untilMicros) {
        this(kind, replica, atMicros, untilMicros, "");
    }

    static NodeFault parse(Kind kind, String text, int nodes) {
        int at = text.indexOf('@');
        if (at < 0 && kind.node != Of.CLUSTER) {
            throw new OptionError(kind.option, kind.form() + ", the time " + OptionText.TIME, text);
        }
        int node = kind.node == Of.CLUSTER ? 0 : OptionText.number(kind.option, text.substring(0, at), 0, nodes - 1);
        String rest = text.substring(at + 1);
        if (kind.lasts()) {
            long[] interval = OptionText.interval(kind.option, rest);
            return new NodeFault(kind, node, interval[0], interval[1]);
        }
        int equals = rest.indexOf('=');
        boolean hasArgument = kind.form != Form.MOMENT;
        if (hasArgument != equals > 0) {
            throw new OptionError(kind.option, kind.form(), text);
        }
        long micros = OptionText.micros(kind.option, hasArgument ? rest.substring(0, equals) : rest);
        String argument = hasArgument ? rest.substring(equals + 1) : "";
        NodeFault fault = new NodeFault(kind, node, micros, micros, argument);
        switch (kind.form) {
            case STEP -> fault.stepMicros();
            case SETTINGS -> fault.settings();
            case MOMENT, SPAN -> {}
        }
        return fault;
    }

    /** By how much a clock is set forward; negative: back. */
    long stepMicros() {
        boolean back = argument.startsWith("-");
        long micros =
                OptionText.micros(kind.option, back || argument.startsWith("+") ? argument.substring(1) : argument);
        return back ? -micros : micros;
    }

    /** What {@link Kind#CONFIGURE} and {@link Kind#CHANGE_PARAMETERS} change. */
    public Map<String, Integer> settings() {
        Map<String, Integer> settings = new TreeMap<>();
        for (String field : argument.split(",", -1)) {
            int equals = field.indexOf('=');
            String name = equals < 0 ? field : field.substring(0, equals);
            if (equals < 0
                    || !(name.equals(CLIENTS)
                            || ParameterFields.of(SimOptions.PARAMETERS).containsKey(name))) {
                throw new OptionError(
                        kind.option, kind.form() + ", a field " + CLIENTS + " or one of those of --parameters", field);
            }
            int max = name.equals(CLIENTS) ? SimOptionsParser.CLIENTS_MAX : ParameterFields.VALUE_MAX;
            settings.put(name, OptionText.number(kind.option, field.substring(equals + 1), 0, max));
        }
        return settings;
    }

    @Override
    public String toString() {
        String time = kind.lasts() ? OptionText.interval(atMicros, untilMicros) : OptionText.time(atMicros);
        return (kind.node == Of.CLUSTER ? "" : replica + "@") + time + (argument.isEmpty() ? "" : "=" + argument);
    }
}

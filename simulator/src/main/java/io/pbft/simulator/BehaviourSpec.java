package io.pbft.simulator;

import io.pbft.simulator.byzantine.AttackCode;
import io.pbft.simulator.byzantine.AttackException;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A behaviour of a Byzantine node. The option syntax is {@code NAME}, {@code NAME=ARG} or {@code NAME:ARG}, optionally
 * followed by {@code @FROM..TO} to limit the behaviour to an interval. The name of a user's attack is a path that
 * ends with {@code .java}, or a class name followed by {@code .class}.
 *
 * @param argument the argument, or an empty string if there is none
 * @param fromMicros the time at which the behaviour starts
 * @param toMicros the time at which it ends, or {@link Long#MAX_VALUE} if it never does
 */
public record BehaviourSpec(String name, String argument, long fromMicros, long toMicros) {
    /** The names of the replica behaviours. */
    public static final List<String> REPLICA_BEHAVIOURS = List.of(
            "silent",
            "equivocate",
            "wrong-digest",
            "delay",
            "censor",
            "reorder",
            "withhold-bodies",
            "sequence-jump",
            "bad-time",
            "stale-view",
            "old-requests",
            "own-keys",
            "beyond-border",
            "mute",
            "crash",
            "lie-reply",
            "lie-read",
            "lie-events",
            "lie-outcome",
            "forge-signature",
            "bad-checkpoint",
            "bad-state-chunk",
            "deny-state",
            "conflicting-view-change",
            "view-change-spam",
            "bad-new-view",
            "replay",
            "flood",
            "selective",
            "random",
            "twin",
            "collude",
            "other-cluster",
            "false-view",
            "refuse",
            "flood-clients",
            "false-outlines",
            "bad-boundary",
            "alter-proofs");

    /** The names of the client behaviours. */
    public static final List<String> CLIENT_BEHAVIOURS = List.of(
            "forge",
            "replay",
            "partial-send",
            "conflicting-requests",
            "number-jump",
            "flood",
            "hoard",
            "greedy",
            "partial-spread",
            "hidden-backlog",
            "rejected-backlog");

    private static final Pattern USER_ATTACK = Pattern.compile("(.+?\\.(?:java|class))([=:@,].*)?");

    /**
     * Parses the comma-separated behaviours of one replica.
     *
     * @throws OptionError if {@code text}, the value of {@code option}, is invalid
     */
    public static List<BehaviourSpec> parseReplicaBehaviours(String option, String text) {
        return parseAll(option, text, REPLICA_BEHAVIOURS);
    }

    static BehaviourSpec parse(String option, String text, List<String> known) {
        Matcher attack = USER_ATTACK.matcher(text);
        String file = attack.matches() ? attack.group(1) : "";
        if (!file.isEmpty() && !known.equals(REPLICA_BEHAVIOURS)) {
            throw new OptionError(
                    option,
                    "cannot run " + file
                            + ", because your own attack can control only a replica (--byzantine). It cannot"
                            + " be a client or alter a state transfer. For a client, use a built-in behaviour: "
                            + String.join(", ", known)
                            + ". For a state transfer, use --byzantine with bad-state-chunk or deny-state");
        }
        String rest = text.substring(file.length());
        long from = 0;
        long to = Long.MAX_VALUE;
        int at = rest.indexOf('@');
        if (at >= 0) {
            long[] interval = OptionText.interval(option, rest.substring(at + 1));
            from = interval[0];
            to = interval[1];
            rest = rest.substring(0, at);
        }
        int separator = indexOfEither(rest, '=', ':');
        String typed = separator < 0 ? rest : rest.substring(0, separator);
        String argument = separator < 0 ? "" : rest.substring(separator + 1);
        if (!file.isEmpty()) {
            try {
                AttackCode.load(file);
            } catch (AttackException e) {
                throw new OptionError(option, String.valueOf(e.getMessage()));
            }
            return new BehaviourSpec(file, argument, from, to);
        }
        String name = Spelling.resolve(option, typed, "one of the behaviours", new TreeSet<>(known));
        BehaviourSpec spec = new BehaviourSpec(name, argument, from, to);
        spec.checkArgument(option);
        return spec;
    }

    private static int indexOfEither(String text, char first, char second) {
        int a = text.indexOf(first);
        int b = text.indexOf(second);
        return a < 0 ? b : b < 0 ? a : Math.min(a, b);
    }

    private void checkArgument(String option) {
        switch (name) {
            case "delay", "deny-state" -> OptionText.parseMicros(option, argument);
            case "twin" -> {
                if (!argument.isEmpty() && OptionText.parseMicros(option, argument) == 0) {
                    throw new OptionError(option, "a period above 0", name + "=" + argument);
                }
            }
            case "censor" -> OptionText.parseInt(option, argument, 0, 65_535);
            case "selective" -> parseReplicaIds(option);
            case "equivocate" -> {
                if (!argument.isEmpty()) {
                    parseReplicaIds(option);
                }
            }
            default -> {
                if (!argument.isEmpty() && !name.equals("random")) {
                    throw new OptionError(option, name + " without an argument", name + "=" + argument);
                }
            }
        }
    }

    /** Parses the replica IDs in the argument, for example {@code 1,2,3}. */
    private List<Integer> parseReplicaIds(String option) {
        List<Integer> ids = new ArrayList<>();
        for (String id : argument.split(",", -1)) {
            ids.add(OptionText.parseInt(option, id, 0, 30));
        }
        return ids;
    }

    /** The argument of {@code delay}, {@code deny-state} or {@code twin}, in virtual microseconds. */
    public long delayMicros() {
        return OptionText.parseMicros(name, argument);
    }

    /** The replicas that {@code selective} or {@code equivocate} lists. Empty for other behaviours. */
    public List<Integer> recipients() {
        boolean listsReplicas = name.equals("selective") || (name.equals("equivocate") && !argument.isEmpty());
        return listsReplicas ? parseReplicaIds(name) : List.of();
    }

    /** Parses comma-separated behaviours. A purely numeric item continues the argument list of the previous item. */
    static List<BehaviourSpec> parseAll(String option, String text, List<String> known) {
        List<String> pieces = new ArrayList<>();
        for (String piece : splitOutsidePaths(text)) {
            if (piece.matches("[0-9]+(@.*)?") && !pieces.isEmpty()) {
                pieces.set(pieces.size() - 1, pieces.get(pieces.size() - 1) + "," + piece);
            } else {
                pieces.add(piece);
            }
        }
        List<BehaviourSpec> specs = new ArrayList<>();
        for (String piece : pieces) {
            specs.add(parse(option, piece, known));
        }
        return specs;
    }

    /** Splits at every comma that is not part of an existing file's path. */
    private static List<String> splitOutsidePaths(String text) {
        List<String> pieces = new ArrayList<>();
        int start = 0;
        while (start <= text.length()) {
            Matcher path = USER_ATTACK.matcher(text.substring(start));
            boolean isFile = path.matches() && new File(path.group(1)).isFile();
            int end = (text + ",").indexOf(',', isFile ? start + path.end(1) : start);
            pieces.add(text.substring(start, end));
            start = end + 1;
        }
        return pieces;
    }

    public boolean isUserAttack() {
        return name.endsWith(".java") || name.endsWith(".class");
    }

    /** Returns the name for traces and reports. */
    public String label() {
        return isUserAttack() ? AttackCode.label(name) : name;
    }

    public boolean isActive(long nowMicros) {
        return nowMicros >= fromMicros && nowMicros < toMicros;
    }

    @Override
    public String toString() {
        String text = argument.isEmpty() ? name : name + "=" + argument;
        return toMicros == Long.MAX_VALUE && fromMicros == 0
                ? text
                : text + "@" + OptionText.interval(fromMicros, Math.min(toMicros, 3_600_000_000L));
    }
}

package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds accepted options that have no effect. Each warning starts with the name of its option. Faults that never act
 * are explained by {@link io.pbft.simulator.summary.RequestedFaults} instead.
 */
public final class OptionWarnings {
    /** The options whose values add up, in addition to those of {@link NodeFault.Kind}. */
    private static final List<String> REPEATABLE = List.of(
            "--byzantine",
            "--byzantine-client",
            Parties.RESTRICT_OPTION,
            "--parameters",
            "--partition",
            "--cut",
            "--without",
            "--only");

    private final List<Map.Entry<String, String>> typed;
    private final SimOptions options;

    /** @param arguments the command line from which {@code options} were parsed */
    public OptionWarnings(List<String> arguments, SimOptions options) {
        this.typed = SimOptionsParser.splitIntoOptionPairs(arguments);
        this.options = options;
    }

    /** Returns the warnings that follow from the command line alone. */
    public List<String> beforeRun(Runner runner) {
        List<String> warnings = new ArrayList<>();
        Map<String, String> earlier = new HashMap<>();
        for (Map.Entry<String, String> option : typed) {
            String name = option.getKey();
            boolean hasKey = name.equals("--drop-type") || name.equals("--clock-skew");
            String old = earlier.put(name + (hasKey ? option.getValue().split("=", 2)[0] : ""), option.getValue());
            if (old != null
                    && !old.equals(option.getValue())
                    && !REPEATABLE.contains(name)
                    && NodeFault.Kind.of(name).isEmpty()) {
                warnings.add(name + " " + old + " has no effect, because a later " + name + " replaces it.");
            }
        }
        if (!runner.equals(Runner.BUILT_IN) || options.hasFault(NodeFault.Kind.SET_QUOTA)) {
            warnings.addAll(ifTyped(
                    "has no effect, because --service and --set-quota have their own workload.",
                    "--workload",
                    "--read-share"));
        }
        int replicas = options.replicas() + options.spareReplicaCount();
        int preferred = options.parameters().preferredPrimary();
        if (preferred >= replicas && preferred != ProtocolParameters.NO_PREFERRED_PRIMARY) {
            warnings.add(
                    "--parameters preferredPrimary has no effect, because the run has no replica " + preferred + ".");
        }
        options.byzantineReplicas().forEach((replica, specs) -> {
            for (BehaviourSpec spec : specs) {
                String option = "--byzantine " + replica + "=" + spec;
                spec.recipients().stream()
                        .filter(id -> id >= replicas)
                        .forEach(id -> warnings.add(
                                option + " lists replica " + id + ", but the IDs end at " + (replicas - 1) + "."));
                if (spec.name().equals("random") && !spec.argument().isEmpty()) {
                    warnings.add(option + " ignores its argument.");
                } else if (spec.name().equals("twin") && (spec.toMicros() != Long.MAX_VALUE)) {
                    warnings.add(option + " does not limit the twins to that interval. Both run all the time.");
                }
            }
        });
        return warnings;
    }

    /** Returns the warnings about options that only a single run supports. */
    List<String> beforeCampaign() {
        List<String> warnings = new ArrayList<>(ifTyped("has no effect in a campaign. Use --seeds A..B.", "--seed"));
        warnings.addAll(ifTyped(
                "has no effect in a campaign. It applies when you run the command that is printed for a failed seed.",
                "--report",
                "--trace",
                "--minimize"));
        return warnings;
    }

    private List<String> ifTyped(String warning, String... names) {
        return List.of(names).stream()
                .filter(this::isTyped)
                .map(name -> name + " " + warning)
                .toList();
    }

    boolean isTyped(String name) {
        return typed.stream().anyMatch(option -> option.getKey().equals(name));
    }

    /** Returns the typed options, and fields of {@code --parameters}, that have a different value in {@code run}. */
    List<String> replacedIn(SimOptions run) {
        List<String> replaced = new ArrayList<>();
        Map<String, Integer> fields = ParameterFields.toMap(options.parameters());
        for (Map.Entry<String, String> option : typed) {
            String name = option.getKey();
            List<String> wanted = values(options, name);
            List<String> used = values(run, name);
            if (name.equals("--parameters")) {
                for (String setting : option.getValue().split(",", -1)) {
                    String field = Spelling.resolve(name, setting.split("=", 2)[0], "one of", fields.keySet());
                    if (!ParameterFields.toMap(run.parameters())
                            .entrySet()
                            .contains(Map.entry(field, fields.getOrDefault(field, 0)))) {
                        replaced.add(name + " " + field);
                    }
                }
            } else if (!name.equals("--seed") && (wanted.isEmpty() ? !used.isEmpty() : !used.containsAll(wanted))) {
                replaced.add(name);
            }
        }
        return replaced.stream().distinct().toList();
    }

    /** Returns whether the user requested this fault, in contrast to a campaign. */
    boolean isRequested(String fault) {
        String[] words = fault.split(" ", 2);
        String node = words[1].substring(0, words[1].indexOf('=') + 1);
        return values(options, words[0]).stream()
                .anyMatch(
                        value -> words[0].startsWith("--byzantine") ? value.startsWith(node) : value.equals(words[1]));
    }

    /** Returns the values of an option, which are none if it has its default. */
    private static List<String> values(SimOptions options, String name) {
        return SimOptionsParser.splitIntoOptionPairs(options.toArguments()).stream()
                .filter(option -> option.getKey().equals(name))
                .map(Map.Entry::getValue)
                .toList();
    }

    static List<String> afterRun(World world) {
        SimOptions options = world.options();
        List<String> warnings = new ArrayList<>();
        if (options.spreadThresholdBytes() > 0 && !world.network().traffic().containsKey(MessageType.SPREAD)) {
            warnings.add("--spread had no effect, because no client broadcast a request of that size.");
        }
        if (options.confirmOutcomes() && !world.network().traffic().containsKey(MessageType.OUTCOME)) {
            warnings.add(
                    "--confirm-outcomes had no effect, because no replica sent an OUTCOME. It needs feature level 5"
                            + " or later, and a built-in workload.");
        }
        for (long id : world.faultPlan().unusedIds()) {
            warnings.add((options.suppressedFaultIds().contains(id) ? "--without " : "--only ") + Long.toHexString(id)
                    + " had no effect, because no random fault had that ID.");
        }
        return warnings;
    }
}

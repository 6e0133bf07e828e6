package io.pbft.simulator.minimize;

import io.pbft.simulator.OptionError;
import io.pbft.simulator.SimOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The options of a run, split into individually removable parts. An omitted option takes its default, so removing a
 * part simplifies the run.
 */
final class Scenario {
    /**
     * An option and its value. For {@code --byzantine} and {@code --parameters}, each list element is a separate part.
     */
    record OptionPart(String option, String value) {}

    private static final List<String> OUTPUT_OPTIONS = List.of("--json", "--report", "--trace", "--minimize");
    private static final List<String> SWITCHES =
            List.of("--json", "--minimize", "--codec", "--confirm-outcomes", "--certified-reads");

    private final List<OptionPart> parts;

    Scenario(List<OptionPart> parts) {
        this.parts = List.copyOf(parts);
    }

    static Scenario of(SimOptions options) {
        List<OptionPart> parts = new ArrayList<>();
        List<String> words = options.toArguments();
        for (int i = 0; i < words.size(); i++) {
            String option = words.get(i);
            String value = SWITCHES.contains(option) ? "" : words.get(++i);
            if (!OUTPUT_OPTIONS.contains(option)) {
                addParts(options, option, value, parts);
            }
        }
        return new Scenario(parts);
    }

    private static void addParts(SimOptions options, String option, String value, List<OptionPart> parts) {
        if (option.startsWith("--byzantine")) {
            int node = Integer.parseInt(value.substring(0, value.indexOf('=')));
            (option.equals("--byzantine") ? options.byzantineReplicas() : options.byzantineClients())
                    .getOrDefault(node, List.of())
                    .forEach(behaviour -> parts.add(new OptionPart(option, node + "=" + behaviour)));
        } else if (option.equals("--parameters")) {
            for (String field : value.split(",", -1)) {
                parts.add(new OptionPart(option, field));
            }
        } else {
            parts.add(new OptionPart(option, value));
        }
    }

    List<OptionPart> parts() {
        return parts;
    }

    Optional<String> value(String option) {
        return parts.stream()
                .filter(part -> part.option.equals(option))
                .map(OptionPart::value)
                .findFirst();
    }

    /** Returns a copy with {@code option} set to {@code value}, or removed if {@code value} is empty. */
    Scenario with(String option, Optional<String> value) {
        List<OptionPart> changed = new ArrayList<>(parts);
        changed.removeIf(part -> part.option.equals(option));
        value.ifPresent(text -> changed.add(new OptionPart(option, text)));
        return new Scenario(changed);
    }

    Scenario with(int index, OptionPart part) {
        List<OptionPart> changed = new ArrayList<>(parts);
        changed.set(index, part);
        return new Scenario(changed);
    }

    /** Returns a copy with a different cluster size, without the parts that refer to removed nodes. */
    Scenario withNodeCount(String option, int size) {
        Scenario sized = with(option, Optional.of(Integer.toString(size)));
        List<OptionPart> sizes =
                sized.parts.stream().filter(Scenario::isNodeCountOption).toList();
        List<OptionPart> possible = new ArrayList<>(sizes);
        for (OptionPart part : sized.parts) {
            if (!isNodeCountOption(part) && isValidFor(sizes, part)) {
                possible.add(part);
            }
        }
        return new Scenario(possible);
    }

    private static boolean isNodeCountOption(OptionPart part) {
        return part.option.equals("--replicas") || part.option.equals("--clients");
    }

    private static boolean isValidFor(List<OptionPart> sizes, OptionPart part) {
        List<OptionPart> alone = new ArrayList<>(sizes);
        alone.add(part);
        try {
            new Scenario(alone).toSimOptions();
            return true;
        } catch (OptionError e) {
            return false;
        }
    }

    /** Reassembles the parts into options. */
    SimOptions toSimOptions() {
        List<String> words = new ArrayList<>();
        List<String> fields = new ArrayList<>();
        for (OptionPart part : parts) {
            if (part.option.equals("--parameters")) {
                fields.add(part.value);
            } else {
                words.add(part.option);
                if (!SWITCHES.contains(part.option)) {
                    words.add(part.value);
                }
            }
        }
        if (!fields.isEmpty()) {
            words.add("--parameters");
            words.add(String.join(",", fields));
        }
        return SimOptions.parse(words);
    }
}

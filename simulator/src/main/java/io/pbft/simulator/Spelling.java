package io.pbft.simulator;

import java.util.Collection;
import java.util.Comparator;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Matches the names on a command line to the names that the simulator defines. */
final class Spelling {
    private Spelling() {}

    /**
     * Returns the known name that equals {@code typed} apart from case, hyphens and underscores.
     *
     * @param expected introduces the list of known names in the error
     */
    static String resolve(String option, String typed, String expected, Collection<String> known) {
        return known.stream()
                .filter(name -> letters(name).equals(letters(typed)))
                .findFirst()
                .orElseThrow(() -> new OptionError(
                        option,
                        "expected " + expected + " " + String.join(", ", known) + ", found '" + typed + "'"
                                + suggestion(typed, known).orElse("")));
    }

    /** Returns a sentence to append to an error, if a known name is similar to {@code typed}. */
    static Optional<String> suggestion(String typed, Collection<String> known) {
        return known.stream()
                .max(Comparator.comparingDouble(name -> similarity(typed, name)))
                .filter(name -> similarity(typed, name) >= 0.4)
                .map(name -> ". Did you mean " + name + "?");
    }

    /** Returns the Dice coefficient of the names' letter pairs, from 0 to 1. */
    private static double similarity(String first, String second) {
        Set<String> left = pairs(first);
        Set<String> right = pairs(second);
        return 2.0 * left.stream().filter(right::contains).count() / (left.size() + right.size());
    }

    private static Set<String> pairs(String name) {
        String text = " " + letters(name) + " ";
        return IntStream.range(1, text.length())
                .mapToObj(i -> text.substring(i - 1, i + 1))
                .collect(Collectors.toSet());
    }

    private static String letters(String name) {
        return name.toLowerCase(Locale.ROOT).replace("-", "").replace("_", "");
    }
}

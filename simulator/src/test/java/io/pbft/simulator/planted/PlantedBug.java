package io.pbft.simulator.planted;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A plausible bug that is injected into the production code to verify that the simulator detects it. It is a source
 * patch, so the production code contains no hooks for it.
 *
 * @param name a one-word identifier
 * @param rule a description of the rule that the patch breaks
 * @param aim a regular expression for the command lines of runs that are likely to expose the bug, or empty for all
 * @param options additional command-line options for all runs, or empty
 * @param changes the patches, by class name
 */
record PlantedBug(String name, String rule, String aim, String options, Map<String, List<Change>> changes) {
    /** A piece of production source and its replacement. Matching ignores whitespace. */
    record Change(String before, String after) {
        private static final Pattern TOKEN = Pattern.compile("\"(?:\\\\.|[^\"\\\\])*\"|\\w+|\\S");

        String apply(String className, String source) {
            StringBuilder pattern = new StringBuilder();
            Matcher tokens = TOKEN.matcher(before);
            while (tokens.find()) {
                pattern.append(pattern.isEmpty() ? "" : "\\s*").append(Pattern.quote(tokens.group()));
            }
            Matcher place = Pattern.compile(pattern.toString()).matcher(source);
            int found = 0;
            while (place.find()) {
                found++;
            }
            if (found != 1) {
                throw new IllegalStateException(
                        className + " has this text " + found + " times instead of once: " + before);
            }
            return place.replaceFirst(Matcher.quoteReplacement(after));
        }
    }

    /** Returns all bugs in the catalogue, in file order. */
    static List<PlantedBug> all() {
        return Catalogue.read(Path.of("src", "test", "resources", "planted-bugs"));
    }

    static PlantedBug named(String name) {
        return all().stream()
                .filter(bug -> bug.name.equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown injected bug: " + name));
    }

    /** Returns the patched sources by class name. Fails if a patch no longer matches the production source. */
    Map<String, String> sources() {
        Map<String, String> sources = new LinkedHashMap<>();
        changes.forEach((className, here) -> {
            String source = sourceOf(className);
            for (Change change : here) {
                source = change.apply(className, source);
            }
            sources.put(className, source);
        });
        return sources;
    }

    private static String sourceOf(String className) {
        String file = className.replace('.', '/') + ".java";
        for (String module :
                List.of("crypto", "protocol", "pbft-service", "checkpoint", "pbft-replica", "pbft-client")) {
            Path path = Path.of("..", module, "src", "main", "java").resolve(file);
            if (Files.exists(path)) {
                return read(path);
            }
        }
        throw new IllegalStateException("no module has the class " + className);
    }

    private static String read(Path path) {
        try {
            return Files.readString(path);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Parses the catalogue. A bug consists of {@code = NAME}, a line with the rule, optional {@code ~ AIM} and {@code ?
     * OPTIONS} lines, and {@code @ CLASS} for each patched class. Below a class, {@code -} lines contain the original
     * text and {@code +} lines its replacement.
     */
    private static final class Catalogue {
        private final List<PlantedBug> bugs = new ArrayList<>();
        private Optional<String> name = Optional.empty();
        private String rule = "";
        private String aim = "";
        private String options = "";
        private Map<String, List<Change>> changes = new LinkedHashMap<>();
        private String className = "";
        private final List<String> before = new ArrayList<>();
        private final List<String> after = new ArrayList<>();

        static List<PlantedBug> read(Path folder) {
            Catalogue catalogue = new Catalogue();
            for (Path file : files(folder)) {
                PlantedBug.read(file).lines().forEach(catalogue::take);
                catalogue.endBug();
            }
            return catalogue.bugs;
        }

        private static List<Path> files(Path folder) {
            try (Stream<Path> all = Files.list(folder)) {
                return all.filter(file -> file.toString().endsWith(".txt"))
                        .sorted()
                        .toList();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void take(String line) {
            String rest = line.length() > 1 ? line.substring(2) : "";
            switch (line.isEmpty() ? '#' : line.charAt(0)) {
                case '#' -> {}
                case '=' -> {
                    endBug();
                    name = Optional.of(rest);
                }
                case '@' -> {
                    endChange();
                    className = rest;
                }
                case '-' -> {
                    if (!after.isEmpty()) {
                        endChange();
                    }
                    before.add(rest);
                }
                case '+' -> after.add(rest);
                case '~' -> aim = rest;
                case '?' -> options = rest;
                default -> rule = rule.isEmpty() ? line : rule + " " + line;
            }
        }

        private void endChange() {
            if (!before.isEmpty()) {
                changes.computeIfAbsent(className, c -> new ArrayList<>())
                        .add(new Change(String.join("\n", before), String.join("\n", after)));
            }
            before.clear();
            after.clear();
        }

        private void endBug() {
            endChange();
            name.ifPresent(known -> bugs.add(new PlantedBug(known, rule, aim, options, changes)));
            name = Optional.empty();
            rule = "";
            aim = "";
            options = "";
            changes = new LinkedHashMap<>();
        }
    }
}

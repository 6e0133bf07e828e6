package io.pbft.trials.zookeeper;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The parsed {@code zookeeper-tests.txt}, which selects the ZooKeeper tests to run. */
final class SuitePlan {
    /** The reason for excluding a test. */
    enum ExclusionReason {
        INSIDE("inspect or configure ZooKeeper's own server"),
        NOT_OFFERED("need unsupported features (see docs/how-to/zookeeper.md)"),
        NO_SERVER("use no server");

        final String text;

        ExclusionReason(String text) {
            this.text = text;
        }
    }

    /**
     * An exclusion.
     *
     * @param name a class name, or {@code Class.test}
     * @param requiredFeatures the internals or features that the tests need
     */
    record Exclusion(ExclusionReason reason, String name, String requiredFeatures) {
        private String pattern() {
            return name.replace(".", "#").replace("*", ".*");
        }

        private boolean excludesClass(String simpleName) {
            return simpleName.matches(pattern());
        }

        private boolean excludesTestIn(String simpleName) {
            return name.contains(".") && name.startsWith(simpleName + ".");
        }

        /** Returns a pattern that matches the fully qualified test name. */
        String testNamePattern() {
            return ".*\\." + pattern();
        }
    }

    private final List<String[]> rows;
    private final List<Exclusion> exclusions;

    private SuitePlan(List<String[]> rows) {
        this.rows = rows;
        this.exclusions = rows.stream()
                .filter(row -> !row[0].equals("also"))
                .map(row -> new Exclusion(parseReason(row[0]), row[1], row[2]))
                .toList();
    }

    private static ExclusionReason parseReason(String word) {
        return ExclusionReason.valueOf(word.toUpperCase(Locale.ROOT).replace('-', '_'));
    }

    static SuitePlan read() throws IOException {
        try (InputStream in = SuitePlan.class.getResourceAsStream("/zookeeper-tests.txt")) {
            if (in == null) {
                throw new IOException("zookeeper-tests.txt is not on the class path");
            }
            return new SuitePlan(new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> !line.isBlank() && !line.startsWith("#"))
                    .map(line -> line.split(" +", 3))
                    .toList());
        }
    }

    /** Returns whether a class is included even though it does not extend ZooKeeper's {@code ClientBase}. */
    boolean isExplicitlyIncluded(String simpleName) {
        return rows.stream().anyMatch(row -> row[0].equals("also") && row[1].equals(simpleName));
    }

    Optional<Exclusion> classExclusion(String simpleName) {
        return exclusions.stream().filter(row -> row.excludesClass(simpleName)).findFirst();
    }

    List<Exclusion> testExclusions(String simpleName) {
        return exclusions.stream().filter(row -> row.excludesTestIn(simpleName)).toList();
    }
}

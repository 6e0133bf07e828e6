package io.pbft.benchmarks.zookeeper;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** What of ZooKeeper's tests runs: {@code zookeeper-tests.txt}, read. */
final class SuitePlan {
    /** Why a test is left out. */
    enum Why {
        INSIDE("look into ZooKeeper's own server or set it up"),
        NOT_OFFERED("want what docs/how-to/zookeeper.md says is not offered"),
        NO_SERVER("have no server in them");

        final String text;

        Why(String text) {
            this.text = text;
        }
    }

    /**
     * Tests that are left out.
     *
     * @param name a class, or Class.test
     * @param what it does or wants there
     */
    record LeftOut(Why why, String name, String what) {
        private String pattern() {
            return name.replace(".", "#").replace("*", ".*");
        }

        private boolean isClass(String simpleName) {
            return simpleName.matches(pattern());
        }

        private boolean isInClass(String simpleName) {
            return name.contains(".") && name.startsWith(simpleName + ".");
        }

        /** Matches the full name of a test. */
        String test() {
            return ".*\\." + pattern();
        }
    }

    private final List<String[]> rows;
    private final List<LeftOut> leftOut;

    private SuitePlan(List<String[]> rows) {
        this.rows = rows;
        this.leftOut = rows.stream()
                .filter(row -> !row[0].equals("also"))
                .map(row -> new LeftOut(why(row[0]), row[1], row[2]))
                .toList();
    }

    private static Why why(String word) {
        return Why.valueOf(word.toUpperCase(Locale.ROOT).replace('-', '_'));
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

    /** Whether a class runs that is not on ZooKeeper's base of its clients' tests. */
    boolean isAlsoMeant(String simpleName) {
        return rows.stream().anyMatch(row -> row[0].equals("also") && row[1].equals(simpleName));
    }

    Optional<LeftOut> ofClass(String simpleName) {
        return leftOut.stream().filter(row -> row.isClass(simpleName)).findFirst();
    }

    List<LeftOut> ofTestsIn(String simpleName) {
        return leftOut.stream().filter(row -> row.isInClass(simpleName)).toList();
    }
}

package io.pbft.simulator.summary;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The condition under which a kind of fault acts, and the options of a run that meets it.
 *
 * @param condition completes the sentence "It acts only ..."
 */
record FaultExample(String condition, String options) {
    /** The examples by option. The keys of behaviours and message types also contain their name. */
    static final Map<String, FaultExample> ALL = read();

    private static Map<String, FaultExample> read() {
        try (InputStream in = Objects.requireNonNull(FaultExample.class.getResourceAsStream("fault-examples.txt"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("--"))
                    .map(line -> line.split(" +\\| "))
                    .collect(Collectors.toUnmodifiableMap(row -> row[0], row -> new FaultExample(row[1], row[2])));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static FaultExample of(String key) {
        return Objects.requireNonNull(ALL.get(key), key);
    }

    boolean needsPrimary() {
        return condition.startsWith("as the primary");
    }
}

package io.pbft.simulator.summary;

import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.OptionText;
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

    /** Puts the user's attack in the place of FILE.java, without its interval. I keeps the role of primary or backup. */
    FaultExample forAttack(int replica, BehaviourSpec attack) {
        String always = new BehaviourSpec(attack.name(), attack.argument(), 0, Long.MAX_VALUE).toString();
        return new FaultExample(
                condition,
                options.replace("I=", Math.min(replica, 1) + "=").replace("FILE.java", OptionText.quote(always)));
    }

    boolean needsPrimary() {
        return condition.startsWith("as the primary");
    }
}

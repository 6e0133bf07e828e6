package io.pbft.replica.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.pbft.replica.host.limits.ClusterRules;
import io.pbft.replica.host.limits.HostContext;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares formats, tables and the store with release 0.8.0, because any difference splits a cluster during its rolling
 * upgrade. Never record the expected file with a later build. {@link ExecutionTrace} explains how to find a differing case.
 */
@Tag("slow")
class ExecutionTraceTest {
    private static final ClusterRules BELOW_LEVEL_8 = new ClusterRules(true, false, false, false, false);

    /** Equal digests prove little unless the cases reach these paths. */
    private static final List<String> PATHS = List.of(
            "The input must be one JSON value",
            "invalid near character",
            "must be a whole number",
            "must be an RFC 3339 time",
            "is missing.",
            "Cannot encode Row",
            "the balance is negative",
            "cannot read the row",
            "already exists",
            "an update cannot change the key",
            "delete _failed#",
            "delete _index#",
            "1000000 steps or");

    @Test
    void stepsResultsErrorsAndStoredBytesEqualThoseOfTheRelease(@TempDir Path directory) throws IOException {
        Set<String> unreached = new TreeSet<>(PATHS);
        List<String> trace = HostContext.runWith(
                BELOW_LEVEL_8,
                () -> assertDoesNotThrow(
                        () -> ExecutionTrace.record(directory, text -> unreached.removeIf(text::contains))));
        try (InputStream in = getClass().getResourceAsStream("execution-trace-0.8.0.txt")) {
            assertThat(trace)
                    .containsExactlyElementsOf(new String(in.readAllBytes(), StandardCharsets.UTF_8)
                            .lines()
                            .toList());
        }
        assertThat(unreached).isEmpty();
    }
}

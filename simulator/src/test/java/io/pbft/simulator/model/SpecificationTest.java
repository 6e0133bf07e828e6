package io.pbft.simulator.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Model-checks {@code spec/Pbft.tla} with TLC and compares {@link ProtocolModel} with it. */
class SpecificationTest {
    private record TlcResult(int exitCode, String output) {}

    /** Runs the {@code spec/check} script with the TLC jar from the class path. */
    private static TlcResult check(String scope) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder("bash", "check", scope);
        builder.directory(Path.of("..", "spec").toFile()).redirectErrorStream(true);
        builder.environment()
                .put(
                        "TLC_JAR",
                        Path.of(tlc2.TLC
                                        .class
                                        .getProtectionDomain()
                                        .getCodeSource()
                                        .getLocation()
                                        .getPath())
                                .toString());
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        Process process = builder.start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new TlcResult(process.waitFor(), output);
    }

    @Test
    @Tag("slow")
    void agreementHoldsAcrossOneViewChange() throws IOException, InterruptedException {
        TlcResult checked = check("views");
        assertThat(checked.output()).contains("views: holds in all ");
        assertThat(checked.exitCode()).isZero();
    }

    @Test
    @Tag("slow")
    void injectedBugIsReported() throws IOException, InterruptedException {
        TlcResult checked = check("views=quorum-one-less");
        assertThat(checked.output()).contains("Agreement does not hold").contains("PREPARE 0 1 a");
        assertThat(checked.exitCode()).isEqualTo(1);
    }

    @Test
    @Tag("slow")
    void acknowledgedOutcomeSurvivesOnlyIfRepairWaitsForEveryMember() throws IOException, InterruptedException {
        assertThat(check("outcomes").output()).contains("outcomes: holds in all ");
        assertThat(check("outcomes=repair-waits-for-quorum").output()).contains("NeverLost does not hold");
    }

    /** Equivalent models reach the same number of states, so a missing or extra rule shows up as a different count. */
    @Test
    @Tag("long")
    void theModelInJavaHasTheSameStates() throws IOException, InterruptedException {
        assertSame("graph", new ModelGraph.Scope(0, 2, List.of("a"), 2, 1, 2, 1, 7));
        assertSame("graph-one", new ModelGraph.Scope(0, 1, List.of("a"), 1, 1, 2, 1, 99));
    }

    private static void assertSame(String scope, ModelGraph.Scope parameters) throws IOException, InterruptedException {
        ModelGraph.Size size = ModelGraph.search(parameters);
        assertThat(check(scope).output())
                .startsWith(scope + ": holds in all " + size.states() + " states, up to " + (size.depth() - 1)
                        + " steps deep");
    }
}

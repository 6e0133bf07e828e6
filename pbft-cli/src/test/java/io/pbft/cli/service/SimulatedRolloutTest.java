package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code pbft sim} with pinned jars and organizations. */
public class SimulatedRolloutTest {
    @TempDir
    private Path temp;

    /** A provider whose samples fail without organizations. */
    public static final class NeedsOrganizations extends TestJars.First {
        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random, List<String> organizations) {
            return Optional.of(TestJars.CALL.concat(Bytes.utf8(organizations.get(1))));
        }
    }

    public static final class ReadsTheEnvironment extends TestJars.First {
        @Override
        public String name() {
            return System.getenv().getOrDefault("PBFT_TEST_UNSET_NAME", "echo");
        }
    }

    private Path jar(int version, Class<?> provider) throws IOException {
        return TestJars.pinnedFirst(temp.resolve("echo-" + version + ".jar"), provider, version);
    }

    @Test
    void rolloutPrintsACommandThatRepeatsIt() throws IOException {
        Path first = jar(1, NeedsOrganizations.class);
        Path second = jar(2, TestJars.Patched.class);

        CommandRun run = CommandRun.of("sim", "--service", first, "--service", second, "--organizations", "a,b,c,d");

        assertThat(run.exit()).as(run.out() + run.err()).isZero();
        assertThat(run.out())
                .contains("48 of 48 operations answered", "--activate-version 2@", "--install-jars 3@")
                .doesNotContain("never acted");
        String again = run.out().substring(run.out().indexOf("pbft sim") + 5).strip();
        assertThat(CommandRun.of((Object[]) again.split(" ")).out()).contains(again);
    }

    @Test
    void campaignFindsNonDeterminismInTheLaterJar() throws IOException {
        jar(1, TestJars.First.class);
        jar(2, TestJars.ReadsTheClock.class);

        CommandRun run = CommandRun.of("sim", "campaign", "--service", temp, "--seeds", "1..2", "--plain", "--json");

        assertThat(run.exit()).as(run.out() + run.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run.out()).contains("has two outcomes");
    }

    @Test
    void warningsOfTheScanDoNotFailASimulation() throws IOException {
        jar(1, ReadsTheEnvironment.class);

        CommandRun run = CommandRun.of("sim", "--service", temp, "--ops", 4);

        assertThat(run.exit()).as(run.out() + run.err()).isZero();
        assertThat(run.err()).contains("Note: echo-1.jar: ", "ReadsTheEnvironment.name(", "System.getenv");
    }

    @Test
    void unsuitableJarsAreExplained() throws IOException {
        Path first = jar(1, NeedsOrganizations.class);

        assertThat(CommandRun.of("sim", "--service", first).err()).contains("pass --organizations");
        assertThat(CommandRun.of("sim", "--service", first, "--service", jar(3, TestJars.First.class))
                        .err())
                .contains("consecutive versions of one service");
        assertThat(CommandRun.of("sim", "--service", first, "--service", TestJars.of(temp, TestJars.Both.class))
                        .err())
                .contains("only pinned jars");
    }
}

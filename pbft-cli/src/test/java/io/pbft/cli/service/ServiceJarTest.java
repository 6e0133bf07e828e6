package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Main;
import io.pbft.cli.run.ReplicaCommand;
import io.pbft.cli.support.EnvironmentDefaults;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the loading and simulation of service jars, without a cluster. */
class ServiceJarTest {
    @TempDir
    private Path temp;

    @Test
    void unusableFileIsRejectedBeforeAClusterIsCreated() throws IOException {
        assertRejected(temp.resolve("absent.jar"), "there is no such file");
        assertRejected(jar(Map.of("META-INF/MANIFEST.MF", "Pbft-Service: echo\n")), "Pbft-Service-Version: 1");
        assertRejected(Files.writeString(temp.resolve("page.jar"), "<html>"), "not an intact jar");
        byte[] whole = Files.readAllBytes(TestJars.of(temp, TestJars.First.class));
        assertRejected(Files.write(temp.resolve("cut.jar"), Arrays.copyOf(whole, whole.length - 30)), "intact jar");
        whole[30 + TestJars.PROVIDERS.length() + 10] ^= 1;
        assertRejected(Files.write(temp.resolve("flipped.jar"), whole), "not an intact jar");
        assertRejected(jar(Map.of("README", "")), "declares no service", TestJars.PROVIDERS);
        assertRejected(jar(Map.of("META-INF/MANIFEST.MF", "Class-Path: lib.jar\n")), "Class-Path");
    }

    @Test
    void brokenProviderIsRejectedWithItsCause() throws IOException {
        assertRejected(jar(Map.of(TestJars.PROVIDERS, "com.example.Gone")), "com.example.Gone not found");
        assertRejected(jar(Map.of(TestJars.PROVIDERS, "a.B", "a/B.class", "garbage")), "ClassFormatError");
        assertRejected(TestJars.of(temp, TestJars.Throws.class), "no licence file");
        assertRejected(TestJars.of(temp, TestJars.LacksADependency.class), "com/example/Library is missing");
        assertRejected(TestJars.of(temp, TestJars.MisnamedReleases.class), "one Releases with that name");
        assertRejected(TestJars.of(temp, TestJars.InvalidName.class), "My Echo");
        String twice = TestJars.First.class.getName() + "\n" + TestJars.Patched.class.getName();
        assertRejected(jar(Map.of(TestJars.PROVIDERS, twice)), "is also named echo");
    }

    @Test
    void variableNamesTheJarOfAReplicaButNotTheServiceToActivate() {
        EnvironmentDefaults environment = new EnvironmentDefaults(Map.of("PBFT_SERVICE", "bank.jar")::get);
        CommandLine replica = new CommandLine(new ReplicaCommand()).setDefaultValueProvider(environment);
        replica.parseArgs("--dir", "D");
        assertThat(replica.getCommandSpec().findOption("--service").<Iterable<Path>>getValue())
                .containsExactly(Path.of("bank.jar"));

        CommandLine upgrade = Main.commandLine().getSubcommands().get("upgrade");
        assertThat(environment.defaultValue(upgrade.getSubcommands()
                        .get("activate")
                        .getCommandSpec()
                        .findOption("--service")))
                .isNull();
    }

    @Test
    void simulationRunsTheJarUnderAByzantinePrimaryAndActivatesAVersion() throws IOException {
        Path jar = TestJars.of(temp, TestJars.Both.class);
        CommandRun run = CommandRun.of(
                "sim",
                "--service",
                jar,
                "--ops",
                20,
                "--byzantine",
                "0=equivocate",
                "--administrators",
                1,
                "--activate-version",
                "2@20");
        assertThat(run.exit()).as(run.out() + run.err()).isZero();
        assertThat(run.out()).contains("20 of 20 operations answered", "--service " + jar);
    }

    @Test
    void simulationAndCampaignDetectANonDeterministicService() throws IOException {
        Path jar = TestJars.of(temp, TestJars.ReadsTheClock.class);
        CommandRun run = CommandRun.of("sim", "--service", jar, "--ops", 4);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run.out()).contains("has two outcomes");

        CommandRun campaign =
                CommandRun.of("sim", "campaign", "--service", jar, "--seeds", "1..1", "--plain", "--ops", 4, "--json");
        assertThat(campaign.exit()).as(campaign.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(campaign.out()).contains("has two outcomes", "--service " + jar);
    }

    @Test
    void simulationRequiresAWorkloadForTheService() throws IOException {
        assertThat(CommandRun.of("sim", "--service", TestJars.of(temp, TestJars.NoWorkload.class))
                        .err())
                .contains("Override ServiceProvider.sampleOperation");
        assertThat(CommandRun.of("sim", "--service", TestJars.of(temp, TestJars.UnaddressedWorkload.class))
                        .err())
                .contains("Service.named(\"echo\")");
    }

    private Path jar(Map<String, String> entries) throws IOException {
        return TestJars.write(Files.createTempFile(temp, "service", ".jar"), entries);
    }

    private void assertRejected(Path jar, String... reason) {
        Path cluster = temp.resolve("cluster");
        // The invalid replica count keeps a cluster from starting if the jar is wrongly accepted.
        CommandRun run = CommandRun.of("up", "--dir", cluster, "--replicas", 1, "--service", jar);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).contains("cannot load " + jar).contains(reason);
        assertThat(cluster).doesNotExist();
    }
}

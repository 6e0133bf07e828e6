package io.pbft.cli.ledger;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.service.JarStore;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceJar;
import io.pbft.support.text.Json;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tries jars on the backup and the ledger of a stopped cluster, which ran one pinned jar and one jar with Releases. */
@Tag("slow")
@Timeout(120)
class TryCommandTest {
    private static Path temp;
    private static Path work;
    private static Path backup;
    private static Path ledger;
    private static Path genesis;
    private static Path notes;
    private static Path legacy;
    private static Map<Path, Digest> inputs;

    @BeforeAll
    static void runCluster(@TempDir Path directory) throws Exception {
        temp = directory;
        work = Files.createDirectory(temp.resolve("work"));
        Path dir = temp.resolve("cluster");
        backup = dir.resolve("state.backup");
        ledger = dir.resolve("replica-0/ledger");
        notes = TrialJars.pinned(temp, TrialJars.Notes.class, "notes", 1);
        legacy = TrialJars.releases(temp, TrialJars.Legacy.class);
        ClusterConfig config = NewCluster.local(4)
                .withParameters(
                        ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build())
                .in(dir);
        genesis = Files.copy(dir.resolve("cluster.json"), dir.resolve("genesis.json"));
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            replicas.startFour(
                    dir,
                    () -> ServiceJar.load(legacy)
                            .addTo(BuiltInServices.of(config))
                            .withJars(JarStore.of(notes)));
            run("service", "activate", "--accept-risks", "--dir", dir, notes);
            run("limit", "--dir", dir, "2MiB");
            for (String key : List.of("a", "b", "c")) {
                client.call(TrialJars.request("notes", key));
                client.call(TrialJars.request("legacy", key));
            }
            assertThatThrownBy(() -> client.call(TrialJars.request("legacy", "new")))
                    .hasMessageContaining("unknown");
            run("backup", "--dir", dir, backup);
            Eventually.holds(
                    "the ledger has reached the backup",
                    () -> CommandRun.of(
                                            "ledger",
                                            "replay",
                                            ledger,
                                            "--genesis",
                                            genesis,
                                            "--backup",
                                            backup,
                                            "--service",
                                            notes,
                                            "--service",
                                            legacy,
                                            "--work-dir",
                                            work)
                                    .exit()
                            == Exit.OK);
        }
        inputs = digestsOfInputs();
    }

    private static Map<Path, Digest> digestsOfInputs() throws IOException {
        Map<Path, Digest> digests = new TreeMap<>();
        try (Stream<Path> ledgerFiles = Files.walk(ledger)) {
            Stream<Path> files = Stream.concat(ledgerFiles, Stream.of(backup, genesis, notes, legacy));
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                digests.put(file, Digest.of(Files.readAllBytes(file)));
            }
        }
        return digests;
    }

    @AfterEach
    void inputsAreUnchangedAndNothingIsLeft() throws IOException {
        assertThat(digestsOfInputs()).isEqualTo(inputs);
        assertThat(work).isEmptyDirectory();
    }

    private static CommandRun attempt(Path jar, Object... options) {
        List<Object> words = new ArrayList<>(List.of("service", "try", jar, "--work-dir", work));
        words.addAll(List.of(options));
        if (!words.contains("--genesis") && !words.contains("--config")) {
            words.addAll(List.of("--config", genesis));
        }
        if (!words.contains("--max-pause")) {
            words.addAll(List.of("--max-pause", Integer.MAX_VALUE));
        }
        return CommandRun.of(words.toArray());
    }

    private static JsonNode report(CommandRun run, String... faults) {
        assertThat(run.exit()).as(run.toString()).isEqualTo(faults.length == 0 ? Exit.OK : Exit.NEGATIVE_RESULT);
        JsonNode report = Json.parse(run.out());
        assertThat(report.path("faults").findValuesAsText("code")).as(run.out()).containsExactly(faults);
        assertThat(report.required("passed").asBoolean()).isEqualTo(faults.length == 0);
        return report;
    }

    private static JsonNode onBackup(Path jar, String... faults) {
        return report(attempt(jar, "--backup", backup, "--service", notes, "--json"), faults);
    }

    private static JsonNode onLedger(Path jar, String... faults) {
        return report(
                attempt(
                        jar,
                        "--ledger",
                        ledger,
                        "--genesis",
                        genesis,
                        "--service",
                        notes,
                        "--service",
                        legacy,
                        "--json"),
                faults);
    }

    private static Path version2(Class<? extends TrialJars.Notes> provider) throws IOException {
        return TrialJars.pinned(temp, provider, "notes", 2);
    }

    @Test
    void reportsTheSameChangesOfAnUpgradeOnTheBackupAndTheLedger() throws IOException {
        Path jar = version2(TrialJars.Converts.class);
        JsonNode report = onBackup(jar);
        assertThat(report.path("sha256").asText())
                .isEqualTo(Digest.of(Files.readAllBytes(jar)).toHex());
        JsonNode service = report.at("/services/0");
        assertThat(service.path("name").asText() + service.path("version")).isEqualTo("notes2");
        assertThat(service.path("deterministic").asBoolean()).isTrue();
        assertThat(report.required("warnings").toString())
                .contains("TrialJars$Converts.migrate(TrialJars.java:", "Converts.migrations changes")
                .doesNotContain("JVM");
        assertThat(service.at("/queries/sent").asInt()).isEqualTo(100);
        assertThat(service.at("/queries/failed").asInt()).isEqualTo(25);
        assertThat(service.at("/queries/firstFailure").asText()).endsWith("no such note");
        JsonNode changes = service.path("changes");
        assertThat(changes.findValuesAsText("count")).containsExactly("4", "1", "1");
        assertThat(changes.findValuesAsText("key")).containsExactly(TrialJars.HOSTILE_KEY, "x1", "x2", "a", "b");
        assertThat(changes.path("events").asInt()).isEqualTo(1);

        JsonNode replayed = onLedger(jar);
        assertThat(replayed.path("history").asText()).isEqualTo("reproduced");
        assertThat(replayed.at("/services/0/changes")).isEqualTo(changes);
    }

    @Test
    void keysAndMessagesCannotImitateTheReport() throws IOException {
        String passed = attempt(version2(TrialJars.Converts.class), "--backup", backup, "--service", notes)
                .out();
        assertThat(passed)
                .contains("notes, version 2", "4 added, 1 changed, 1 deleted", "\\x1b[2J")
                .doesNotContain("\u001b");
        assertThat(passed.lines().filter(line -> line.startsWith("The jar")))
                .containsExactly("The jar passed the trial.");
        String failed = attempt(version2(TrialJars.Throws.class), "--backup", backup, "--service", notes)
                .out();
        assertThat(failed).contains("no rate");
        assertThat(failed.lines().filter(line -> line.startsWith("The jar")))
                .containsExactly("The jar failed the trial.");
    }

    @Test
    void triesAFirstVersionAndAMoveFromReleases() throws IOException {
        assertThat(onBackup(TrialJars.pinned(temp, TrialJars.Shop.class, "shop", 1))
                        .at("/services/0/activation")
                        .asText())
                .isEqualTo("succeeded");
        assertThat(onLedger(TrialJars.pinned(temp, TrialJars.Legacy.class, "legacy", 2))
                        .at("/services/0/queries/failed")
                        .asInt())
                .isEqualTo(25);
    }

    @Test
    void findsEachKindOfFault() throws IOException {
        onBackup(version2(TrialJars.Throws.class), "ACTIVATION");
        onBackup(TrialJars.pinned(temp, TrialJars.Converts.class, "notes", 3), "ACTIVATION");
        onBackup(version2(TrialJars.Shop.class), "ACTIVATION");
        assertThat(onBackup(version2(TrialJars.Recurses.class), "ACTIVATION")
                        .at("/faults/0/message")
                        .asText())
                .contains("raise --max-steps", "Recurses.migrate");
        onBackup(version2(TrialJars.MatchesDeeply.class), "HALTS");
        onBackup(version2(TrialJars.WritesTheClock.class), "NONDETERMINISTIC");
        onBackup(version2(TrialJars.EmitsTheClock.class), "NONDETERMINISTIC");
        onBackup(version2(TrialJars.LosesAKey.class), "QUERY");
        onBackup(version2(TrialJars.ForgetsToConvert.class), "QUERY");
        onBackup(version2(TrialJars.Grows.class), "SIZE_LIMIT");
        report(
                attempt(
                        version2(TrialJars.Notes.class),
                        "--backup",
                        backup,
                        "--service",
                        notes,
                        "--max-pause",
                        0,
                        "--json"),
                "PAUSE");
    }

    @Test
    void reportsHowCloseTheSamplesComeToTheChosenLimits() throws IOException {
        Path jar = version2(TrialJars.ReadsMuch.class);
        CommandRun run = attempt(jar, "--backup", backup, "--service", notes, "--max-steps", 1_500_000, "--json");
        JsonNode work = report(run, "WORK_LIMIT").at("/services/0/work");
        assertThat(work.at("/samples/steps").asLong()).isBetween(1_500_001L, 1_501_000L);
        assertThat(work.at("/samples/stepsMax").asLong()).isEqualTo(1_500_000);
        assertThat(work.at("/migration/stepsMax").asLong()).isEqualTo(15_000_000);
        assertUsage(attempt(jar, "--backup", backup, "--max-depth", 100_000), "must be 16 to 1500");
    }

    @Test
    void findsTheOrderOfASetInAnOperationAndInAMigration() throws IOException {
        JsonNode report = onBackup(version2(TrialJars.StoresASet.class), "NONDETERMINISTIC");
        assertThat(report.at("/services/0/deterministic").asBoolean(true)).isFalse();
        assertThat(report.at("/faults/0/message").asText())
                .contains("the operation \"tag2\"", "\"red,blue\" under the key \"tags\"", "\"blue,red\"");
        assertThat(onLedger(TrialJars.releases(temp, TrialJars.MigratesToASet.class), "NONDETERMINISTIC")
                        .at("/faults/0/message")
                        .asText())
                .contains("the activation of version 2", "under the key \"a\"");
    }

    @Test
    void jarWithReleasesMustReproduceTheHistoryWithItsOwnOldVersions() throws IOException {
        JsonNode good = onLedger(TrialJars.releases(temp, TrialJars.LegacyWithVersion2.class));
        assertThat(good.at("/services/0/changes").findValuesAsText("key")).containsExactly("rate");
        assertThat(onLedger(legacy).at("/services/0/activation").asText()).isEqualTo("unnecessary");

        Path changed = TrialJars.releases(temp, TrialJars.LegacyWithChangedVersion1.class);
        assertThat(onLedger(changed, "HISTORY").at("/faults/0/message").asText())
                .contains("the outcomes of entry", "An old version may behave differently");
        assertThat(onBackup(changed).path("history").asText()).isEqualTo("unchecked");
        onBackup(TrialJars.releases(temp, TrialJars.LegacyWithoutVersion1.class), "INCOMPATIBLE");
    }

    @Test
    void missingInputsAreNoFaultOfTheJar() throws IOException {
        Path jar = version2(TrialJars.Converts.class);
        String digest = Digest.of(Files.readAllBytes(notes)).toHex();
        byte[] bytes = Files.readAllBytes(backup);
        Path truncated = Files.write(temp.resolve("truncated.backup"), Arrays.copyOf(bytes, bytes.length - 1));
        assertUsage(attempt(jar, "--backup", backup), digest);
        assertUsage(attempt(jar, "--ledger", ledger, "--genesis", genesis, "--service", legacy), digest);
        assertUsage(attempt(jar, "--ledger", ledger, "--genesis", genesis, "--service", notes), "legacy");
        assertUsage(attempt(jar, "--backup", truncated), "truncated");
        assertUsage(CommandRun.of("service", "try", jar, "--ledger", ledger), "--genesis");
        assertUsage(attempt(temp.resolve("absent.jar"), "--backup", backup), "no such file");
    }

    @Test
    void backupNeedsTheSignaturesOfTheTrustedKeys(@TempDir Path other) throws IOException {
        Path jar = version2(TrialJars.Converts.class);
        ClusterConfig signers = ClusterConfig.read(genesis, new Ed25519());
        ClusterConfig keys = NewCluster.local(4).in(other);
        ClusterConfig trusted = new ClusterConfig(
                signers.clusterId(), keys.replicas(), keys.clients(), keys.parameters(), keys.administrators());
        Path config = Files.writeString(Files.createTempDirectory(other, "own").resolve("own.json"), trusted.toJson());

        assertUsage(
                CommandRun.of("service", "try", jar, "--backup", backup, "--service", notes, "--work-dir", work),
                "as --config");
        assertUsage(attempt(jar, "--backup", backup, "--config", config), "its certificate is invalid");
    }

    @Test
    void unsignedConfigurationOfABackupCannotRaiseTheLimitOfThePause(@TempDir Path other) throws IOException {
        Path forged = other.resolve("forged.backup");
        int agreed = ProtocolParameters.NEW_CLUSTER.requestTimeoutMillis();
        try (DataInputStream in = new DataInputStream(Files.newInputStream(backup));
                DataOutputStream out = new DataOutputStream(Files.newOutputStream(forged))) {
            BackupFile.Header head = BackupFile.readHeader(in);
            ClusterConfig real = head.cluster();
            ProtocolParameters patient = real.parameters().toBuilder()
                    .requestTimeoutMillis(2 * agreed)
                    .build();
            ClusterConfig edited = new ClusterConfig(
                    real.clusterId(), real.replicas(), real.clients(), patient, real.administrators());
            BackupFile.writeHeader(
                    out, new BackupFile.Header(edited, head.checkpoint(), head.entryCount(), head.eraProofPages()));
            in.transferTo(out);
        }

        String jars = "--service=" + notes;
        CommandRun run = CommandRun.of(
                "service", "try", legacy, "--backup=" + forged, "--config=" + genesis, "--work-dir=" + work, jars);

        assertThat(run.out()).as(run.err()).contains("(limit: " + agreed + " ms)");
    }

    private static void assertUsage(CommandRun run, String text) {
        assertThat(run.exit()).as(run.toString()).isEqualTo(Exit.USAGE);
        assertThat(run.err()).contains(text);
        assertThat(run.out()).isEmpty();
    }

    @Test
    void worksOnTheFilesOfReleasedClustersInALaterEra(@TempDir Path released) throws IOException {
        ReleasedArchive.unpack("/version-4.zip", released.resolve("charter"));
        Path shop = TrialJars.pinned(temp, TrialJars.Shop.class, "shop", 1);
        CommandRun chartered = attempt(
                shop,
                "--backup",
                released.resolve("charter/cluster.backup"),
                "--config",
                released.resolve("charter/genesis.json"));
        assertThat(chartered.out()).contains("other JVMs   same changes and results");
        assertThat(chartered.out()).as(chartered.toString()).contains("true [acme, birch, cedar, delta]", "passed");
        report(attempt(
                shop,
                "--ledger",
                released.resolve("charter/observer/ledger"),
                "--genesis",
                released.resolve("charter/genesis.json"),
                "--backup",
                released.resolve("charter/cluster.backup"),
                "--json"));

        ReleasedArchive.unpack("/service-0.4.0.zip", released);
        JsonNode report = report(attempt(
                released.resolve("services.jar"),
                "--ledger",
                released.resolve("c/replica-0/ledger"),
                "--genesis",
                released.resolve("genesis.json"),
                "--json"));
        assertThat(report.path("replayedEntries").asInt()).isEqualTo(81);
        assertThat(report.path("services").findValuesAsText("name"))
                .hasSizeGreaterThan(1)
                .contains("bank");
    }
}

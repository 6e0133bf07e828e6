package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.support.Exit;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.Adler32;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guards that need no running cluster. */
class RiskGuardsTest {
    @TempDir
    private Path temp;

    private CommandRun run(String line) {
        return CommandRun.of(Stream.of(line.split(" "))
                .map(word -> word.equals("D") ? temp.resolve("cluster") : word)
                .toArray());
    }

    /** The directory does not exist, so no server could start even if its guard failed. */
    @ParameterizedTest
    @CsvSource({
        "init --dir D --services kv --replica a:1 --replica b:1 --replica c:1 --replica d:1, keys of all replicas",
        "init --dir D --services kv --host 0.0.0.0, 0.0.0.0:7000 is a wildcard",
        "init --dir D --services kv --replica [::]:1 --replica b:1 --replica c:1 --replica d:1, [::]:1 is a wildcard",
        "init --dir D --services kv --replica a:1 --replica b:1 --replica c:1 --replica :2, 0.0.0.0:2 is a wildcard",
        "replica --dir D --id 0 --supervised --rejoin, service definition",
        "zookeeper --dir D --listen 0.0.0.0, without authentication",
        "guest forward --dir D cache 6379 --listen 0.0.0.0, without authentication",
        "observer --data D --genesis D --from D --http 0.0.0.0, without TLS"
    })
    void riskStopsTheCommandBeforeAnyChange(String line, String warning) {
        CommandRun run = run(line);

        assertThat(run.err()).contains(warning, "--accept-risks");
        assertThat(run.exit()).isEqualTo(line.startsWith("init") ? Exit.NEGATIVE_RESULT : 2);
        assertThat(temp).isEmptyDirectory();
    }

    @ParameterizedTest
    @ValueSource(strings = {"--accept-risks", "--accept-risks --strict"})
    void acceptedRiskIsOnlyPrinted(String options) {
        CommandRun run = run("init --dir D --host 0.0.0.0 " + options);

        assertThat(run.err()).startsWith("Warning: ");
        assertThat(run.exit()).isZero();
    }

    /** Runs a command with captured output, as {@code pbft up} and the trials do. */
    static final class CapturingProgram {
        private CapturingProgram() {}

        public static void main(String[] args) {
            System.exit(CommandRun.of((Object[]) args).exit());
        }
    }

    @Test
    @Tag("slow")
    @EnabledOnOs(OS.LINUX)
    void commandAsksOnATerminalUnlessItIsStrictOrItsOutputIsCaptured() throws Exception {
        assumeTrue(Files.isExecutable(Path.of("/usr/bin/script")));

        assertThat(initOnATerminal(Main.class, "", "n").out()).contains("Continue? [y/N]", "Nothing was changed");
        assertThat(initOnATerminal(Main.class, "--strict", "y").out())
                .contains("Nothing was changed")
                .doesNotContain("Continue?");
        assertThat(initOnATerminal(CapturingProgram.class, "", "y").exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(initOnATerminal(Main.class, "", "y").exit()).isZero();
    }

    private PbftProcess.Result initOnATerminal(Class<?> program, String option, String answer) throws Exception {
        String command = "exec '%s/bin/java' -cp '%s' '%s' init --host 0.0.0.0 --dir '%s' %s"
                .formatted(
                        System.getProperty("java.home"),
                        System.getProperty("java.class.path"),
                        program.getName(),
                        temp.resolve("cluster"),
                        option);
        Path file = Files.writeString(temp.resolve("init.sh"), command);
        try (PbftProcess process =
                PbftProcess.shell("echo " + answer + " | script -qec \"sh '" + file + "'\" /dev/null")) {
            return process.result();
        }
    }

    @Test
    void secondPackOfAReplicaIsARisk() {
        run("init --dir D");
        String pack = "pack --dir D --id 0 --file ";
        assertThat(run(pack + temp.resolve("first")).exit()).isZero();

        assertThat(run(pack + temp.resolve("second")).err()).contains("packed before", "--rejoin");
        assertThat(temp.resolve("second")).doesNotExist();
        assertThat(run(pack + temp.resolve("second") + " --accept-risks").exit())
                .isZero();
    }

    /** The options are those of the manifests of 0.9.0. The directory does not exist, so the replica binds no address. */
    @ParameterizedTest
    @CsvSource({"0.0.0.0, true", "127.0.0.1, false"})
    void publicAdminAddressIsLoggedButNotRefused(String host, boolean warns) {
        PrintStream original = System.err;
        ByteArrayOutputStream log = new ByteArrayOutputStream();
        System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
        try {
            CommandRun run = run("replica --dir D --id 0 --supervised --strict --admin " + host + ":9700");
            assertThat(run.err()).doesNotContain("--accept-risks");
        } finally {
            System.setErr(original);
        }
        assertThat(log.toString(StandardCharsets.UTF_8).contains("without authentication"))
                .isEqualTo(warns);
    }

    private Path emptySnapshot() throws IOException {
        // The snapshot has a header, no sessions or ACLs, an empty root node, an end marker and a checksum.
        ByteBuffer snapshot = ByteBuffer.allocate(113).putInt(0x5a4b534e).putInt(2);
        snapshot.position(32).putLong(-1).position(100).putInt(1).put((byte) '/');
        Adler32 checksum = new Adler32();
        checksum.update(snapshot.array(), 0, snapshot.position());
        snapshot.putLong(checksum.getValue());
        return Files.write(temp.resolve("snapshot.0"), snapshot.array());
    }

    @Test
    void importShowsTheRisksOfItsLayoutAndItsLogsTogether() throws IOException {
        emptySnapshot();
        Files.createFile(temp.resolve("log.1"));

        CommandRun run = run("import-zookeeper --dir D --replica a:1 --replica b:1 --replica c:1 --replica :2 " + temp);

        assertThat(run.err()).contains("keys of all replicas", "0.0.0.0:2 is a wildcard", "truncated copy");
        assertThat(run.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(temp.resolve("cluster")).doesNotExist();
    }

    @Test
    void importWithPublicKeysWritesPacksAndTheState() throws IOException {
        String keys = Stream.generate(ClusterDirectory::placeholderKey)
                .limit(4)
                .map(key -> " --public-key " + key)
                .collect(Collectors.joining());

        CommandRun run = run("import-zookeeper --dir D --snapshot-only " + emptySnapshot() + keys);

        assertThat(run.exit()).as(run.err()).isZero();
        assertThat(temp.resolve("cluster")).isDirectoryNotContaining("glob:**/replica-*");
        assertThat(temp.resolve("cluster/packs")).isDirectoryContaining("glob:**/initial-*.state");
    }

    @Test
    void importDisablesGuests() throws IOException {
        CommandRun run = run("import-zookeeper --dir D --snapshot-only " + emptySnapshot());

        assertThat(run.exit()).as(run.err()).isZero();
        assertThat(disabledServices()).containsExactly(BuiltInService.GUEST);
    }

    @Test
    void defaultsOfInitCarryNoRisk() {
        CommandRun run = run("init --dir D");

        assertThat(run.err()).isEmpty();
        assertThat(disabledServices()).containsExactly(BuiltInService.GUEST);
    }

    private Set<BuiltInService> disabledServices() {
        ClusterConfig cluster = new ClusterDirectory(temp.resolve("cluster")).readNewestConfig();
        return ClusterIds.initialServices(cluster.clusterId()).disabled();
    }

    @Test
    void pruningThatReliesOnlyOnAReplicaIsARisk() throws IOException {
        Path own = Files.createDirectories(temp.resolve("replica-0/ledger"));
        Path peer = Files.createDirectories(temp.resolve("replica-1/ledger"));
        Files.createDirectories(temp.resolve("replica-1/journal"));
        Path archive = Files.createDirectories(temp.resolve("archive"));
        String prune = "ledger prune " + own + " --before 5000 --copy " + peer;

        assertThat(run(prune).err()).contains("last complete ledger", "--accept-risks");
        assertThat(run(prune + " --copy " + archive).err()).doesNotContain("last complete ledger");
    }

    /** Each of these classes can fail after a warning. Any other message must be a note. */
    @Test
    void onlyGuardsPrintWarnings() throws IOException {
        Pattern label = Pattern.compile("(?i)\"[^\"\\n]*warning:");
        List<String> printers = new ArrayList<>();
        for (String module : List.of("pbft-cli", "audit", "simulator", "support")) {
            try (Stream<Path> files = Files.walk(Path.of("..", module, "src/main/java"))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    if (label.matcher(Files.readString(file)).find()) {
                        printers.add(file.getFileName().toString());
                    }
                }
            }
        }
        assertThat(printers)
                .as("Pass a risk to RiskOptions.confirm or ReviewText.risk, or print it as a note")
                .containsExactlyInAnyOrder("RiskOptions.java", "ReviewText.java", "DoctorCommand.java");
    }

    @Test
    void safeOptionsCauseNoWarning() {
        assertThat(run("zookeeper --dir D").err()).doesNotContain("Warning");
        assertThat(run("init --dir D --services kv,guest").err()).isEmpty();
    }
}

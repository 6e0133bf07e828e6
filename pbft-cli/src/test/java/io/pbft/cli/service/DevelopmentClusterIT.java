package io.pbft.cli.service;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestJvm;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code pbft up --organizations}, and exports a table from its cluster. */
@Tag("slow")
class DevelopmentClusterIT {
    private static final String BALANCE = "12345678901234567890.123456789010";

    @TempDir
    private Path temp;

    @Test
    @Tag("long")
    void organizationsCallUpgradeAndExportAcrossARestart() throws Exception {
        Path dir = temp.resolve("my orgs");
        Path acme = dir.resolve("acme");
        Path jar = TestJars.withNestedClasses(temp, Balances.class, "bank", 1);
        String port = "--base-port=" + ClusterFixture.reserveFourPorts();
        List<String> rows = new ArrayList<>();
        try (PbftProcess up =
                PbftProcess.start("up", "--dir", dir, port, "--organizations=birch,acme", "--service", jar)) {
            up.awaitErr(line -> line.contains("proposal submit"));
            rows.add(open(dir, "acme"));
            Files.move(TestJars.withNestedClasses(temp, Balances.class, "bank", 2), temp.resolve("NEXT.jar"));
            followActivationAdvice(up.err());
            stop(up);
        }
        assertThat(CommandRun.of("up", "--dir", dir, "--organizations=acme").err())
                .contains("has [acme, birch]");

        // This is the state after a crash between the registration of a client and the installation of its key.
        Files.move(dir.resolve("birch/client-1"), dir.resolve("birch/new-client"));
        Files.delete(jar);
        Path backup = temp.resolve("backup");
        try (PbftProcess up = ClusterFixture.up(dir)) {
            assertThat(dir.resolve("birch/client-1")).exists();
            rows.add(open(dir, "birch"));
            assertExport(acme, rows, "--table=accounts");
            run("backup", "--dir", acme, backup);
            stop(up);
        }
        assertExport(acme, rows, "--table=accounts", "--backup=" + backup);
        assertNoExport(acme, "--service bank --table accounts2", "--table=account", "--backup=" + backup);
        assertNoExport(acme, "is stopped or may lack", "--table=accounts");
        byte[] content = Files.readAllBytes(backup);
        Files.write(backup, Arrays.copyOf(content, content.length - 1));
        assertNoExport(acme, "cannot be used", "--table=accounts", "--backup=" + backup);
    }

    @ParameterizedTest
    @CsvSource({
        "--organizations=Acme, --organizations:",
        "--organizations=jars, reserved",
        "--organizations=used, already contains used",
        "--clients=2, one client",
        "--replicas=3, at least 4"
    })
    void invalidFoundingWritesNothing(String option, String error) throws Exception {
        Files.createDirectory(temp.resolve("used"));

        CommandRun up = CommandRun.of("up", "--dir", temp, "--organizations=birch", option);

        assertThat(up.exit()).isEqualTo(Exit.USAGE);
        assertThat(up.err()).contains(error);
        assertThat(temp.toFile().list()).containsExactly("used");
    }

    private void followActivationAdvice(String log) throws Exception {
        String commands =
                log.lines().filter(line -> line.matches("  (?!pbft call).*")).collect(Collectors.joining("\n"));
        String pbft = "pbft() { '" + String.join("' '", TestJvm.command()) + "' \"$@\"; }\n";
        try (PbftProcess shell = PbftProcess.shell("set -e\ncd '" + temp + "'\n" + pbft + commands)) {
            PbftProcess.Result result = shell.result();
            assertThat(result.out()).as(result.err()).endsWith("The proposal has taken effect.\n");
        }
    }

    private static String open(Path dir, String organization) {
        String operation = "{\"type\":\"Open\",\"id\":\"" + organization + "\\n#é\",\"balance\":" + BALANCE + "}";
        String row = run("call", "--dir", dir.resolve(organization), "--service=bank", operation);
        assertThat(row).contains("\"owner\":\"" + organization + "\"", BALANCE, "9223372036854775807");
        return row;
    }

    private static void stop(PbftProcess up) throws Exception {
        up.handle().destroy();
        assertThat(up.result().exit()).isZero();
    }

    private CommandRun export(Path dir, String... options) {
        Stream<Object> command = Stream.of("export", "--dir", dir, "--service=bank", "--out", temp.resolve("rows"));
        return CommandRun.of(Stream.concat(command, Stream.of(options)).toArray());
    }

    private void assertExport(Path dir, List<String> rows, String... options) throws IOException {
        assertThat(export(dir, options).err()).contains("Wrote 2 rows");
        assertThat(export(dir, options).err()).contains("already exists");
        assertThat(Files.readAllLines(temp.resolve("rows"))).containsExactlyInAnyOrderElementsOf(rows);
        Files.delete(temp.resolve("rows"));
    }

    private void assertNoExport(Path dir, String error, String... options) {
        CommandRun export = export(dir, options);
        assertThat(export.exit()).isNotZero();
        assertThat(export.err()).contains(error);
        assertThat(temp.toFile().list()).noneMatch(name -> name.startsWith("rows"));
    }
}

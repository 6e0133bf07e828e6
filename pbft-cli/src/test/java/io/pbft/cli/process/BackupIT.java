package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backs up and exports a running cluster, and restores the backup to a new cluster. */
@SuppressWarnings("try") // The tests reach the cluster through its directory.
class BackupIT {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Bytes NO_TEXT = Bytes.fromHex("00ff10");

    @TempDir
    private Path temp;

    private Path backup() {
        return temp.resolve("monday.backup");
    }

    @Test
    @Tag("long")
    void restoredClusterHasTheStateOfTheOriginal() throws Exception {
        Path dir = temp.resolve("former");
        ClusterFixture.create(dir, 1);
        try (PbftProcess up = ClusterFixture.up(dir)) {
            assertThat(ask(dir, "put", "greeting", "hello")).isEqualTo("ok\n");
            fill(dir);
            backsUp(dir);
            exportsAndImports(dir);
        }
        verifiesBackup(dir);
        restoresTo(temp.resolve("next"));
    }

    private static String ask(Path dir, String command, String... words) {
        List<Object> all = new ArrayList<>(List.of(command, "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS));
        all.addAll(List.of(words));
        CommandRun run = CommandRun.of(all.toArray());
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out();
    }

    private static void fill(Path dir) {
        try (PbftClient client =
                PbftClient.connect(new ClusterDirectory(dir).readNewestConfig(), 0, dir.resolve("client-0/key.pem"))) {
            KvClient service = new KvClient(client);
            for (int i = 0; i < 40; i++) {
                service.put(Bytes.utf8("n/" + i), Bytes.utf8("-".repeat(100 * i)));
            }
            service.put(NO_TEXT, NO_TEXT);
        }
    }

    private void backsUp(Path dir) throws Exception {
        PbftProcess.Result result = PbftProcess.run("backup", "--dir", dir, backup(), "--json");
        assertThat(result.exit()).as(result.err()).isZero();
        JsonNode document = JSON.readTree(result.out());
        assertThat(document.get("seq").asLong()).isEqualTo(64);
        assertThat(document.get("replicas")).hasSize(3);
        PbftProcess.Result again = PbftProcess.run("backup", "--dir", dir, backup());
        assertThat(again.exit()).isEqualTo(2);
        assertThat(again.err()).contains("exists and is not overwritten");
    }

    private void exportsAndImports(Path dir) throws Exception {
        CommandRun all = CommandRun.of("export", "--dir", dir);
        assertThat(all.exit()).as(all.err()).isZero();
        assertThat(all.out().lines())
                .hasSize(42)
                .contains(
                        "{\"key\":\"greeting\",\"value\":\"hello\"}",
                        "{\"keyBase64\":\"AP8Q\",\"valueBase64\":\"AP8Q\"}");
        CommandRun backedUp = CommandRun.of("export", "--dir", dir, "--backup", backup());
        assertThat(backedUp.out().lines())
                .containsExactlyInAnyOrderElementsOf(all.out().lines().toList());
        for (CommandRun mistyped : List.of(
                CommandRun.of("export", "--dir", dir, "greetings"),
                CommandRun.of("export", "--dir", dir, "--backup", backup(), "greetings"))) {
            assertThat(mistyped.exit()).isZero();
            assertThat(mistyped.out()).isEmpty();
            assertThat(mistyped.err()).contains("pbft: there is no key that begins with \"greetings\"");
        }

        Path lines = temp.resolve("lines");
        Files.writeString(
                lines,
                "{\"key\":\"greeting\",\"value\":\"hi\"}\n\n{\"keyBase64\":\"AP8Q\",\"value\":\"\"}\n{\"key\":1}\n");
        CommandRun wrong = CommandRun.of("import", "--dir", dir, lines);
        assertThat(wrong.exit()).isEqualTo(2);
        assertThat(wrong.err()).contains("line 4: \"key\" must be a string", "Imported 2 keys before it");
        assertThat(ask(dir, "get", "greeting")).isEqualTo("hi\n");
    }

    /** Verifies the backup intact, against the wrong cluster, truncated, and with a corrupt byte in each section. */
    private void verifiesBackup(Path dir) throws Exception {
        Path config = dir.resolve("cluster.json");
        assertThat(CommandRun.of("verify", "--config", config, backup()).out())
                .contains("The backup is valid.", "checkpoint 64", "Replicas [", "of the cluster signed");
        assertThat(CommandRun.of("verify", "--trust-backup-keys", backup()).out())
                .contains("according to the keys in the backup itself");
        Path other = temp.resolve("other");
        new ClusterDirectory(other).create(new ClusterDirectory.Layout("127.0.0.1", List.of(1, 2, 3, 4), 1));
        assertThat(CommandRun.of("verify", "--config", other.resolve("cluster.json"), backup())
                        .out())
                .contains("cannot be used: it belongs to cluster");

        byte[] whole = Files.readAllBytes(backup());
        Path damaged = temp.resolve("damaged");
        List<Integer> places = new ArrayList<>(List.of(8, 30, whole.length - 1));
        for (int i = 1; i < 16; i++) {
            places.add(whole.length * i / 16);
        }
        for (int place : places) {
            byte[] changed = whole.clone();
            changed[place] ^= 4;
            Files.write(damaged, changed);
            CommandRun run = CommandRun.of("verify", "--config", config, damaged);
            assertThat(run.exit()).as("%d: %s", place, run).isEqualTo(1);
        }
        Files.write(damaged, java.util.Arrays.copyOf(whole, whole.length - 5), StandardOpenOption.TRUNCATE_EXISTING);
        assertThat(CommandRun.of("verify", "--config", config, damaged).out()).contains("its end is missing");
        CommandRun refused = CommandRun.of("restore", "--config", config, "--dir", temp.resolve("none"), damaged);
        assertThat(refused.exit()).isEqualTo(1);
        assertThat(temp.resolve("none")).doesNotExist();
    }

    private void restoresTo(Path dir) throws Exception {
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 4);
        List<Object> words = new ArrayList<>(
                List.of("restore", "--config", temp.resolve("former/cluster.json"), "--dir", dir, backup()));
        ports.forEach(port -> words.addAll(List.of("--replica", "127.0.0.1:" + port)));
        CommandRun restored = CommandRun.of(words.toArray());
        assertThat(restored.exit()).as(restored.err()).isZero();
        try (PbftProcess up = ClusterFixture.up(dir)) {
            assertThat(ask(dir, "get", "greeting")).isEqualTo("hello\n");
            assertThat(ask(dir, "get", "--encoding", "hex", NO_TEXT.toHex())).isEqualTo(NO_TEXT.toHex() + "\n");
            assertThat(ask(dir, "incr", "visits")).isEqualTo("1\n");
            assertThat(CommandRun.of("export", "--dir", dir).out().lines()).hasSize(43);
        }
    }
}

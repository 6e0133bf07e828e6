package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.KeyFiles;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that stored values and secrets stay out of readable files and errors. */
class ConfidentialityTest {
    private static final String VALUE = "4111-SECRET";

    @TempDir
    Path temp;

    private Path dir;

    @BeforeEach
    void createCluster() {
        dir = temp.resolve("cluster");
        run("init", "--dir", dir, "--services", "kv", "--ledger", "--base-port", ClusterFixture.reserveFourPorts());
    }

    private static String mode(Path file) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
    }

    @Test
    @Tag("slow")
    void everyFileWithAValueIsPrivate() throws IOException {
        Files.setPosixFilePermissions(dir.resolve("replica-0"), PosixFilePermissions.fromString("rwxr-xr-x"));
        Replicas replicas = new Replicas();
        try {
            replicas.startFour(dir, KvStateMachine::new);
            for (int i = 0; i < 2; i++) {
                run("put", "--dir", dir, "card", VALUE, "--receipt", temp.resolve("receipt"));
                run("get", "--dir", dir, "card", "--file", temp.resolve("value"));
            }
            Eventually.holds("the ledger has a head", () -> Files.exists(dir.resolve("replica-0/ledger/head")));
        } finally {
            replicas.stopAll();
        }
        List<String> found = new ArrayList<>();
        try (Stream<Path> files = Files.walk(temp)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (file.endsWith("data.mdb")
                        || Files.readString(file, ISO_8859_1).contains(VALUE)) {
                    assertThat(mode(file)).as("%s", file).isEqualTo("rw-------");
                    found.add(temp.relativize(file).toString());
                }
            }
        }
        assertThat(String.join(" ", found)).contains("/journal/", "/ledger/", "data.mdb", "receipt", "value");
        assertThat(mode(dir.resolve("replica-0"))).endsWith("---");
    }

    @Test
    void outputOptionsReplaceNoBackupOrKey() throws IOException {
        Path pack = temp.resolve("pack");
        run("pack", "--dir", dir, "--id", 0, "--file", pack);
        Path backup = Files.writeString(temp.resolve("backup"), "PBFTBKUP and entries");
        for (Path file : List.of(backup, pack, dir.resolve("client-0/key.pem"))) {
            byte[] before = Files.readAllBytes(file);
            for (CommandRun refused : List.of(
                    CommandRun.of("put", "--dir", dir, "k", "v", "--receipt", file),
                    CommandRun.of("get", "--dir", dir, "k", "--file", file),
                    CommandRun.of("sim", "--ops", 1, "--trace", file))) {
                assertThat(refused.exit()).isEqualTo(Exit.USAGE);
                assertThat(refused.err()).contains("cannot replace " + file);
            }
            assertThat(file).hasBinaryContent(before);
        }
    }

    @Test
    void errorsDoNotRepeatASecretThatIsPassedAsAFileName() throws IOException {
        String pem = Files.readString(dir.resolve("client-0/key.pem"));
        String body = pem.lines().toList().get(1);
        String encoded = Base64.getEncoder().encodeToString(pem.getBytes(ISO_8859_1));
        String token = "0123456789abcdef0123456789abcdef";
        Path file = dir.resolve("cluster.json");
        for (CommandRun refused : List.of(
                CommandRun.of("gateway", "--dir", dir, "--verbose", "--token-file", token),
                CommandRun.of("gateway", "--dir", dir, "--verbose", "--cert-file", file, "--key-file", token),
                CommandRun.of("gateway", "--dir", dir, "--cert-file", file, "--key-file", pem),
                CommandRun.of("observer", "--data", temp, "--genesis", file, "--client", 0, "--key", encoded),
                CommandRun.of("config", "--dir", dir, "--admin", body),
                CommandRun.of((Object[]) ("config --admin " + pem).split("\\s+", -1)),
                CommandRun.of("status", "--dir", dir, pem))) {
            assertThat(refused.exit()).isEqualTo(Exit.USAGE);
            assertThat(refused.err()).contains("file").doesNotContain(token, body, encoded);
        }
        for (String secret : List.of(pem, token + token)) {
            assertThatThrownBy(() -> KeyFiles.readPrivate(Path.of(secret)))
                    .hasNoCause()
                    .hasMessageContaining("looks like a key")
                    .hasMessageNotContainingAny(token, body);
        }
    }
}

package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.client.ClientConfig;
import io.pbft.client.ConfigException;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Commands that write a key for a different process, which may lack the passphrase. */
@Tag("slow")
class EncryptedKeysTest {
    private static final String ENCRYPTED = "BEGIN ENCRYPTED PRIVATE KEY";

    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private Path dir;
    private Path file;
    private String option;
    private ClusterConfig cluster;

    @BeforeEach
    void createPlainCluster() throws IOException {
        file = Files.writeString(temp.resolve("passphrase"), "correct horse\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        option = "--passphrase-file=" + file;
        dir = temp.resolve("cluster");
        cluster = ClusterFixture.create(dir, 1);
    }

    @AfterEach
    void forgetPassphrase() {
        Passphrase.setDefault(null);
        ProcessPassphrase.stopAsking();
    }

    private Bytes encrypt(Path key) throws IOException {
        Bytes seed = KeyFiles.readPrivate(key);
        Files.delete(key);
        KeyFiles.writePrivate(key, seed, Optional.of(Passphrase.read(file)));
        return seed;
    }

    @Test
    void clientConfigAcceptsAPassphrase() throws IOException {
        Path key = dir.resolve("client-0/key.pem");
        Bytes seed = encrypt(key);
        Passphrase passphrase = Passphrase.read(file);

        assertThat(ClientConfig.fromDirectory(dir, 0, passphrase).privateKey()).isEqualTo(seed);
        assertThat(ClientConfig.fromPem(cluster, 0, Files.readString(key), passphrase)
                        .privateKey())
                .isEqualTo(seed);
        assertThatThrownBy(() -> ClientConfig.fromDirectory(dir, 0))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("is encrypted");
    }

    @Test
    void unusablePassphraseFileFailsBeforeAnythingIsCreated() {
        CommandRun init =
                CommandRun.of("init", "--dir", temp.resolve("new"), "--verbose", "--passphrase-file", "horse");

        assertThat(init.exit()).isEqualTo(Exit.USAGE);
        assertThat(init.err()).contains("passphrase file does not exist").doesNotContain("horse");
        assertThat(temp.resolve("new")).doesNotExist();
    }

    /** A user who types passphrases has none configured, and easily forgets --ask-passphrase. */
    @Test
    void directoryWithAnEncryptedKeyGetsNoPlainOne() throws IOException {
        encrypt(dir.resolve("client-0/key.pem"));

        assertThat(errorOf("key generate --dir " + dir)).contains("client-0", "is encrypted");
        assertThat(errorOf("org create --name acme --dir " + dir)).contains("client-0", "is encrypted");
        assertThat(dir.resolve("new-keys")).doesNotExist();
        assertThat(dir.resolve("approval")).doesNotExist();

        Passphrase typed = Passphrase.read(file);
        ProcessPassphrase.askWith(prompt -> typed);
        String key = run("key", "generate", "--dir", dir);
        assertThat(dir.resolve("new-keys/" + key + ".pem")).content().contains(ENCRYPTED);
    }

    @Test
    void plainNextKeyIsNotReusedAfterTheReplicasKeyWasEncrypted() throws IOException {
        String leftover = run("key", "generate", "--dir", dir, "replica-1");
        encrypt(dir.resolve("replica-1/key.pem"));

        assertThat(errorOf("key generate replica-1 --dir " + dir + " " + option))
                .contains("key.next.pem", "is not encrypted");

        encrypt(dir.resolve("replica-1/key.next.pem"));
        assertThat(run("key", "generate", "--dir", dir, "replica-1", option)).isEqualTo(leftover);
    }

    /** Under systemd, only the replica's unit has the passphrase. */
    @Test
    void doctorWithoutThePassphraseStillFindsALostJournal() throws IOException {
        encrypt(dir.resolve("replica-1/key.pem"));
        encrypt(dir.resolve("replica-2/key.pem"));
        Files.delete(dir.resolve("replica-1/never-started"));

        assertThat(CommandRun.of("doctor", "--dir", dir).out().replaceAll("\\s+", " "))
                .contains("[JOURNAL_LOST]", "--id 1 --rejoin", "replica-2/key.pem, because the key is encrypted")
                .doesNotContain("must own all files");
    }

    @Test
    void packStaysUnusedUntilItsHostHasThePassphrase() throws IOException {
        Path pack = temp.resolve("replica-1.pack");
        run("pack", "--dir", dir, "--id", 1, "--file", pack, option);
        String unused = Files.readString(pack);
        ClusterDirectory host = new ClusterDirectory(temp.resolve("host"));

        assertThatThrownBy(() -> ReplicaPack.unpackIfAbsent(pack, host)).hasMessageContaining("is encrypted");
        assertThat(pack).content().isEqualTo(unused).contains(ENCRYPTED);
        assertThat(host.path()).doesNotExist();

        Passphrase.setDefault(Passphrase.read(file));
        ReplicaPack.unpackIfAbsent(pack, host);
        assertThat(host.replicaDirectory(1).resolve("key.pem")).content().contains(ENCRYPTED);
    }

    @Test
    void keyIsRetiredOnlyIfItsReaderCanOpenTheNewOne() throws IOException {
        replicas.startFour(dir, KvStateMachine::new);
        replicas.awaitConnected();
        Path client = dir.resolve("client-0/key.pem");
        Bytes before = KeyFiles.readPrivate(client);
        assertThat(CommandRun.of("key", "rotate", "--dir", dir, "client-0", option)
                        .err())
                .contains("is not encrypted");
        assertThat(encrypt(client)).isEqualTo(before);
        // Without the passphrase, the new key would be plain.
        assertThat(CommandRun.of("key", "rotate", "--dir", dir, "client-0").err())
                .contains("is encrypted");
        run("key", "rotate", "--dir", dir, "client-0", option);
        assertThat(client).content().contains(ENCRYPTED);
        assertThat(KeyFiles.readPrivate(client, Passphrase.read(file))).isNotEqualTo(before);

        // The passphrase may be only the administrator's, so the command must leave no next key behind.
        replicas.stop(1);
        assertThat(errorOf("key rotate replica-1 --dir " + dir + " " + option)).contains("Nothing was changed");
        assertThat(dir.resolve("replica-1/key.next.pem")).doesNotExist();
        replicas.start(dir, 1, new KvStateMachine());
        replicas.awaitConnected();

        // The replicas of this process have no passphrase once the command has ended.
        String next = run("key", "generate", "--dir", dir, "replica-1", option);
        assertThat(CommandRun.of("key", "rotate", "--dir", dir, "replica-1", "--public-key", next)
                        .err())
                .contains("must run with its passphrase");
        replicas.stop(1);
        replicas.start(dir, 1, new KvStateMachine());
        replicas.awaitConnected();

        Passphrase.setDefault(Passphrase.read(file));
        run("key", "rotate", "--dir", dir, "replica-1");
        replicas.awaitVoting(1, 1);
        assertThat(dir.resolve("replica-1/key.pem")).content().contains(ENCRYPTED);
    }

    @Test
    void agentRunsOnlyWithThePassphraseThatOpenedTheReplicasKey() throws IOException {
        Path host = Files.createDirectory(temp.resolve("host"));
        Files.copy(dir.resolve("cluster.json"), host.resolve("cluster.json"));
        Path key =
                Files.move(dir.resolve("replica-0"), host.resolve("replica-0")).resolve("key.pem");
        String agent = " --id 0 --dir " + host + " --agent-dir " + temp.resolve("agent") + " ";
        String init = "recover init" + agent;
        String start = "recover run --once --stop true --start true" + agent;
        assertThat(errorOf(init + option)).contains("is not encrypted");
        assertThat(errorOf(init)).isEmpty();
        assertThat(errorOf(start + option)).contains("repeat 'pbft recover init'");

        encrypt(key);
        assertThat(errorOf(init)).contains("is encrypted");
        assertThat(errorOf(init + option)).isEmpty();
        assertThat(errorOf(start)).contains("passphrase.check", "is encrypted");
    }

    private static String errorOf(String command) {
        return CommandRun.of((Object[]) command.split(" ")).err();
    }
}

package io.pbft.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.CommandRun;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the owner, group and mode of a key that replaces a different one. No replica runs. */
@EnabledOnOs(OS.LINUX)
class KeyReplacementFilesTest {
    private static final int USER = 12_345;
    private static final int GROUP = 23_456;

    @TempDir
    private Path dir;

    private Path current;
    private Path next;

    @BeforeEach
    void createCluster() {
        new ClusterDirectory(dir).create(ClusterDirectory.Layout.of(4, 1, "127.0.0.1", 7_000));
        current = dir.resolve("replica-3/key.pem");
        next = dir.resolve("replica-3/key.next.pem");
    }

    private CommandRun generate() {
        return CommandRun.of("key", "generate", "--dir", dir, "replica-3");
    }

    private void giveTo(Path file, int user, int group) throws IOException {
        assumeTrue(Files.getAttribute(dir, "unix:uid").equals(0), "this user is not root");
        Files.setAttribute(file, "unix:uid", user);
        Files.setAttribute(file, "unix:gid", group);
    }

    private static void chmod(Path file, String mode) throws IOException {
        Files.setAttribute(file, "unix:mode", Integer.parseInt(mode, 8));
    }

    private static Object access(Path file) throws IOException {
        return Files.readAttributes(file, "unix:uid,gid,mode", LinkOption.NOFOLLOW_LINKS);
    }

    @ParameterizedTest
    @CsvSource({"12345, 600", "12345, 400", "0, 440"})
    void nextKeyGetsTheOwnerGroupAndModeOfTheCurrentKey(int user, String mode) throws IOException {
        giveTo(current, user, GROUP);
        chmod(current, mode);

        assertThat(generate().exit()).isZero();

        assertThat(access(next)).isEqualTo(access(current));
    }

    @Test
    void nextKeyDoesNotInheritAModeThatExposesIt() throws IOException {
        chmod(current, "644");

        assertThat(generate().exit()).isZero();

        assertThat(Files.getAttribute(next, "unix:mode")).isEqualTo(0100600);
    }

    @Test
    void leftoverKeyIsReusedWithTheCurrentMode() throws IOException {
        String leftover = generate().out();
        chmod(current, "400");

        assertThat(generate().out()).isEqualTo(leftover);
        assertThat(access(next)).isEqualTo(access(current));
    }

    @Test
    void exposedLeftoverKeyIsRejected() throws IOException {
        assertThat(generate().exit()).isZero();
        chmod(next, "644");

        assertThat(generate().err()).contains("gives other users access");
    }

    /** The replica could have moved any key of root there. */
    @ParameterizedTest
    @CsvSource({"12345, 600", "0, 440"})
    void leftoverKeyOfRootIsNeitherUsedNorGivenAway(int user, String mode) throws IOException {
        giveTo(current, user, GROUP);
        chmod(current, mode);
        KeyFiles.writePrivate(next, Ed25519.newPrivateKey(new SecureRandom()));
        Object before = access(next);

        CommandRun refused = generate();

        assertThat(refused.exit()).isEqualTo(Exit.USAGE);
        assertThat(refused.err()).contains("chown " + user + ":" + GROUP + " " + next, "chmod " + mode);
        assertThat(access(next)).isEqualTo(before);

        giveTo(next, user, GROUP);
        chmod(next, mode);
        assertThat(generate().out())
                .contains(UnassignedKeyStore.publicKeyOf(next).toString());
    }

    @Test
    void linkInThePlaceOfTheNextKeyIsNotFollowed() throws IOException {
        Path administrator = dir.resolve("admin-0/key.pem");
        Object before = access(administrator);
        chmod(current, "400");

        for (Path target : List.of(administrator, dir.resolve("missing"))) {
            Files.deleteIfExists(next);
            Files.createSymbolicLink(next, target);
            assertThat(generate().err()).contains("not a regular file");
        }

        assertThat(access(administrator)).isEqualTo(before);
        assertThat(dir.resolve("missing")).doesNotExist();
    }

    @Test
    void installedKeyMustBelongToTheOwnerOfTheOldKey() throws IOException {
        UnassignedKeyStore keys = new UnassignedKeyStore(dir);
        Path client = dir.resolve("client-0/key.pem");
        PublicKey old = UnassignedKeyStore.publicKeyOf(client);
        PublicKey key = keys.generate();
        Path config = dir.resolve("cluster.json");
        Files.writeString(config, Files.readString(config).replace(old.toString(), key.toString()));
        giveTo(client, USER, GROUP);
        chmod(client, "400");
        Object before = access(client);

        assertThat(CommandRun.of("key", "install", "--dir", dir).err()).contains("chown " + USER);
        assertThat(UnassignedKeyStore.publicKeyOf(client)).isEqualTo(old);

        giveTo(keys.file(key), USER, 0);
        assertThat(CommandRun.of("key", "install", "--dir", dir).out()).contains("client-0");
        assertThat(UnassignedKeyStore.publicKeyOf(client)).isEqualTo(key);
        assertThat(access(client)).isEqualTo(before);
    }
}

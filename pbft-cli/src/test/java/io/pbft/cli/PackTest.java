package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.cli.support.EnvironmentDefaults;
import io.pbft.cli.support.HostPort;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PackTest {
    @TempDir
    private Path temp;

    private ClusterDirectory cluster() {
        Path dir = temp.resolve("all");
        CommandRun run = CommandRun.of(
                "init",
                "--accept-risks",
                "--dir",
                dir,
                "--replica",
                "a:1",
                "--replica",
                "b",
                "--replica",
                "[fd00::3]:3",
                "--replica",
                "d:4");
        assertThat(run.exit()).as(run.err()).isZero();
        return new ClusterDirectory(dir);
    }

    @Test
    void eachReplicaHasItsOwnAddress() {
        assertThat(cluster().readNewestConfig().replicas())
                .extracting(replica -> replica.host() + " " + replica.port())
                .containsExactly("a 1", "b 7000", "fd00::3 3", "d 4");
        assertThat(CommandRun.of("init", "--dir", temp.resolve("x"), "--replica", "a")
                        .err())
                .contains("--replica: expected 4 to 31, found 1");
        assertThat(CommandRun.of("init", "--dir", temp.resolve("x"), "--replica", "a", "--base-port", 5)
                        .err())
                .contains("--base-port cannot be combined with --replica");
    }

    @Test
    void packMarksItsReplicaAsNewOnlyOnce() throws Exception {
        ClusterDirectory all = cluster();
        Path file = temp.resolve("2.pack");
        assertThat(CommandRun.of("pack", "--dir", all.path(), "--id", 2, "--file", file)
                        .exit())
                .isZero();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        ClusterDirectory host = new ClusterDirectory(temp.resolve("host"));
        assertThat(ReplicaPack.unpackIfAbsent(file, host)).isEqualTo(2);
        assertThat(host.readNewestConfig()).isEqualTo(all.readNewestConfig());
        assertThat(host.replicaDirectory(2).resolve("key.pem"))
                .hasSameTextualContentAs(all.replicaDirectory(2).resolve("key.pem"));
        assertThat(host.replicaDirectory(2).resolve("never-started")).exists();
        assertThat(ReplicaPack.unpackIfAbsent(file, host)).isEqualTo(2);

        ClusterDirectory newDisk = new ClusterDirectory(temp.resolve("new-disk"));
        assertThat(ReplicaPack.unpackIfAbsent(file, newDisk)).isEqualTo(2);
        assertThat(newDisk.replicaDirectory(2).resolve("never-started")).doesNotExist();
        CommandRun start = CommandRun.of("replica", "--dir", newDisk.path(), "--pack", file);
        assertThat(start.exit()).isEqualTo(2);
        assertThat(start.err()).contains("replica 2 is not marked as new", "--rejoin");
        Files.delete(file);
        assertThat(CommandRun.of("replica", "--dir", newDisk.path(), "--id", 2, "--pack", file)
                        .err())
                .as("the pack is already unpacked")
                .isEqualTo(start.err());
        assertThat(CommandRun.of("replica", "--dir", temp.resolve("other"), "--id", 2, "--pack", file)
                        .err())
                .contains("--pack: there is no " + file);
    }

    private Path pack(ClusterDirectory from, int id) {
        Path file = temp.resolve(from.path().getFileName() + "-" + id + ".pack");
        CommandRun run = CommandRun.of("pack", "--dir", from.path(), "--id", id, "--file", file);
        assertThat(run.exit()).as(run.err()).isZero();
        return file;
    }

    @Test
    void repeatedIpv6AddressIsReportedWithBrackets() {
        List<Object> words = new ArrayList<>(List.of("init", "--dir", temp.resolve("x")));
        for (String address : List.of("[::1]:1", "[::1]:2", "[::1]:3", "[::1]:3")) {
            words.addAll(List.of("--replica", address));
        }
        assertThat(CommandRun.of(words.toArray()).err()).contains("--replica: [::1]:3 is listed twice");
    }

    @Test
    void secondPackIsUnpackedNextToTheFirst() {
        ClusterDirectory all = cluster();
        ClusterDirectory host = new ClusterDirectory(temp.resolve("host"));
        for (int id : List.of(0, 1)) {
            assertThat(ReplicaPack.unpackIfAbsent(pack(all, id), host)).isEqualTo(id);
            assertThat(host.replicaDirectory(id).resolve("key.pem"))
                    .hasSameTextualContentAs(all.replicaDirectory(id).resolve("key.pem"));
            assertThat(host.replicaDirectory(id).resolve("never-started")).exists();
        }
        assertThat(host.readNewestConfig()).isEqualTo(all.readNewestConfig());
    }

    @Test
    void packOfAnotherClusterIsRejectedAndStaysUsable() {
        ClusterDirectory host = new ClusterDirectory(temp.resolve("host"));
        ReplicaPack.unpackIfAbsent(pack(cluster(), 0), host);
        ClusterDirectory other = new ClusterDirectory(temp.resolve("other"));
        assertThat(CommandRun.of("init", "--dir", other.path()).exit()).isZero();
        Path foreign = pack(other, 1);
        assertThatThrownBy(() -> ReplicaPack.unpackIfAbsent(foreign, host)).hasMessageContaining("a different cluster");
        assertThat(host.replicaDirectory(1)).doesNotExist();

        ClusterDirectory separate = new ClusterDirectory(temp.resolve("separate"));
        ReplicaPack.unpackIfAbsent(foreign, separate);
        assertThat(separate.replicaDirectory(1).resolve("never-started")).exists();
    }

    @Test
    void packCreatedAfterAChangeIncludesTheInitialConfiguration() {
        ClusterDirectory all = cluster();
        ClusterConfig made = all.readNewestConfig();
        ClusterConfig since = new ClusterConfig(
                made.clusterId(),
                made.replicas(),
                List.of(
                        made.clients().get(0),
                        new ClientInfo(
                                1,
                                new Ed25519()
                                        .signer(Ed25519.newPrivateKey(new SecureRandom()))
                                        .publicKey())),
                made.parameters(),
                made.administrators());
        all.replaceConfig(since);
        Path file = temp.resolve("3.pack");
        assertThat(CommandRun.of("pack", "--dir", all.path(), "--id", 3, "--file", file)
                        .exit())
                .isZero();
        ClusterDirectory host = new ClusterDirectory(temp.resolve("host"));
        ReplicaPack.unpackIfAbsent(file, host);
        assertThat(host.readNewestConfig()).isEqualTo(since);
        assertThat(ClusterConfig.read(host.replicaDirectory(3).resolve("cluster.first.json"), new Ed25519()))
                .isEqualTo(made);
    }

    @Test
    void parsesAddressArguments() {
        assertThat(HostPort.parse("--x", "h:1", 9)).isEqualTo(InetSocketAddress.createUnresolved("h", 1));
        assertThat(HostPort.parse("--x", "::1", 9)).isEqualTo(InetSocketAddress.createUnresolved("::1", 9));
        assertThat(HostPort.parse("--x", "[::1]:5", 9)).isEqualTo(InetSocketAddress.createUnresolved("::1", 5));
        assertThat(HostPort.parse("--x", ":5", 9)).isEqualTo(InetSocketAddress.createUnresolved("0.0.0.0", 5));
        for (String wrong : new String[] {"", "h:0", "h:70000", "h:x", "[::1", "h"}) {
            assertThatThrownBy(() -> HostPort.parse("--x", wrong, 0)).hasMessageContaining("--x: expected HOST:PORT");
        }
    }

    @Test
    void environmentSuppliesOptionDefaults() {
        picocli.CommandLine command = Main.commandLine()
                .setDefaultValueProvider(
                        new EnvironmentDefaults(name -> name.equals("PBFT_DIR") ? "/from/environment" : null));
        java.io.StringWriter err = new java.io.StringWriter();
        command.setErr(new java.io.PrintWriter(err, true));
        assertThat(command.execute("get", "k")).isEqualTo(2);
        assertThat(err.toString()).contains("/from/environment");
        assertThat(command.execute("get", "--dir", "/typed", "k")).isEqualTo(2);
        assertThat(err.toString()).contains("no directory /typed");
    }
}

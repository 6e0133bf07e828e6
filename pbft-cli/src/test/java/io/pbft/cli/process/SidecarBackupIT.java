package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaServer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backs up a replica from containers that share its volume, but have their own process IDs. */
@Tag("slow")
@SuppressWarnings("try") // The test reaches the cluster through its directory.
class SidecarBackupIT {
    private static final String CONTAINER = "unshare -pf --kill-child --mount-proc";

    @TempDir
    private Path temp;

    @Test
    void sidecarBacksUpARunningReplica() throws Exception {
        assumeTrue(shell(CONTAINER + " -n true").exit() == 0, "this user or kernel cannot create namespaces");
        Path launcher = Files.createDirectory(temp.resolve("bin")).resolve("pbft");
        Files.copy(Path.of("../pbft"), launcher);
        Files.createSymbolicLink(
                Files.createDirectory(temp.resolve("lib")).resolve("pbft.jar"),
                Path.of(System.getProperty("pbft.jar")));
        // Without a writable cache, the launcher spends no time on a class archive.
        String pbft =
                " env PBFT_CACHE=/dev/null JAVA_HOME='" + System.getProperty("java.home") + "' sh '" + launcher + "' ";
        Path dir = temp.resolve("cluster");
        String backup = "backup --id 0 --dir '" + dir + "' '" + temp + "'/";
        ClusterConfig cluster = ClusterFixture.create(dir, 1);
        // As in the container image, the replica and the launcher of the backup both have process ID 1.
        try (PbftProcess replica =
                        PbftProcess.startAfter("set -- " + CONTAINER + " \"$@\"", "replica", "--dir", dir, "--id", 0);
                ReplicaServer first = start(cluster, dir, 1);
                ReplicaServer second = start(cluster, dir, 2)) {
            ClusterFixture.run("put", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "k", "acknowledged");

            PbftProcess.Result sidecar = shell(CONTAINER + pbft + backup + "sidecar");
            assertThat(sidecar.exit()).as(sidecar.err()).isZero();
            assertThat(ClusterFixture.run("export", "--dir", dir, "--backup", temp.resolve("sidecar")))
                    .contains("acknowledged");

            PbftProcess.Result ownNetwork = shell(CONTAINER + " -n" + pbft + backup + "isolated --accept-risks");
            assertThat(ownNetwork.exit()).as(ownNetwork.err()).isZero();
            assertThat(ownNetwork.err()).contains("Warning: ", "network");

            PbftProcess.Result refused = shell(CONTAINER + " -n" + pbft + backup + "refused");
            assertThat(refused.exit()).as(refused.err()).isEqualTo(1);

            try (PbftProcess sameId = PbftProcess.startAfter(
                    "set -- " + CONTAINER + " \"$@\"", "backup", "--dir", dir, "--id", 0, temp.resolve("same"))) {
                assertThat(sameId.result().err()).contains("same process ID");
            }
            CommandRun put = CommandRun.of("put", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "k", "v");
            assertThat(put.exit()).as("the quorum still includes replica 0").isZero();
        }
    }

    private static ReplicaServer start(ClusterConfig cluster, Path dir, int id) {
        return ReplicaServer.fromDirectory(dir, id, BuiltInServices.of(cluster));
    }

    private static PbftProcess.Result shell(String script) throws Exception {
        try (PbftProcess process = PbftProcess.shell(script)) {
            return process.result();
        }
    }
}

package io.pbft.cli.recover;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** After a JDK update, the JDK's helper for creating processes rejects a JVM that is still running. */
class JdkUpdateIT {
    @TempDir
    Path temporary;

    @Test
    @Tag("slow")
    void agentRunsItsCommandsWithoutTheJdkHelper() throws Exception {
        ClusterDirectory folder = new ClusterDirectory(temporary.resolve("cluster"));
        ClusterConfig cluster =
                folder.create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
        AgentDirectory own = new AgentDirectory(temporary.resolve("agent"));
        own.create(cluster, ReplicaFolder.of(folder.path(), 0));
        own.setReplicaStopped(true);
        Path started = temporary.resolve("started");

        try (PbftProcess agent = PbftProcess.startAfter(
                "export JAVA_TOOL_OPTIONS='-Djava.home=" + jdkWithoutHelper() + "'",
                "recover",
                "run",
                "--once",
                "--id=0",
                "--dir=" + folder.path(),
                "--agent-dir=" + own.path(),
                "--stop=true",
                "--start=touch '" + started + "'")) {
            String errors = agent.result().err();
            assertThat(started).as(errors).exists();
        }
    }

    private Path jdkWithoutHelper() throws IOException {
        Path real = Path.of(System.getProperty("java.home"));
        Path jdk = temporary.resolve("jdk");
        Path lib = Files.createDirectories(jdk.resolve("lib"));
        Files.createSymbolicLink(jdk.resolve("conf"), real.resolve("conf"));
        try (DirectoryStream<Path> files =
                Files.newDirectoryStream(real.resolve("lib"), file -> !file.endsWith("jspawnhelper"))) {
            for (Path file : files) {
                Files.createSymbolicLink(lib.resolve(file.getFileName()), file);
            }
        }
        return jdk;
    }
}

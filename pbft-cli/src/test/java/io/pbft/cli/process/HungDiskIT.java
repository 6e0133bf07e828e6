package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Blocks the fsyncs of replica 2, whose journal has its own thread, and of replica 3, which has a single thread. */
@Tag("long")
@EnabledOnOs(OS.LINUX)
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class HungDiskIT {
    private static final String LIBRARY = """
        #include <stdlib.h>
        #include <sys/syscall.h>
        #include <unistd.h>
        static int gated(long call, int file) {
            while (access(getenv("GATE"), F_OK) == 0) sleep(1);
            return syscall(call, file);
        }
        int fsync(int file) { return gated(SYS_fsync, file); }
        int fdatasync(int file) { return gated(SYS_fdatasync, file); }
        """;

    private final List<PbftProcess> replicas = new ArrayList<>();

    @TempDir
    private Path temp;

    @AfterEach
    void stop() throws IOException {
        Files.deleteIfExists(temp.resolve("gate"));
        replicas.forEach(PbftProcess::close);
    }

    private static boolean isHealthy(Path dir, int id, String probe) {
        try {
            int port =
                    AdminEndpoint.readAddress(ReplicaFolder.of(dir, id).admin()).port();
            return LocalAdminClient.isHealthy(port, "/health/" + probe, Duration.ofSeconds(30));
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    void replicaIsUnreadyWhileItsJournalWriteHangs() throws Exception {
        Path source = Files.writeString(temp.resolve("gate.c"), LIBRARY);
        Path library = temp.resolve("gate.so");
        try (PbftProcess compiler = PbftProcess.shell("cc -shared -fPIC -o '" + library + "' '" + source + "'")) {
            PbftProcess.Result built = compiler.result();
            assumeTrue(built.exit() != 127, "there is no C compiler");
            assertThat(built.exit()).as(built.err()).isZero();
        }
        Path dir = temp.resolve("cluster");
        Path gate = temp.resolve("gate");
        ClusterFixture.create(dir, 1);
        for (int id = 0; id < 4; id++) {
            String shell = id < 2 ? "true" : "export LD_PRELOAD='" + library + "' GATE='" + gate + "'";
            replicas.add(PbftProcess.startAfter(
                    shell, "replica", "--dir", dir, "--id", id, "--verifier-threads", id == 2 ? 2 : 0));
        }
        List.of(0, 1, 2, 3).forEach(id -> Eventually.holds("it is ready", () -> isHealthy(dir, id, "ready")));
        ClusterFixture.run("put", "--dir", dir, "acknowledged", "kept");

        Files.createFile(gate);
        assertThat(CommandRun.of("put", "--dir", dir, "--timeout", 5, "k", "v").exit())
                .isEqualTo(Exit.UNREACHABLE);
        for (int id = 2; id < 4; id++) {
            assertThat(replicas.get(id).awaitErr(line -> line.contains("its disk has not completed")))
                    .contains(ReplicaFolder.of(dir, id).journal().toString());
        }
        for (int id : List.of(2, 3)) {
            Eventually.holds("it is unready", () -> !isHealthy(dir, id, "ready"));
            assertThat(isHealthy(dir, id, "live")).isTrue();
        }
        assertThat(CommandRun.of("doctor", "--dir", dir).out())
                .contains(
                        "BLOCKED  Replica 2 cannot vote, because its disk",
                        "BLOCKED  Replica 3 cannot vote, because its disk")
                .doesNotContain("REPLICA_UNREACHABLE", "Replica 0 cannot vote, because");
        CommandRun status = CommandRun.of("status", "--dir", dir);
        assertThat(status.exit()).isEqualTo(Exit.UNREACHABLE);
        assertThat(status.out()).containsPattern("(?m)^3 .*disk stalled");

        Files.delete(gate);
        List.of(2, 3).forEach(id -> Eventually.holds("it is ready again", () -> isHealthy(dir, id, "ready")));
        assertThat(ClusterFixture.run("get", "--dir", dir, "--timeout", 60, "acknowledged"))
                .isEqualTo("kept");
    }
}

package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.AnnotatedElementContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.io.TempDirFactory;

@Tag("slow")
@EnabledOnOs(OS.LINUX)
class DataInMemoryTest {
    static final class SharedMemory implements TempDirFactory {
        @Override
        public Path createTempDirectory(AnnotatedElementContext element, ExtensionContext context) throws IOException {
            return Files.createTempDirectory(Path.of("/dev/shm"), "pbft");
        }
    }

    @Test
    void doctorReportsAReplicaOnTmpfs(@TempDir Path disk, @TempDir(factory = SharedMemory.class) Path memory)
            throws IOException {
        assumeTrue(Files.getFileStore(memory).type().equals("tmpfs")
                && !Files.getFileStore(disk).type().equals("tmpfs"));
        NewCluster.local(4).in(disk);
        Files.copy(disk.resolve("cluster.json"), memory.resolve("cluster.json"));
        Files.createDirectory(memory.resolve("replica-3"));
        for (String name : List.of("replica-3/key.pem", "replica-3/never-started")) {
            Files.move(disk.resolve(name), memory.resolve(name));
        }
        try (Replicas replicas = new Replicas()) {
            for (int id = 0; id < 4; id++) {
                replicas.start(id == 3 ? memory : disk, id, new KvStateMachine());
            }
            replicas.awaitEra(0);

            CommandRun doctor = CommandRun.of("doctor", "--dir", disk);
            assertThat(doctor.exit()).isEqualTo(1);
            assertThat(doctor.out())
                    .containsOnlyOnce("[DATA_IN_MEMORY]")
                    .contains("Replica 3 stores its data in memory");
        }
    }
}

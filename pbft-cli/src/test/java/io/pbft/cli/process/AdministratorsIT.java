package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Json;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes clients and keys under continuous load, and checks that no view change results. */
@Tag("slow")
class AdministratorsIT {
    @TempDir
    private Path temp;

    private Path dir;
    private PbftProcess up;
    private PbftProcess load;

    @BeforeEach
    void startClusterAndLoad() throws Exception {
        dir = temp.resolve("cluster");
        new ClusterFolder(dir).create(new ClusterFolder.Plan("127.0.0.1", FreePorts.on("127.0.0.1", 4), 3));
        up = PbftProcess.start("up", "--dir", dir);
        up.awaitErr(line -> line.startsWith("4 replicas are up"));
        load = PbftProcess.start("bench", "--dir", dir, "--clients", 2, "--outstanding", 2, "--seconds", 60);
    }

    @AfterEach
    void stop() {
        load.close();
        up.close();
    }

    private String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run.out().strip();
    }

    @Test
    void clientAndKeyChangesDoNotDisturbOtherClients() {
        assertThat(run("client", "add", "--dir", dir, "--name", "new")).isEqualTo("3");
        run("put", "--dir", dir, "--client", 3, "k", "by the new one");
        run("key", "rotate", "--dir", dir, "client-3");
        run("key", "rotate", "--dir", dir, "admin-0");
        assertThat(run("get", "--dir", dir, "--client", 3, "k")).isEqualTo("by the new one");
        run("client", "revoke", "--dir", dir, 2);
        assertThat(CommandRun.of("get", "--dir", dir, "--client", 2, "--timeout", 1, "k")
                        .exit())
                .isEqualTo(Exit.UNREACHABLE);
        assertThat(run("config", "--dir", dir)).startsWith("configuration 5");
        assertThat(load.handle().isAlive()).as(load.err()).isTrue();
        JsonNode status = Json.parse(run("status", "--dir", dir, "--json"));
        for (JsonNode replica : status.path("replicas")) {
            assertThat(replica.path("view").asLong()).isZero();
            assertThat(replica.path("viewChanges").asLong()).isZero();
        }
        assertThat(status.path("replicas")).hasSize(4);
    }
}

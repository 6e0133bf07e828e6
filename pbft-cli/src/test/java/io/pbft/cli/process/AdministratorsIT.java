package io.pbft.cli.process;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Changes clients and keys under continuous load, and checks that no view change results. */
@Tag("slow")
class AdministratorsIT extends ClusterUnderLoad {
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

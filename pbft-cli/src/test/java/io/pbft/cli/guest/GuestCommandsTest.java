package io.pbft.cli.guest;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the guest commands against four replicas in this process, with programs that the test assembles. */
class GuestCommandsTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    private Path dir;
    private Path image;

    /** The replicas host the services of a cluster that was upgraded from release 0.2.0. */
    @BeforeEach
    void startCluster(@TempDir Path temp) throws IOException {
        dir = temp.resolve("cluster");
        image = Files.write(temp.resolve("image.tar"), TestImage.tar());
        List<String> addresses = FreePorts.reserveOn("127.0.0.1", 4).stream()
                .map(port -> "127.0.0.1:" + port)
                .toList();
        ClusterConfig created = NewCluster.at(addresses).withClients(2).in(dir);
        ClusterConfig older = new ClusterConfig(
                Digest.of(Bytes.utf8("an entirely random ID")),
                created.replicas(),
                created.clients(),
                created.parameters());
        for (int id = 0; id < addresses.size(); id++) {
            replicas.start(dir, id, BuiltInServices.of(older));
        }
    }

    @Test
    @Tag("slow")
    void upgradedClusterManagesGuestsAfterTheActivation() {
        assertThat(failure("start", "web", "--image", image, "--", "/server"))
                .contains("The guest service is not active", "pbft upgrade activate", "--service guest=3");
        succeed(CommandRun.of("upgrade", "activate", "--dir", dir, "--service", "guest=3"));

        assertThat(failure("start", "web", "--client", 1, "--image", image, "--", "/server"))
                .contains("Client 1 has no permission", "pbft client add --prefix pbft/guests");
        String owner = succeed(CommandRun.of("client", "add", "--dir", dir, "--prefix", "pbft/guests"))
                .strip();
        assertThat(success("start", "web", "--client", owner, "--image", image, "--", "/server"))
                .startsWith("web is listening on port " + TestImage.PORT);
        assertThat(success("log", "web", "--client", owner)).isEqualTo("hello\n");
        assertThat(success("cat", "web", "/notes", "--client", owner)).isEqualTo("text");
        assertThat(failure("cat", "web", "/missing", "--client", owner)).contains("has no regular file /missing");

        // At the size limit, a guest keeps running and can be inspected and restarted, but no guest can start.
        succeed(CommandRun.of("limit", "--accept-risks", "--dir", dir, 1));
        assertThat(failure("start", "second", "--client", owner, "--image", image, "--", "/server"))
                .contains("size limit is exceeded");
        assertThat(failure("restart", "web", "--client", owner, "--memory", 512))
                .contains("size limit is exceeded");
        success("restart", "web", "--client", owner, "--memory", 16);
        JsonNode status = Json.parse(success("status", "--json")).path("guests").path(0);
        assertThat(status.path("phase").asText()).isEqualTo("RUNNING");
        assertThat(status.path("starts").asInt()).isEqualTo(2);
        assertThat(status.path("memoryBytesMax").asInt()).isEqualTo(16 << 20);

        succeed(CommandRun.of("limit", "--dir", dir, "1GiB"));
        assertThat(failure("start", "short", "--image", image, "--", "/exits"))
                .containsOnlyOnce("status 3")
                .contains("hello", "The guest was removed")
                .doesNotContain("fork", "..");
        assertThat(failure("restart", "web", "--client", owner, "--", "/notes")).containsOnlyOnce("ELF");
        assertThat(failure("restart", "web", "--client", owner, "--", "/forks")).contains("number 220", "cannot fork");
        assertThat(failure("restart", "web", "--client", owner, "--", "/exits")).doesNotContain("220", "fork");
        assertThat(success("status")).containsOnlyOnce("status 3");
        succeed(CommandRun.of("limit", "--accept-risks", "--dir", dir, 1));
        success("remove", "web");
        assertThat(success("status")).contains("There are no guests.");
    }

    private CommandRun guest(String command, Object... arguments) {
        List<Object> words = new ArrayList<>(List.of("guest", command, "--dir", dir));
        words.addAll(List.of(arguments));
        return CommandRun.of(words.toArray());
    }

    private String success(String command, Object... arguments) {
        return succeed(guest(command, arguments));
    }

    private static String succeed(CommandRun run) {
        assertThat(run.exit()).as(run.err()).isZero();
        return run.out();
    }

    private String failure(String command, Object... arguments) {
        CommandRun run = guest(command, arguments);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.NEGATIVE_RESULT);
        return run.err();
    }
}

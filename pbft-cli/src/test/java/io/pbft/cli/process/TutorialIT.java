package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the shell blocks of the tutorials with the real jar, and compares the output that the pages show. */
@Tag("slow")
class TutorialIT {
    private static final Path PAGES = Path.of("..", "docs", "tutorial");
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Matches a shell block and, if one follows directly, the text block with its expected output. */
    private static final Pattern STEP = Pattern.compile("```sh\\n([^`]*)```(?:\\s*```text\\n([^`]*)```)?");

    private final List<PbftProcess> servers = new ArrayList<>();

    @AfterEach
    void stopServers() throws Exception {
        servers.forEach(server -> server.handle().destroy());
        try {
            for (PbftProcess server : servers) {
                server.result();
            }
        } finally {
            servers.forEach(PbftProcess::close);
        }
    }

    @Test
    @Timeout(600)
    void firstClusterTutorialWorksAsWritten(@TempDir Path temp) throws Exception {
        Path dir = temp.resolve("cluster");
        // "pbft up" reuses an existing cluster, which lets the test choose free ports.
        ClusterFixture.create(dir, 1);

        assertThat(follow(page("first-cluster.md"), dir)).isEqualTo(4);
        assertThat(servers).hasSize(2);

        JsonNode replicas = replicaStatus(dir);
        while (!haveCaughtUp(replicas)) {
            replicas = replicaStatus(dir);
        }
        assertThat(replicas.get(0).get("view").asLong()).isPositive();
    }

    @Test
    @Timeout(600)
    void firstServiceTutorialWorksAsWritten(@TempDir Path temp) throws Exception {
        Path dir = temp.resolve("cluster");
        ClusterFixture.create(dir, 1);
        for (String module : List.of("examples", "pbft-cli")) {
            Files.createSymbolicLink(temp.resolve(module), Path.of("..", module).toRealPath());
        }
        try {
            assertThat(follow(page("first-service.md"), dir)).isEqualTo(1);
            assertThat(servers).hasSize(1);
        } finally {
            Files.delete(temp.resolve("examples"));
            Files.delete(temp.resolve("pbft-cli"));
        }
    }

    @Test
    @Timeout(600)
    void severalOrganizationsTutorialWorksAsWritten(@TempDir Path temp) throws Exception {
        String page = page("several-organizations.md");
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 6);
        page = page.replace("127.0.0.1:8080", "127.0.0.1:" + ports.get(5));
        for (int i = 0; i < 5; i++) {
            page = page.replace("127.0.0.1:" + (7000 + i), "127.0.0.1:" + ports.get(i));
        }
        assertThat(follow(page, temp.resolve("cluster"))).isGreaterThanOrEqualTo(5);
    }

    private static String page(String name) throws IOException {
        return Files.readString(PAGES.resolve(name));
    }

    /** Runs the shell blocks of a page, and returns the number of outputs that it compared. */
    private int follow(String page, Path dir) throws Exception {
        int outputsCompared = 0;
        Matcher step = STEP.matcher(page);
        while (step.find()) {
            String commands = step.group(1);
            if (commands.startsWith("./pbft up ")) {
                startServer(commands, dir, "4 replicas are up");
            } else if (commands.startsWith("./pbft replica ")) {
                for (String command : commands.lines().toList()) {
                    startServer(command.replaceFirst(" 2> .*&", "") + "\n", dir, " serves");
                }
            } else if (commands.startsWith("./pbft observer ")) {
                startServer(commands.replace(" &", ""), dir, "Replayed from entry 0");
            } else {
                String output = run(commands, dir);
                if (step.group(2) != null) {
                    assertThat(output).as(commands).isEqualTo(step.group(2));
                    outputsCompared++;
                }
            }
        }
        return outputsCompared;
    }

    private void startServer(String command, Path dir, String readyMessage) throws Exception {
        PbftProcess server = shell("exec " + command, dir);
        servers.add(server);
        server.awaitErr(line -> line.contains(readyMessage));
    }

    private static String run(String commands, Path dir) throws Exception {
        try (PbftProcess process = shell(commands, dir)) {
            PbftProcess.Result result = process.result();
            assertThat(result.exit()).as(commands + result.err()).isZero();
            return result.out();
        }
    }

    /**
     * Starts a shell in the parent of {@code dir}. Its arguments are the command line of the jar, so that they can
     * replace the launcher.
     */
    private static PbftProcess shell(String commands, Path dir) throws IOException {
        String script = commands.replace("./pbft", "\"$@\"").replaceAll("my-(cluster|bank)", "cluster");
        String setUp =
                "set -e\ncd '" + dir.getParent() + "'\nPATH='" + System.getProperty("java.home") + "/bin':$PATH\n";
        return PbftProcess.startAfter(setUp + script + "exit");
    }

    private static JsonNode replicaStatus(Path dir) throws Exception {
        String output = run("./pbft status --dir my-cluster --json\n", dir);
        return JSON.readTree(output).get("replicas");
    }

    private static boolean haveCaughtUp(JsonNode replicas) {
        Set<Long> positions = new HashSet<>();
        for (JsonNode replica : replicas) {
            positions.add(replica.get("lastExecuted").asLong(-1));
        }
        return positions.size() == 1;
    }
}

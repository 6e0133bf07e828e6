package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpServer;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up replicas whose state machine the commands lack. Only a quorum runs, so each replica votes for every write. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class EmbeddedBackupTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Path dir;
    private Path backup;

    /** Stores each operation as a key. */
    private static final class Words implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.utf8("1"));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    private void start(int generation) throws IOException {
        dir = temp.resolve("cluster");
        backup = temp.resolve("backup");
        NewCluster.local(4).in(dir);
        ClusterFixture.lowerGeneration(dir, generation);
        List.of(0, 1, 2).forEach(id -> replicas.start(dir, id, new Words()));
        write("early");
    }

    private CommandRun exportAfterALateWrite(int generation) throws IOException {
        start(generation);
        ClusterFixture.run("backup", "--dir", dir, "--id", 0, temp.resolve("first"));
        write("late");
        replicas.stopAll();
        ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", 0, backup);
        CommandRun export = CommandRun.of("export", "--accept-risks", "--dir", dir, "--backup", backup);
        assertThat(export.exit()).as(export.err()).isZero();
        return export;
    }

    @Test
    void confirmedOutcomesOfTheJournalNeedNoCode() throws IOException {
        assertThat(exportAfterALateWrite(7).out()).contains("early", "late");
    }

    @Test
    void unconfirmedJournalIsListedInsteadOfBeingExecutedWithOtherCode() throws IOException {
        CommandRun export = exportAfterALateWrite(6);
        assertThat(export.out()).contains("early").doesNotContain("late");
        assertThat(export.err()).contains("is left out, with operations", "were embedded");
        JsonNode restored = Json.parse(ClusterFixture.run(
                "restore",
                "--accept-risks",
                "--config",
                dir.resolve("cluster.json"),
                "--dir",
                temp.resolve("new"),
                "--json",
                backup));
        assertThat(restored.required("omitted")).isNotEmpty();

        Path jars = Files.createDirectory(temp.resolve("jars"));
        CommandRun forced = CommandRun.of(
                "export", "--dir", dir, "--backup", backup, "--replay-service", jars, "--replay-until", Long.MAX_VALUE);
        assertThat(forced.exit()).isEqualTo(2);
        assertThat(forced.err()).contains("an operation fails here");
    }

    @Test
    void warningNamesAStalledDisk() throws IOException {
        start(7);
        // The first backup causes a checkpoint, and the votes for a later write follow it in the journal.
        ClusterFixture.run("backup", "--dir", dir, "--id", 0, temp.resolve("first"));
        write("late");
        CommandRun run = backUpThroughProxy(response -> {
            if (response.has("horizon")) {
                response.withObjectProperty("horizon").putArray("bounds");
            } else {
                response.putArray("concerns")
                        .addObject()
                        .put("kind", "DISK_STALLED")
                        .put("amount", 25);
            }
        });

        assertThat(run.err()).contains("has not completed a journal write for 25 s");
    }

    /** Backs up replica 0, and edits each response of its admin endpoint. */
    private CommandRun backUpThroughProxy(Consumer<ObjectNode> edit) throws IOException {
        Path addressFile = ReplicaFolder.of(dir, 0).admin();
        AdminEndpoint.Address real = AdminEndpoint.readAddress(addressFile);
        HttpServer proxy = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        proxy.createContext("/", exchange -> {
            Duration timeout = Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS);
            String route = exchange.getRequestURI().getPath();
            ObjectNode response = LocalAdminClient.get(real.port(), route, timeout, ObjectNode.class);
            edit.accept(response);
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(response.toString().getBytes(StandardCharsets.UTF_8));
            exchange.close();
        });
        proxy.start();
        try {
            int port = proxy.getAddress().getPort();
            Files.writeString(
                    addressFile,
                    Json.object().put("pid", real.pid()).put("port", port).toString());
            CommandRun run = CommandRun.of("backup", "--accept-risks", "--dir", dir, "--id", 0, "--json", backup);
            assertThat(run.exit()).as(run.err()).isZero();
            return run;
        } finally {
            proxy.stop(0);
        }
    }

    private void write(String word) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            long seq = client.call(Bytes.utf8(word)).seq();
            replicas.awaitExecuted(0, seq);
        }
    }
}

package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * A cluster of replica processes that a test starts and kills individually. Clients and commands run in the test's JVM.
 */
final class ReplicaProcesses implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Parameters with a checkpoint every 16 sequence numbers. */
    private static final ProtocolParameters PARAMETERS = new ProtocolParameters(
            16,
            32,
            8,
            2_000,
            1 << 20,
            10,
            1_000,
            150,
            4_000,
            1_000,
            60_000,
            200,
            10_000,
            4_096,
            16,
            64 << 20,
            0,
            0,
            ProtocolParameters.NO_PREFERRED_PRIMARY);

    final Path dir;
    final ClusterConfig config;
    private final Map<Integer, PbftProcess> running = new TreeMap<>();

    ReplicaProcesses(Path dir) throws IOException {
        this(
                dir,
                made -> new ClusterConfig(
                        made.clusterId(), made.replicas(), made.clients(), PARAMETERS, made.administrators()));
    }

    ReplicaProcesses(Path dir, UnaryOperator<ClusterConfig> change) throws IOException {
        this.dir = dir;
        Path file = new ClusterDirectory(dir).configFile();
        change.apply(ClusterFixture.create(dir, 2)).write(file);
        this.config = ClusterConfig.read(file, new Ed25519());
    }

    Path clusterDirectory(int id) {
        return dir.resolve("replica-" + id);
    }

    private Object[] words(int id, String... more) {
        Object[] words = new Object[5 + more.length];
        System.arraycopy(new Object[] {"replica", "--dir", dir, "--id", id}, 0, words, 0, 5);
        System.arraycopy(more, 0, words, 5, more.length);
        return words;
    }

    /** Starts the replicas concurrently and waits until all of them are serving. */
    void start(int... ids) throws Exception {
        start(id -> new String[0], ids);
    }

    void start(IntFunction<String[]> options, int... ids) throws Exception {
        for (int id : ids) {
            running.put(id, PbftProcess.start(words(id, options.apply(id))));
        }
        for (int id : ids) {
            awaitServing(id);
        }
    }

    /** @param behaviour the value of {@code --byzantine} */
    void startByzantine(int id, String behaviour) throws Exception {
        running.put(id, PbftProcess.start(words(id, "--byzantine", behaviour, "--i-know-this-is-a-test")));
        awaitServing(id);
    }

    void startRejoining(int id) throws Exception {
        running.put(id, PbftProcess.start(words(id, "--rejoin")));
        awaitServing(id);
    }

    private void awaitServing(int id) throws Exception {
        process(id).awaitErr(line -> line.contains("replica " + id + " serves"));
    }

    PbftProcess process(int id) {
        return running.get(id);
    }

    /** Runs a replica that is expected to fail at startup, and returns its output. */
    PbftProcess.Result refused(int id) throws Exception {
        PbftProcess.Result result = PbftProcess.run(words(id));
        assertThat(result.exit()).as(result.err()).isEqualTo(Exit.USAGE);
        return result;
    }

    /** Sends SIGKILL to all given replicas before waiting for any of them. */
    void kill(int... ids) {
        for (int id : ids) {
            process(id).handle().destroyForcibly();
        }
        for (int id : ids) {
            running.remove(id).close();
        }
    }

    /** Stops a replica with SIGTERM and checks its exit code. */
    void stop(int id) throws Exception {
        process(id).handle().destroy();
        PbftProcess.Result result = process(id).result();
        running.remove(id).close();
        assertThat(result.exit()).as(result.err()).isZero();
    }

    /** Waits for a replica to exit by itself. */
    PbftProcess.Result end(int id) throws Exception {
        PbftProcess.Result result = process(id).result();
        running.remove(id).close();
        return result;
    }

    PbftClient client(int id) {
        Path key = dir.resolve("client-" + id).resolve("key.pem");
        Duration patience = Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS);
        return PbftClient.connect(ClientConfig.of(config, id, key).withDeadline(patience));
    }

    /** Returns the replica's entry in {@code pbft status --json}. */
    JsonNode status(int id) {
        return json(CommandRun.of("status", "--dir", dir, "--json").out())
                .get("replicas")
                .get(id);
    }

    /** Polls the replica's status until it matches {@code wanted}. */
    JsonNode awaitStatus(int id, Predicate<JsonNode> wanted) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PbftProcess.TIMEOUT_SECONDS);
        while (true) {
            JsonNode status = status(id);
            if (status.get("reachable").asBoolean() && wanted.test(status)) {
                return status;
            }
            assertThat(process(id).handle().isAlive()).as(process(id).err()).isTrue();
            assertThat(System.nanoTime() - deadline).as(status.toString()).isNegative();
        }
    }

    /** Waits until a replica has reached the current position of {@code other}. */
    JsonNode awaitCaughtUp(int id, int other) {
        long executed = status(other).get("lastExecuted").asLong();
        return awaitStatus(
                id,
                status -> status.get("transfer").isNull()
                        && status.get("lastExecuted").asLong() >= executed);
    }

    JsonNode inspect(int id, int exit) {
        CommandRun run = CommandRun.of("inspect", "--dir", dir, "--id", id, "--json");
        assertThat(run.exit()).as(run.out() + run.err()).isEqualTo(exit);
        return json(run.out());
    }

    private static JsonNode json(String document) {
        try {
            return JSON.readTree(document);
        } catch (JsonProcessingException e) {
            throw new AssertionError(document, e);
        }
    }

    String said() {
        StringBuilder all = new StringBuilder();
        List.copyOf(running.entrySet())
                .forEach(each -> all.append("\nreplica ")
                        .append(each.getKey())
                        .append(":\n")
                        .append(each.getValue().err()));
        return all.toString();
    }

    @Override
    public void close() {
        kill(running.keySet().stream().mapToInt(Integer::intValue).toArray());
    }
}

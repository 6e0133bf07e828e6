package io.pbft.cli.released;

import io.pbft.cli.CommandRun;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs the steps of an {@code output-RELEASE.txt} file against four replicas in this process. In such a file, a line that starts
 * with {@code $} is a step, and the lines below it are the {@link OutputFacts} that the release produced.
 *
 * <p>A step is a {@code pbft} command line, {@code GET URL}, {@code POST URL FILE}, {@code copy FILE FILE}, or {@code start} or
 * {@code stop} followed by {@code replicas} or {@code observer}. If a command line ends with {@code > FILE}, only its exit code
 * is a fact. A URL without a host refers to replica 0. {@code {T}} stands for a temporary directory, {@code {PORT}} for a free
 * port, {@code {PORT0}} for the port of replica 0, and {@code {OBSERVER}} for the observer's URL.
 */
final class OutputScenario implements AutoCloseable {
    private static final int REPLICAS = 4;
    private static final int DEFAULT_PORT = 7_000;
    private static final long TIMEOUT_SECONDS = 60;

    private final Path temp;
    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", REPLICAS + 1);
    private final List<ReplicaServer> servers = new ArrayList<>();
    private final ObserverProcess observer = new ObserverProcess();

    record Step(String command, List<String> facts) {}

    OutputScenario(Path temp) {
        this.temp = temp;
    }

    /** Rewrites the file that the first argument names with this build's facts. The second argument is an empty directory. */
    public static void main(String[] args) throws IOException {
        Path file = Path.of(args[0]);
        List<String> lines = new ArrayList<>();
        try (OutputScenario scenario = new OutputScenario(Path.of(args[1]))) {
            for (Step step : parse(Files.readString(file))) {
                lines.add("$ " + step.command());
                lines.addAll(scenario.run(step.command()));
            }
        }
        Files.write(file, lines);
    }

    static List<Step> parse(String text) {
        return Arrays.stream(text.split("(?m)^\\$ "))
                .skip(1)
                .map(section -> section.lines().toList())
                .map(lines -> new Step(lines.get(0), lines.subList(1, lines.size())))
                .toList();
    }

    Set<String> run(String step) throws IOException {
        Path ledger = temp.resolve("c/replica-0/ledger");
        switch (step) {
            case "start replicas" -> start();
            case "stop replicas" -> close();
            case "start observer" ->
                observer.start(temp.resolve("observer"), ledger.resolve("genesis.json"), "--from", ledger);
            case "stop observer" -> observer.close();
            default -> {
                awaitIdle();
                return run(Arrays.stream(step.split(" ")).map(this::expand).toList());
            }
        }
        return Set.of();
    }

    private String expand(String word) {
        String expanded = word.replace("{T}", temp.toString())
                .replace("{PORT}", "" + ports.get(REPLICAS))
                .replace("{OBSERVER}", observer.url());
        for (int id = 0; id < REPLICAS; id++) {
            expanded = expanded.replace("{PORT" + id + "}", "" + ports.get(id));
        }
        return expanded;
    }

    private Set<String> run(List<String> words) throws IOException {
        return switch (words.get(0)) {
            case "GET", "POST" -> request(words);
            case "copy" -> {
                Files.copy(Path.of(words.get(1)), Path.of(words.get(2)));
                yield Set.of();
            }
            default -> command(words);
        };
    }

    private static Set<String> command(List<String> words) throws IOException {
        int redirection = words.indexOf(">");
        CommandRun run = CommandRun.of((redirection < 0 ? words : words.subList(0, redirection)).toArray());
        Set<String> facts = new TreeSet<>(Set.of("exit " + run.exit()));
        if (redirection < 0) {
            facts.addAll(OutputFacts.ofJson(run.out()));
        } else {
            Files.writeString(Path.of(words.get(redirection + 1)), run.out());
        }
        return facts;
    }

    private Set<String> request(List<String> words) throws IOException {
        HttpURLConnection connection = open(servers.get(0), words.get(1));
        if (words.get(0).equals("POST")) {
            connection.setDoOutput(true);
            Files.copy(Path.of(words.get(2)), connection.getOutputStream());
        }
        try (InputStream in = connection.getInputStream()) {
            String body = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            String type = connection.getContentType();
            Set<String> facts = new TreeSet<>(Set.of("HTTP " + connection.getResponseCode() + " " + type));
            facts.addAll(type.startsWith("application/json") ? OutputFacts.ofJson(body) : OutputFacts.ofMetrics(body));
            return facts;
        } finally {
            connection.disconnect();
        }
    }

    private static HttpURLConnection open(ReplicaServer server, String route) throws IOException {
        return (HttpURLConnection) URI.create("http://127.0.0.1:" + server.adminPort())
                .resolve(route)
                .toURL()
                .openConnection();
    }

    private void start() throws IOException {
        Path dir = temp.resolve("c");
        ReleasedArchive.movePorts(dir, DEFAULT_PORT, ports);
        ClusterConfig cluster = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        for (int id = 0; id < REPLICAS; id++) {
            servers.add(ReplicaServer.start(
                    cluster, id, dir.resolve("replica-" + id), BuiltInServices.of(cluster), ServerOptions.DEFAULT));
        }
    }

    /** Waits until all replicas are ready, connected and equally far, so that their reports are predictable. */
    private void awaitIdle() throws IOException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (!isIdle()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("The replicas did not become ready within " + TIMEOUT_SECONDS + " seconds.");
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    private boolean isIdle() throws IOException {
        for (ReplicaServer server : servers) {
            HttpURLConnection ready = open(server, "/health/ready");
            int code = ready.getResponseCode();
            ready.disconnect();
            if (code == HttpURLConnection.HTTP_UNAVAILABLE
                    || server.status().connectedReplicas().size() < REPLICAS - 1
                    || server.status().era() != servers.get(0).status().era()
                    || server.status().lastExecuted() != servers.get(0).status().lastExecuted()) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void close() {
        observer.close();
        servers.forEach(ReplicaServer::close);
        servers.clear();
    }
}

package io.pbft.cli.released;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Runs a scenario of the {@code output-RELEASE.txt} file against four replicas in this process. In that file, {@code ## NAME}
 * starts a scenario, a line that starts with {@code $} is a step, and the lines below it are the {@link OutputFacts} that the
 * release produced.
 *
 * <p>A step is one of the following:
 *
 * <ul>
 *   <li>A {@code pbft} command line. If it ends with {@code > FILE}, only its exit code is a fact.
 *   <li>{@code GET URL} or {@code POST URL BODY}, followed by headers such as {@code Authorization:Bearer+TOKEN}, in which a plus
 *       sign is a space. The body is the content of a file if it is an absolute path. A URL without a host refers to replica 0.
 *   <li>{@code copy FILE FILE}, {@code write FILE TEXT} or {@code unpack RESOURCE}.
 *   <li>{@code start replicas}, {@code start observer OPTION...}, {@code start gateway DIR OPTION...} or the matching
 *       {@code stop}. The replicas hold the pinned jars in {@code {T}/jars}.
 * </ul>
 *
 * <p>{@code {T}} stands for a temporary directory, {@code {PORT}} for a free port, {@code {PORT0}} for the port of replica 0, and
 * {@code {OBSERVER}} and {@code {GATEWAY}} for the URLs of those servers.
 */
final class OutputScenario implements AutoCloseable {
    private static final int REPLICAS = 4;
    private static final int DEFAULT_PORT = 7_000;
    private static final long TIMEOUT_SECONDS = 60;
    static final HttpClient HTTP = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .build();

    private final Path temp;
    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", REPLICAS + 1);
    private final Replicas servers = new Replicas();
    private final ObserverProcess observer = new ObserverProcess();
    private final GatewayProcess gateway = new GatewayProcess();

    /** Whether the recording has given the gateway a token. Its requests then decide whether to send it. */
    private boolean hasRecordedToken;

    record Step(String command, List<String> facts) {}

    OutputScenario(Path temp) {
        this.temp = temp;
    }

    /** Rewrites the file that the first argument names with this build's facts. The second argument is an empty directory. */
    public static void main(String[] args) throws IOException, InterruptedException {
        Path file = Path.of(args[0]);
        List<String> lines = new ArrayList<>();
        for (Map.Entry<String, List<Step>> named :
                parse(Files.readAllLines(file)).entrySet()) {
            lines.add("## " + named.getKey());
            try (OutputScenario scenario =
                    new OutputScenario(Files.createDirectory(Path.of(args[1], named.getKey())))) {
                for (Step step : named.getValue()) {
                    lines.add("$ " + step.command());
                    lines.addAll(scenario.run(step.command()));
                }
            }
        }
        Files.write(file, lines);
    }

    /** Returns the steps of each scenario by its name. */
    static Map<String, List<Step>> parse(List<String> lines) {
        Map<String, List<Step>> scenarios = new LinkedHashMap<>();
        List<Step> steps = new ArrayList<>();
        for (String line : lines) {
            if (line.startsWith("## ")) {
                steps = new ArrayList<>();
                scenarios.put(line.substring("## ".length()), steps);
            } else if (line.startsWith("$ ")) {
                steps.add(new Step(line.substring("$ ".length()), new ArrayList<>()));
            } else {
                steps.get(steps.size() - 1).facts().add(line);
            }
        }
        return scenarios;
    }

    Set<String> run(String step) throws IOException, InterruptedException {
        List<String> words = Arrays.stream(step.split(" ")).map(this::expand).toList();
        if (!words.get(0).equals("stop")) {
            awaitIdle();
        }
        switch (words.get(0)) {
            case "start" -> start(words.get(1), words.subList(2, words.size()));
            case "stop" -> stop(words.get(1));
            case "copy" -> Files.copy(Path.of(words.get(1)), Path.of(words.get(2)));
            case "write" -> Files.writeString(Path.of(words.get(1)), words.get(2));
            case "unpack" -> ReleasedArchive.unpack(words.get(1), temp);
            case "GET", "POST" -> {
                return request(words);
            }
            default -> {
                return command(words);
            }
        }
        return Set.of();
    }

    private String expand(String word) {
        String expanded = word.replace("{T}", temp.toString())
                .replace("{PORT}", "" + ports.get(REPLICAS))
                .replace("{OBSERVER}", observer.url())
                .replace("{GATEWAY}", gateway.url());
        for (int id = 0; id < REPLICAS; id++) {
            expanded = expanded.replace("{PORT" + id + "}", "" + ports.get(id));
        }
        return expanded;
    }

    private static Set<String> command(List<String> words) throws IOException {
        int redirection = words.indexOf(">");
        CommandRun run = TestToken.run((redirection < 0 ? words : words.subList(0, redirection)).toArray());
        Set<String> facts = new TreeSet<>(Set.of("exit " + run.exit()));
        if (redirection < 0) {
            facts.addAll(OutputFacts.ofJson(run.out()));
        } else {
            Files.writeString(Path.of(words.get(redirection + 1)), run.out());
        }
        return facts;
    }

    private Set<String> request(List<String> words) throws IOException, InterruptedException {
        String url = words.get(1);
        HttpRequest.Builder request =
                HttpRequest.newBuilder(url.startsWith("/") ? route(servers.get(0), url) : URI.create(url));
        boolean post = words.get(0).equals("POST");
        if (post) {
            String body = words.get(2);
            request.POST(body.startsWith("/") ? BodyPublishers.ofFile(Path.of(body)) : BodyPublishers.ofString(body));
        }
        if (!hasRecordedToken) {
            request.header("Authorization", TestToken.BEARER);
        }
        for (String header : words.subList(post ? 3 : 2, words.size())) {
            String[] parts = header.split(":", 2);
            request.header(parts[0], parts[1].replace('+', ' '));
        }
        HttpResponse<Stream<String>> response = HTTP.send(request.build(), BodyHandlers.ofLines());
        try (Stream<String> lines = response.body()) {
            String type = response.headers().firstValue("Content-Type").orElse("");
            Set<String> facts = new TreeSet<>(OutputFacts.ofBody(type, lines));
            facts.add("HTTP " + response.statusCode() + " " + type);
            return facts;
        }
    }

    private static URI route(ReplicaServer server, String path) {
        return URI.create("http://127.0.0.1:" + server.adminPort() + path);
    }

    private void start(String server, List<String> words) throws IOException {
        switch (server) {
            case "replicas" -> startReplicas();
            case "observer" -> {
                Path ledger = temp.resolve("c/replica-0/ledger");
                Object[] options = Stream.concat(Stream.of("--from", ledger), words.stream())
                        .toArray();
                observer.start(temp.resolve("observer"), ledger.resolve("genesis.json"), options);
                long checkpoint = servers.status(0).stableCheckpoint();
                Eventually.holds(
                        "the observer reaches the last checkpoint",
                        () -> observer.get("/status").path("replayedSeq").asLong() >= checkpoint);
            }
            case "gateway" -> {
                hasRecordedToken = words.contains("--token-file");
                gateway.start(Path.of(words.get(0)), words.stream().skip(1).toArray());
            }
            default -> throw new IllegalArgumentException("cannot start " + server);
        }
    }

    private void stop(String server) {
        switch (server) {
            case "replicas" -> close();
            case "observer" -> observer.close();
            case "gateway" -> gateway.close();
            default -> throw new IllegalArgumentException("cannot stop " + server);
        }
    }

    private void startReplicas() throws IOException {
        Path dir = temp.resolve("c");
        ReleasedArchive.movePorts(dir, DEFAULT_PORT, ports);
        Path jars = Files.createDirectories(temp.resolve("jars"));
        for (int id = 0; id < REPLICAS; id++) {
            servers.startWithJars(dir, id, jars);
        }
    }

    /** Waits until all replicas are ready, connected and equally far, so that their reports are predictable. */
    private void awaitIdle() throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (!isIdle()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("The replicas did not become ready within " + TIMEOUT_SECONDS + " seconds.");
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
    }

    private boolean isIdle() throws IOException, InterruptedException {
        for (int id : servers.ids()) {
            ReplicaServer server = servers.get(id);
            HttpRequest ready =
                    HttpRequest.newBuilder(route(server, "/health/ready")).build();
            if (HTTP.send(ready, BodyHandlers.discarding()).statusCode() == HttpURLConnection.HTTP_UNAVAILABLE
                    || server.status().connectedReplicas().size() < REPLICAS - 1
                    || server.status().era() != servers.status(0).era()
                    || server.status().lastExecuted() != servers.status(0).lastExecuted()) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void close() {
        gateway.close();
        observer.close();
        servers.stopAll();
    }
}

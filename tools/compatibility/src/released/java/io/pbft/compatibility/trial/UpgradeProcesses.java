package io.pbft.compatibility.trial;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;

/** Runs the replicas, clients and commands of one rolling upgrade, each with the released or the current build. */
final class UpgradeProcesses implements AutoCloseable {
    private static final Path LOAD =
            Path.of("tools/compatibility/src/released/java/io/pbft/compatibility/trial/Load.java");
    static final int REPLICAS = 4;
    static final int BASE_PORT = 23_400;
    private static final int ROUNDS_A_STEP = 100;
    private static final long STEP_MILLIS_MAX = 60_000;
    private static final long READY_MILLIS_MAX = 300_000;
    private static final Pattern PORT = Pattern.compile("\"port\":([0-9]+)");
    private static final Pattern SINCE = Pattern.compile("slowest ([0-9]+) ms, ([0-9]+) rounds");
    private static final Pattern ROUNDS = Pattern.compile("([0-9]+) rounds in all");

    /** Sends client logs to standard error, because this trial parses their standard output. */
    private static final String CLIENT_LOG = """
            <configuration>
              <appender name="err" class="ch.qos.logback.core.ConsoleAppender">
                <target>System.err</target>
                <encoder><pattern>%d{ISO8601} %-5level %logger{0}: %msg%n</pattern></encoder>
              </appender>
              <root level="INFO"><appender-ref ref="err"/></root>
            </configuration>
            """;

    final String released;
    final String today;
    final Path work;

    private final Map<Integer, Replica> replicas = new TreeMap<>();
    private final List<Client> clients = new ArrayList<>();

    private record Replica(Process process, Path dir, List<String> options) {}

    /** A client process that generates continuous load. */
    private static final class Client {
        private final String version;
        private final Process process;
        private final BufferedReader said;
        private long rounds;

        Client(String version, Process process, BufferedReader said) {
            this.version = version;
            this.process = process;
            this.said = said;
        }

        /** Waits for further rounds to complete and returns their highest latency in milliseconds. */
        long goOn() throws Exception {
            long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS_MAX);
            long before = rounds;
            long slowest = 0;
            while (rounds < before + ROUNDS_A_STEP) {
                require(
                        System.nanoTime() < end,
                        "the " + version + " client stalled after " + rounds + " rounds: see its log");
                Thread.sleep(500);
                OutputStream in = process.getOutputStream();
                in.write('\n');
                in.flush();
                String line = said.readLine();
                Matcher found = SINCE.matcher(String.valueOf(line));
                require(found.matches(), "the " + version + " client: " + line);
                slowest = Math.max(slowest, Long.parseLong(found.group(1)));
                long now = Long.parseLong(found.group(2));
                if (now > rounds) {
                    end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS_MAX);
                }
                rounds = now;
            }
            return slowest;
        }
    }

    UpgradeProcesses(String released, String today) throws IOException {
        this.released = released;
        this.today = today;
        this.work = Files.createTempDirectory("rolling-upgrade");
    }

    static void require(boolean holds, String what) {
        if (!holds) {
            throw new IllegalStateException(what);
        }
    }

    /** Starts client 0 with the released build and client 1 with the current one. The options go to {@code Load}. */
    void startLoad(Path dir, String... options) throws IOException {
        compileLoad();
        clients.add(client("released", released, dir, 0, options));
        clients.add(client("today's", today, dir, 1, options));
    }

    /** Stops the clients, and lets the client {@code reader} check that exactly the acknowledged increments were executed. */
    void endLoad(Path dir, int reader) throws Exception {
        long rounds = 0;
        for (Client client : clients) {
            client.process.getOutputStream().close();
            String last = "";
            for (String line = client.said.readLine(); line != null; line = client.said.readLine()) {
                System.out.println(client.version + " client: " + line);
                last = line;
            }
            require(client.process.waitFor() == 0, "the " + client.version + " client had a wrong answer");
            Matcher found = ROUNDS.matcher(last);
            require(found.matches(), "the " + client.version + " client printed " + last);
            rounds += Long.parseLong(found.group(1));
        }
        String counted = command(today, "get", "--dir", dir.toString(), "--client", "" + reader, "load/all");
        require(counted.equals("" + rounds), rounds + " increments were answered, and " + counted + " were done");
    }

    private void compileLoad() throws IOException {
        int code = ToolProvider.findFirst("javac")
                .orElseThrow()
                .run(
                        System.out,
                        System.err,
                        "-proc:none",
                        "-cp",
                        released,
                        "-d",
                        work.resolve("load").toString(),
                        LOAD.toString());
        require(code == 0, LOAD + " does not compile with the released version");
        Files.writeString(work.resolve("load/logback.xml"), CLIENT_LOG);
    }

    private ProcessBuilder java(String classPath, String... words) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                // No process runs long enough to repay the optimizing compiler.
                "-XX:TieredStopAtLevel=1",
                // The released jar's manifest requests these flags, but a manifest only applies to "java -jar".
                "--add-opens=java.base/java.nio=ALL-UNNAMED",
                "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "-cp",
                classPath));
        command.addAll(List.of(words));
        return new ProcessBuilder(command);
    }

    void startReplica(int id, String version, Path dir, String... options) throws IOException {
        ProcessBuilder builder = java(version, "io.pbft.cli.Main", "replica", "--dir", dir.toString(), "--id", "" + id);
        builder.command().addAll(List.of(options));
        Process process = builder.redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        work.resolve("replica-" + id + ".log").toFile()))
                .start();
        replicas.put(id, new Replica(process, dir, List.of(options)));
    }

    /** Restarts a replica with the current build, and waits until it is ready. */
    void upgrade(int id) throws Exception {
        replicas.get(id).process().destroy();
        restart(id);
    }

    /** Ends a replica as a crash would. */
    void kill(int id) throws InterruptedException {
        replicas.get(id).process().destroyForcibly().waitFor();
    }

    /** Starts a replica with the current build once its process has ended, and waits until it is ready. */
    void restart(int id) throws Exception {
        Replica before = replicas.get(id);
        before.process().waitFor();
        startReplica(id, today, before.dir(), before.options().toArray(String[]::new));
        awaitReady(id);
    }

    private Client client(String name, String version, Path dir, int id, String... options) throws IOException {
        ProcessBuilder builder = java(
                        work.resolve("load") + File.pathSeparator + version,
                        "io.pbft.compatibility.trial.Load",
                        dir.toString(),
                        "" + id);
        builder.command().addAll(List.of(options));
        Process process = builder
                .redirectError(work.resolve("client-" + id + ".log").toFile())
                .start();
        return new Client(
                name,
                process,
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8)));
    }

    /** Runs a pbft command that must succeed, and returns its standard output. */
    String command(String version, String... words) throws Exception {
        // The launcher starts short commands with this option.
        List<String> all =
                new ArrayList<>(List.of("-Dpbft.accelerator=off", "io.pbft.cli.Main"));
        all.addAll(List.of(words));
        Path errors = work.resolve("command.err");
        Process process = java(version, all.toArray(String[]::new))
                .redirectError(errors.toFile())
                .start();
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        int code = process.waitFor();
        require(
                code == 0,
                "pbft " + String.join(" ", words) + " ended with " + code + ": " + out + Files.readString(errors));
        return out;
    }

    /** Waits for each client to make progress and prints its highest latency. */
    void step(String what) throws Exception {
        StringBuilder text = new StringBuilder(what + ":");
        for (Client client : clients) {
            text.append(" slowest answer of the ")
                    .append(client.version)
                    .append(" client ")
                    .append(client.goOn());
            text.append(" ms;");
        }
        System.out.println(text);
    }

    void awaitReplicas() throws Exception {
        for (int id : replicas.keySet()) {
            awaitReady(id);
        }
    }

    /** Waits for the replica to become ready, which must happen before the next replica is stopped. */
    private void awaitReady(int id) throws Exception {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(READY_MILLIS_MAX);
        while (!isReady(id)) {
            require(replicas.get(id).process().isAlive(), "replica " + id + " ended: see its log");
            require(System.nanoTime() < end, "replica " + id + " does not get ready: see its log");
            Thread.sleep(100);
        }
    }

    /** Returns the URL of a replica's admin endpoint, once the replica has recorded its port. */
    Optional<String> endpoint(int id) throws IOException {
        Path admin = replicas.get(id).dir().resolve("replica-" + id).resolve("admin.json");
        Matcher port = PORT.matcher(Files.exists(admin) ? Files.readString(admin) : "");
        return port.find() ? Optional.of("http://127.0.0.1:" + port.group(1)) : Optional.empty();
    }

    private boolean isReady(int id) throws IOException {
        Optional<String> endpoint = endpoint(id);
        return endpoint.isPresent() && ask(endpoint.get() + "/health/ready") == HttpURLConnection.HTTP_OK;
    }

    private static int ask(String url) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create(url).toURL().openConnection();
        try {
            return connection.getResponseCode();
        } catch (IOException e) {
            return -1;
        } finally {
            connection.disconnect();
        }
    }

    @Override
    public void close() {
        clients.forEach(client -> client.process.destroyForcibly());
        // The next trial uses the same ports.
        replicas.values().forEach(replica -> replica.process().destroyForcibly().onExit().join());
        System.out.println("The logs are in " + work);
    }
}

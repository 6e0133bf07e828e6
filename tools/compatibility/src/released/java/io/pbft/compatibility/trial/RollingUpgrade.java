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
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;

/**
 * Upgrades a cluster of real processes from a release to the current build, one replica at a time, and then activates the newest
 * protocol and service versions. A client of each build keeps working throughout. The trial fails if an operation is
 * rejected, lost or executed twice.
 *
 * <p>Run it from the root of a clone that has the released commits in its history:
 *
 * <pre>
 *   java tools/compatibility/src/released/java/io/pbft/compatibility/trial/RollingUpgrade.java \
 *       [RELEASE [OLD_JAR NEW_JAR]]
 * </pre>
 *
 * <p>Without arguments, it upgrades from every release in turn. It builds the jars with git and Maven unless they are given. A
 * class path may replace either jar.
 */
final class RollingUpgrade {
    private static final Map<String, String> COMMITS =
            new TreeMap<>(Map.of("0.1.0", "6cda222", "0.2.0", "cf2f71c7", "0.3.0", "76724ddf", "0.4.0", "0b866269"));

    /** This release has no status protocol and no administrators. */
    private static final String FIRST_RELEASE = "0.1.0";

    private static final Path LOAD =
            Path.of("tools/compatibility/src/released/java/io/pbft/compatibility/trial/Load.java");
    private static final List<String> NEWEST_SERVICES = List.of("etcd=3", "guest=3", "zookeeper=2", "pbft-layers=2");
    private static final int REPLICAS = 4;
    private static final int BASE_PORT = 23_400;
    private static final int ROUNDS_A_STEP = 100;
    private static final long STEP_MILLIS_MAX = 60_000;
    private static final long READY_MILLIS_MAX = 300_000;
    private static final Pattern PORT = Pattern.compile("\"port\":([0-9]+)");
    private static final Pattern SINCE = Pattern.compile("slowest ([0-9]+) ms, ([0-9]+) rounds");
    private static final Pattern BUILD = Pattern.compile("\"build\":\"?([^\",]+)");
    private static final Pattern IN_FORCE = Pattern.compile("\"inForce\":([0-9]+),\"newest\":([0-9]+)");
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

    private final String release;
    private final String released;
    private final String today;
    private final Path work;
    private final Path cluster;
    private final List<Process> replicas = new ArrayList<>();
    private final List<Client> clients = new ArrayList<>();

    private RollingUpgrade(String release, String released, String today) throws IOException {
        this.release = release;
        this.released = released;
        this.today = today;
        this.work = Files.createTempDirectory("rolling-upgrade");
        this.cluster = work.resolve("cluster");
    }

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

    public static void main(String[] args) throws Exception {
        if (args.length == 2 || args.length > 3 || (args.length > 0 && !COMMITS.containsKey(args[0]))) {
            System.err.println(
                    "Usage: RollingUpgrade [RELEASE [OLD_JAR NEW_JAR]], with a RELEASE from " + COMMITS.keySet());
            System.exit(2);
        }
        boolean prebuilt = args.length == 3;
        String today = prebuilt ? args[2] : build(Path.of("").toAbsolutePath());
        for (String release : args.length == 0 ? COMMITS.keySet() : List.of(args[0])) {
            System.out.println("Upgrading from " + release);
            trial(new RollingUpgrade(release, prebuilt ? args[1] : buildReleased(release), today));
        }
    }

    private static void trial(RollingUpgrade upgrade) throws Exception {
        try {
            upgrade.run();
            System.out.println("No operation was refused, lost or done twice.");
        } finally {
            upgrade.clients.forEach(client -> client.process.destroyForcibly());
            // The next trial uses the same ports.
            upgrade.replicas.forEach(replica -> replica.destroyForcibly().onExit().join());
            System.out.println("The logs are in " + upgrade.work);
        }
    }

    /** Builds a release from this clone's history. */
    private static String buildReleased(String release) throws Exception {
        Path tree = Path.of("tools/compatibility/target/released-" + release).toAbsolutePath();
        if (!Files.exists(tree)) {
            run(Path.of("").toAbsolutePath(), "git", "clone", "--quiet", "--no-checkout", ".", tree.toString());
            run(tree, "git", "checkout", "--quiet", COMMITS.get(release));
        }
        return build(tree);
    }

    private static String build(Path tree) throws Exception {
        System.out.println("building " + tree);
        run(tree, "mvn", "-q", "package", "-DskipTests", "-Dspotless.check.skip", "-pl", "pbft-cli", "-am");
        return tree.resolve("pbft-cli/target/pbft.jar").toString();
    }

    private static void run(Path where, String... command) throws Exception {
        int code = new ProcessBuilder(command)
                .directory(where.toFile())
                .inheritIO()
                .start()
                .waitFor();
        require(code == 0, String.join(" ", command) + " ended with " + code);
    }

    private static void require(boolean holds, String what) {
        if (!holds) {
            throw new IllegalStateException(what);
        }
    }

    private void run() throws Exception {
        compileLoad();
        System.out.println(command(
                released, "init", "--dir", cluster.toString(), "--clients", "3", "--base-port", "" + BASE_PORT));
        for (int id = 0; id < REPLICAS; id++) {
            replicas.add(replica(id, id == REPLICAS - 1 ? today : released));
        }
        for (int id = 0; id < REPLICAS; id++) {
            awaitReady(id);
        }
        checkReleasedCommand();
        clients.add(client("released", released, 0));
        clients.add(client("today's", today, 1));
        step("three released replicas and one of today's");
        checkMixedCluster();
        for (int id = 0; id < REPLICAS - 1; id++) {
            Process before = replicas.get(id);
            before.destroy();
            before.waitFor();
            replicas.set(id, replica(id, today));
            awaitReady(id);
            step("replica " + id + " replaced");
        }
        activate();
        // A cluster of release 0.4.0 starts with the newest versions of the built-in services.
        for (String version : release.equals("0.4.0") ? List.of("pbft-layers=2") : NEWEST_SERVICES) {
            String dir = cluster.toString();
            System.out.println(command(today, "upgrade", "activate", "--dir", dir, "--service", version));
        }
        System.out.println(command(today, "limit", "--dir", cluster.toString(), "1GiB"));
        step("newest services and a size limit activated");
        System.out.println("new client: " + command(today, "client", "add", "--dir", cluster.toString()));
        end();
        // The activation added administrators to cluster.json, which the first release cannot read.
        if (!release.equals(FIRST_RELEASE)) {
            checkReleasedCommand();
        }
    }

    /** Checks that the current command distinguishes the builds. */
    private void checkMixedCluster() throws Exception {
        System.out.println(command(today, "upgrade", "status", "--dir", cluster.toString()));
        List<String> builds = builds(today);
        String expected = release.equals(FIRST_RELEASE) ? "null" : release;
        require(
                builds.size() == REPLICAS
                        && builds.lastIndexOf(expected) == REPLICAS - 2
                        && builds.stream().distinct().count() == 2,
                "upgrade status does not distinguish the builds: " + builds);
    }

    /**
     * Checks that the released command reads current replicas. The load must not be running, because a released command
     * counts its own startup against its status timeout. On busy CPUs, it misses even replicas of its own release.
     */
    private void checkReleasedCommand() throws Exception {
        command(released, "status", "--dir", cluster.toString());
        if (!release.equals(FIRST_RELEASE)) {
            List<String> builds = builds(released);
            require(
                    builds.size() == REPLICAS && !builds.contains("null"),
                    "the released command cannot read every replica's status: " + builds);
        }
    }

    private List<String> builds(String version) throws Exception {
        return BUILD.matcher(upgradeStatus(version))
                .results()
                .map(found -> found.group(1).replace("-SNAPSHOT", ""))
                .toList();
    }

    private String upgradeStatus(String version) throws Exception {
        return command(version, "upgrade", "status", "--dir", cluster.toString(), "--json");
    }

    /** Activates the newest protocol version, unless the release already runs it. */
    private void activate() throws Exception {
        if (!runsNewestProtocol()) {
            System.out.println(command(today, "upgrade", "activate", "--dir", cluster.toString()));
            step("newest protocol version activated");
            require(runsNewestProtocol(), "the newest protocol version is not active");
        }
        System.out.println(command(today, "upgrade", "status", "--dir", cluster.toString()));
    }

    private boolean runsNewestProtocol() throws Exception {
        String status = upgradeStatus(today);
        Matcher versions = IN_FORCE.matcher(status);
        require(versions.find(), "upgrade status lacks the protocol versions: " + status);
        return versions.group(1).equals(versions.group(2));
    }

    private void end() throws Exception {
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
            require(found.matches(), "the " + client.version + " client said " + last);
            rounds += Long.parseLong(found.group(1));
        }
        String counted = command(today, "get", "--dir", cluster.toString(), "--client", "2", "load/all");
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
                // The released jar's manifest requests these flags, but a manifest only applies to "java -jar".
                "--add-opens=java.base/java.nio=ALL-UNNAMED",
                "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "-cp",
                classPath));
        command.addAll(List.of(words));
        return new ProcessBuilder(command);
    }

    private Process replica(int id, String version) throws IOException {
        return java(version, "io.pbft.cli.Main", "replica", "--dir", cluster.toString(), "--id", "" + id)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        work.resolve("replica-" + id + ".log").toFile()))
                .start();
    }

    private Client client(String name, String version, int id) throws IOException {
        Process process = java(
                        work.resolve("load") + File.pathSeparator + version,
                        "io.pbft.compatibility.trial.Load",
                        cluster.toString(),
                        "" + id)
                .redirectError(work.resolve("client-" + id + ".log").toFile())
                .start();
        return new Client(
                name,
                process,
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8)));
    }

    private String command(String version, String... words) throws Exception {
        // The launcher starts short commands with these options.
        List<String> all =
                new ArrayList<>(List.of("-XX:TieredStopAtLevel=1", "-Dpbft.accelerator=off", "io.pbft.cli.Main"));
        all.addAll(List.of(words));
        Process process = java(version, all.toArray(String[]::new))
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        int code = process.waitFor();
        require(code == 0, "pbft " + String.join(" ", words) + " ended with " + code + ": " + out);
        return out;
    }

    /** Waits for each client to make progress and prints its highest latency. */
    private void step(String what) throws Exception {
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

    /** Waits for the replica to become ready, which must happen before the next replica is stopped. */
    private void awaitReady(int id) throws Exception {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(READY_MILLIS_MAX);
        while (!isReady(id)) {
            require(replicas.get(id).isAlive(), "replica " + id + " ended: see its log");
            require(System.nanoTime() < end, "replica " + id + " does not get ready: see its log");
            Thread.sleep(100);
        }
    }

    private boolean isReady(int id) throws IOException {
        Path admin = cluster.resolve("replica-" + id).resolve("admin.json");
        if (!Files.exists(admin)) {
            return false;
        }
        Matcher port = PORT.matcher(Files.readString(admin));
        if (!port.find()) {
            return false;
        }
        String address = "http://127.0.0.1:" + port.group(1);
        int health = ask(address + "/health/ready");
        // Version 0.1.0 has no readiness endpoint, so only check that it is running.
        return health == HttpURLConnection.HTTP_OK
                || (health == HttpURLConnection.HTTP_NOT_FOUND
                        && ask(address + "/status") == HttpURLConnection.HTTP_OK);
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
}

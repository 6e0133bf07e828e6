package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.ProgramInstaller;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs two PostgreSQL servers under Patroni. Patroni must not fail over when pbft's primary is killed, and must fail
 * over exactly once when PostgreSQL's primary is killed.
 */
final class PatroniTrial implements Trial {
    /** The time to live of the leader's lease. Patroni accepts no lower value. */
    private static final int TTL_SECONDS = 20;

    private static final String CONFIGURATION = """
            scope: trial
            name: @name
            restapi: {listen: "127.0.0.1:@api", connect_address: "127.0.0.1:@api"}
            etcd3: {hosts: "@etcd"}
            watchdog: {mode: "off"}
            bootstrap:
              dcs: {ttl: @ttl, loop_wait: 2, retry_timeout: 9}
              initdb: [no-sync, {auth: trust}]
            postgresql:
              listen: "127.0.0.1:@port"
              connect_address: "127.0.0.1:@port"
              data_dir: "@data"
              bin_dir: "@bin"
              pgpass: "@data.pgpass"
              basebackup: {checkpoint: fast}
              authentication: {superuser: {username: postgres}, replication: {username: replicator}}
              parameters: {unix_socket_directories: ""}
            """;

    private final Path programs = ProgramInstaller.conda(
                    "python=3.11",
                    "postgresql=17",
                    "psycopg2",
                    "psutil",
                    "pyyaml",
                    "click",
                    "python-dateutil",
                    "prettytable",
                    "urllib3",
                    "dnspython")
            .resolve("bin");
    private final Path libraries = ProgramInstaller.debian(
                    "trixie", ProgramInstaller.debianArchitecture(), "patroni", "python3-etcd")
            .resolve("usr/lib/python3/dist-packages");

    PatroniTrial() throws IOException, InterruptedException {}

    @Override
    public void run(Steps steps) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(steps);
                Member first = new Member(steps, "first");
                Member second = new Member(steps, "second")) {
            String etcd = cluster.start(4, false);
            first.start(etcd);
            steps.await("the first server is the primary", () -> first.hasRole("primary"));
            first.sql("create table t as select 42 as answer");
            second.start(etcd);
            steps.await("the second server is a replica", () -> second.hasRole("replica"));

            JsonNode leader = leaderKey(etcd);
            String started = first.sql("select pg_postmaster_start_time()");
            cluster.killPrimary();
            TimeUnit.SECONDS.sleep(TTL_SECONDS + 2);
            steps.check("the leader key is unchanged after its time to live", leader.equals(leaderKey(etcd)), leader);
            String now = first.sql("select pg_postmaster_start_time() where not pg_is_in_recovery()");
            steps.check("the first server was never demoted", now.equals(started) && second.hasRole("replica"), now);

            first.kill();
            steps.report("killed the first server and its Patroni");
            steps.await("the second server is the primary", () -> second.hasRole("primary"));
            first.start(etcd);
            steps.await("the first server has rejoined as a replica", () -> first.hasRole("replica"));
            String answer = second.sql("update t set answer = answer + 1 returning answer");
            steps.check("the data is intact and writable", answer.equals("43"), answer);
            steps.await(
                    "Patroni has recorded a failover", () -> !second.history().isEmpty());
            steps.check("there was exactly one failover", second.history().size() == 1, second.history());
        }
    }

    private static JsonNode leaderKey(String etcd) throws IOException {
        byte[] key = "/service/trial/leader".getBytes(StandardCharsets.UTF_8);
        return Http.post(etcd + "/v3/kv/range", Http.JSON.createObjectNode().put("key", key))
                .required("kvs");
    }

    /** A Patroni process and its PostgreSQL server. */
    private final class Member implements AutoCloseable {
        private final Steps steps;
        private final String name;
        private final List<Integer> ports = Ports.reserveConsecutive(2);
        private @Nullable Subprocess patroni;

        Member(Steps steps, String name) {
            this.steps = steps;
            this.name = name;
        }

        void start(String etcd) throws IOException {
            Path configuration = Files.writeString(
                    steps.file(name + ".yaml"),
                    CONFIGURATION
                            .replace("@name", name)
                            .replace("@api", ports.get(0).toString())
                            .replace("@port", ports.get(1).toString())
                            .replace("@ttl", Integer.toString(TTL_SECONDS))
                            .replace("@etcd", URI.create(etcd).getAuthority())
                            .replace("@data", steps.file(name).toString())
                            .replace("@bin", programs.toString()));
            List<String> command = new ArrayList<>();
            if (System.getProperty("user.name").equals("root")) {
                // PostgreSQL does not run as root, so it gets an unprivileged ID in a user namespace.
                command.addAll(List.of("unshare", "--map-user=65534", "--map-group=65534"));
            }
            command.addAll(List.of("env", "PYTHONPATH=" + libraries, "PYTHONDONTWRITEBYTECODE=1"));
            command.addAll(List.of(programs.resolve("python").toString(), "-m", "patroni", configuration.toString()));
            patroni = Subprocess.startLogged(command, steps.file(name + ".log"));
        }

        boolean hasRole(String role) throws IOException {
            if (patroni == null || !patroni.isAlive()) {
                throw new IOException("Patroni has exited; see " + name + ".log");
            }
            return Http.isOk("http://127.0.0.1:" + ports.get(0) + "/" + role);
        }

        JsonNode history() throws IOException {
            return Http.get("http://127.0.0.1:" + ports.get(0) + "/history");
        }

        String sql(String statement) throws IOException, InterruptedException {
            String server = "postgresql://postgres@127.0.0.1:" + ports.get(1) + "/postgres";
            return steps.run(programs.resolve("psql").toString(), "-XAtq", "-c", statement, server)
                    .strip();
        }

        /** Patroni detaches PostgreSQL from its own process tree, so the server is found through its PID file. */
        void kill() throws IOException {
            if (patroni != null) {
                patroni.kill();
            }
            Path pidFile = steps.file(name).resolve("postmaster.pid");
            if (Files.exists(pidFile)) {
                ProcessHandle.of(Long.parseLong(Files.readAllLines(pidFile).get(0)))
                        .filter(server ->
                                server.info().commandLine().orElse("").contains(String.valueOf(pidFile.getParent())))
                        .ifPresent(server -> {
                            List<ProcessHandle> workers = server.descendants().toList();
                            server.destroyForcibly();
                            workers.forEach(ProcessHandle::destroyForcibly);
                        });
            }
        }

        @Override
        public void close() throws IOException {
            kill();
        }
    }
}

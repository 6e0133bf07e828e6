package io.pbft.trials.containers;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Subprocess;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Stands in for a kubelet by running the container of one Pod object with bubblewrap. The pod has its own network
 * namespace, and its volumes are directories. Not thread-safe.
 */
final class Pod implements AutoCloseable {
    static final String BRIDGE = "pods";

    private static final int PROBE_MILLIS_MAX = 2_000;

    /**
     * The parts that all pods share.
     *
     * @param root the unpacked image
     * @param config the image's configuration, with its entry point and environment
     * @param hosts a hosts file that replaces the cluster's DNS
     */
    record Node(Path bwrap, Path root, JsonNode config, Path hosts) {}

    private final Node node;
    private final JsonNode spec;
    private final JsonNode container;
    private final String address;
    private final Path directory;
    private final Subprocess networkNamespaceProcess;
    private @Nullable Process process;

    /** @param secrets the data of each Secret, by name */
    Pod(Node node, JsonNode pod, Map<String, JsonNode> secrets, String address, Path directory)
            throws IOException, InterruptedException {
        this.node = node;
        this.spec = pod.path("spec");
        this.container = spec.at("/containers/0");
        this.address = address;
        this.directory = Files.createDirectories(directory);
        for (JsonNode volume : spec.path("volumes")) {
            Path path = Files.createDirectory(volume(volume.path("name").asText()));
            if (volume.has("secret")) {
                String name = volume.at("/secret/secretName").asText();
                writeSecret(Objects.requireNonNull(secrets.get(name), name), path);
            }
        }
        this.networkNamespaceProcess =
                Subprocess.startPiped(List.of("unshare", "--net", "sh", "-c", "echo ready; exec cat"), log());
        networkNamespaceProcess.awaitLine("ready");
        String link = "veth" + networkNamespaceProcess.pid();
        Steps.run(
                "ip",
                "link",
                "add",
                "name",
                link,
                "type",
                "veth",
                "peer",
                "name",
                "eth0",
                "netns",
                networkNamespaceProcess.pid());
        Steps.run("ip", "link", "set", "dev", link, "master", BRIDGE, "up");
        Steps.run(
                "nsenter",
                "--net",
                "--target",
                networkNamespaceProcess.pid(),
                "sh",
                "-ec",
                "ip link set lo up; ip address add " + address + "/24 dev eth0; ip link set eth0 up");
    }

    private static void writeSecret(JsonNode data, Path directory) throws IOException {
        for (Map.Entry<String, JsonNode> entry : data.properties()) {
            byte[] content = Base64.getDecoder().decode(entry.getValue().asText());
            Files.setPosixFilePermissions(
                    Files.write(directory.resolve(entry.getKey()), content),
                    PosixFilePermissions.fromString("r--r-----"));
        }
    }

    Path volume(String name) {
        return directory.resolve(name);
    }

    Path log() {
        return directory.resolve("log");
    }

    List<String> arguments() {
        return Steps.toStringList(container.path("args"));
    }

    /** Starts the container with an empty log. */
    void start() throws IOException {
        List<String> command = new ArrayList<>(Steps.toStringList(
                container.has("command")
                        ? container.path("command")
                        : node.config().path("Entrypoint")));
        command.addAll(arguments());
        process = new ProcessBuilder(sandboxCommand(List.of("--as-pid-1"), command))
                .redirectErrorStream(true)
                .redirectOutput(log().toFile())
                .start();
    }

    /** Sends SIGTERM or SIGKILL to the container's first process, and returns its exit code. */
    int stop(boolean gracefully) throws InterruptedException {
        Process running = Objects.requireNonNull(process);
        running.children().forEach(gracefully ? ProcessHandle::destroy : ProcessHandle::destroyForcibly);
        return running.waitFor();
    }

    /** Runs a command with the container's environment and mounts, like {@code kubectl exec}. */
    String exec(String... command) throws IOException, InterruptedException {
        return exec(List.of(), List.of(command));
    }

    /** @param mounts additional options for bubblewrap */
    String exec(List<String> mounts, List<String> command) throws IOException, InterruptedException {
        return Steps.run(sandboxCommand(mounts, command));
    }

    private List<String> sandboxCommand(List<String> options, List<String> command) throws IOException {
        List<String> words =
                new ArrayList<>(List.of("nsenter", "--net", "--target", Long.toString(networkNamespaceProcess.pid())));
        words.addAll(List.of(node.bwrap().toString(), "--unshare-user", "--unshare-pid", "--unshare-ipc"));
        words.addAll(List.of("--die-with-parent", "--clearenv", "--cap-drop", "ALL"));
        words.addAll(List.of("--uid", spec.at("/securityContext/runAsUser").asText()));
        words.addAll(List.of("--gid", spec.at("/securityContext/runAsGroup").asText()));
        words.addAll(List.of("--bind", node.root().toString(), "/", "--proc", "/proc", "--dev", "/dev"));
        words.addAll(List.of("--ro-bind", node.hosts().toString(), "/etc/hosts"));
        for (JsonNode mount : container.path("volumeMounts")) {
            words.add(mount.path("readOnly").asBoolean() ? "--ro-bind" : "--bind");
            words.add(volume(mount.path("name").asText()).toString());
            words.add(mount.path("mountPath").asText());
        }
        words.addAll(options);
        Steps.require(container.at("/securityContext/readOnlyRootFilesystem").asBoolean(), "a read-only root");
        words.addAll(List.of(
                "--remount-ro", "/", "--chdir", node.config().path("WorkingDir").asText()));
        for (String variable : Steps.toStringList(node.config().path("Env"))) {
            words.add("--setenv");
            words.addAll(List.of(variable.split("=", 2)));
        }
        for (JsonNode variable : container.path("env")) {
            words.addAll(List.of(
                    "--setenv",
                    variable.path("name").asText(),
                    variable.path("value").asText()));
        }
        // There is no cgroup, so the JVM receives the memory limit as the size of the machine.
        String limit = container.at("/resources/limits/memory").asText().replace("i", "");
        words.addAll(List.of("--setenv", "PBFT_JAVA_OPTS", "-XX:MaxRAM=" + limit));
        words.addAll(command);
        return words;
    }

    /**
     * Runs one of the container's HTTP probes, such as {@code readinessProbe}.
     *
     * @throws IOException if the container has exited
     */
    boolean probe(String name) throws IOException {
        Steps.require(process != null && process.isAlive(), "a running container; see " + log());
        JsonNode get = container.path(name).path("httpGet");
        int port = 0;
        for (JsonNode declared : container.path("ports")) {
            if (declared.path("name").equals(get.path("port"))) {
                port = declared.path("containerPort").asInt();
            }
        }
        URI uri = URI.create("http://" + address + ":" + port + get.path("path").asText());
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        connection.setConnectTimeout(PROBE_MILLIS_MAX);
        connection.setReadTimeout(PROBE_MILLIS_MAX);
        try {
            return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        } catch (IOException e) {
            return false;
        } finally {
            connection.disconnect();
        }
    }

    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
        networkNamespaceProcess.close();
    }
}

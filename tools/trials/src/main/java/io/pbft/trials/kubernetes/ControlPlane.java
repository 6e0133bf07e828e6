package io.pbft.trials.kubernetes;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.Poll;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPairGenerator;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.UUID;

/**
 * A kube-apiserver on 127.0.0.1, optionally with a controller manager. There is no scheduler and no kubelet, so pods
 * stay pending. Not thread-safe.
 */
public final class ControlPlane implements AutoCloseable {
    /** The conda-forge packages that contain the programs. */
    public static final List<String> CONDA_PACKAGES = List.of("kubernetes-server=1.34", "kubernetes-client=1.34");

    private static final Poll STARTUP_POLL = Poll.everyMillis(500, Duration.ofSeconds(90));
    private static final long KUBECTL_SECONDS_MAX = 90;

    private final Path programDirectory;
    private final Path directory;
    private final List<Subprocess> processes = new ArrayList<>();

    /** The exit code and output of kubectl. */
    public record Result(int exit, String out, String err) {}

    private ControlPlane(Path programDirectory, Path directory) {
        this.programDirectory = programDirectory;
        this.directory = directory;
    }

    /**
     * Starts kube-apiserver and waits until it is ready.
     *
     * @param programs the directory that contains the programs of {@link #CONDA_PACKAGES}
     * @param directory a new directory for credentials and logs
     * @param etcd one or more etcd endpoints, such as {@code http://127.0.0.1:2379}, separated by commas
     * @param options additional options for kube-apiserver
     */
    public static ControlPlane start(Path programs, Path directory, String etcd, String... options)
            throws IOException, InterruptedException {
        Files.createDirectories(
                directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        ControlPlane plane = new ControlPlane(programs, directory.toAbsolutePath());
        try {
            plane.startApiServer(etcd, List.of(options));
            return plane;
        } catch (IOException | InterruptedException | RuntimeException e) {
            plane.close();
            throw e;
        }
    }

    private void startApiServer(String etcd, List<String> options) throws IOException, InterruptedException {
        int port = Ports.reserveConsecutive(1).get(0);
        String token = UUID.randomUUID().toString();
        Path tokens = Files.writeString(directory.resolve("tokens.csv"), token + ",admin,admin,system:masters\n");
        Path key = Files.writeString(directory.resolve("service-accounts.pem"), newSigningKey());
        Files.writeString(kubeconfig(), """
            apiVersion: v1
            kind: Config
            current-context: trial
            clusters:
              - name: trial
                cluster: {server: "https://127.0.0.1:%s", certificate-authority: apiserver.crt}
            users: [{name: admin, user: {token: "%s"}}]
            contexts: [{name: trial, context: {cluster: trial, user: admin}}]
            """.formatted(port, token));
        List<String> arguments = new ArrayList<>(List.of(
                "--etcd-servers=" + etcd,
                "--bind-address=127.0.0.1",
                "--secure-port=" + port,
                "--advertise-address=127.0.0.1",
                // The reconciler rejects a loopback address as the endpoint of the "kubernetes" Service.
                "--endpoint-reconciler-type=none",
                "--cert-dir=" + directory,
                "--token-auth-file=" + tokens,
                "--authorization-mode=RBAC",
                "--service-account-issuer=https://127.0.0.1:" + port,
                "--service-account-key-file=" + key,
                "--service-account-signing-key-file=" + key,
                "--service-cluster-ip-range=10.96.0.0/24"));
        arguments.addAll(options);
        Subprocess server = start("kube-apiserver", arguments);
        STARTUP_POLL.until("kube-apiserver is ready; see " + log("kube-apiserver"), () -> {
            server.checkAlive();
            return Files.exists(directory.resolve("apiserver.crt"))
                    && tryKubectl("get", "--raw=/readyz").exit() == 0;
        });
    }

    /**
     * Starts kube-controller-manager without a listening port, and returns without waiting for it.
     *
     * @param options additional options, such as {@code --controllers=...} or {@code --leader-elect=false}
     */
    public Subprocess startControllerManager(String... options) throws IOException {
        List<String> arguments = new ArrayList<>(List.of(
                "--kubeconfig=" + kubeconfig(),
                "--bind-address=127.0.0.1",
                "--secure-port=0",
                "--flex-volume-plugin-dir=" + directory.resolve("volume-plugins"),
                "--service-account-private-key-file=" + directory.resolve("service-accounts.pem")));
        arguments.addAll(List.of(options));
        return start("kube-controller-manager", arguments);
    }

    private Subprocess start(String program, List<String> arguments) throws IOException {
        List<String> command =
                new ArrayList<>(List.of(programDirectory.resolve(program).toString()));
        command.addAll(arguments);
        Subprocess child = Subprocess.startLogged(command, log(program));
        processes.add(child);
        return child;
    }

    /** Returns the log file of {@code kube-apiserver} or {@code kube-controller-manager}. */
    public Path log(String program) {
        return directory.resolve(program + ".log");
    }

    public Path kubeconfig() {
        return directory.resolve("kubeconfig");
    }

    /** Returns the command line that runs kubectl as an administrator, for example to start a watch. */
    public List<String> kubectlCommand(String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                programDirectory.resolve("kubectl").toString(),
                "--kubeconfig=" + kubeconfig(),
                "--cache-dir=" + directory.resolve("cache")));
        command.addAll(List.of(arguments));
        return command;
    }

    /**
     * Runs kubectl and returns its standard output.
     *
     * @throws IOException if kubectl fails
     */
    public String kubectl(String... arguments) throws IOException, InterruptedException {
        Result result = tryKubectl(arguments);
        if (result.exit() != 0) {
            throw new IOException("kubectl " + String.join(" ", arguments) + " failed: " + result.err());
        }
        return result.out();
    }

    /** Runs kubectl and returns its result, even if it fails. */
    public Result tryKubectl(String... arguments) throws IOException, InterruptedException {
        Path out = directory.resolve("kubectl.out");
        Path err = directory.resolve("kubectl.err");
        ProcessBuilder builder = new ProcessBuilder(kubectlCommand(arguments)).redirectError(err.toFile());
        Programs.Result result = Programs.tryRun(builder, "", out, Duration.ofSeconds(KUBECTL_SECONDS_MAX))
                .requireNoTimeout();
        return new Result(result.exit(), result.output(), Files.readString(err));
    }

    private static String newSigningKey() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(2048);
            byte[] key = generator.generateKeyPair().getPrivate().getEncoded();
            return "-----BEGIN PRIVATE KEY-----\n" + Base64.getMimeEncoder().encodeToString(key)
                    + "\n-----END PRIVATE KEY-----\n";
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every JDK supports RSA", e);
        }
    }

    /** Kills the processes. Their state is in etcd. */
    @Override
    public void close() {
        processes.forEach(Subprocess::kill);
    }
}

package io.pbft.trials.containers;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.EtcdCluster;
import io.pbft.benchmarks.programs.ProgramInstaller;
import io.pbft.trials.kubernetes.ControlPlane;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code tools/trials/run containers}. */
@Command(
        name = "containers",
        description = {
            "Test the container image, the Compose file and the Kubernetes manifests.",
            "Builds the image twice, applies the manifests to a kube-apiserver, and runs the resulting pods with"
                    + " bubblewrap in a private network. Requires Debian, micromamba, iproute2 and user namespaces."
        },
        mixinStandardHelpOptions = true)
public final class ContainersCommand implements Callable<Integer> {
    static final String IMAGE = "pbft:trial";

    @Option(names = "--service", paramLabel = "FILE.jar", description = "Build the image with this service jar.")
    private Optional<Path> service = Optional.empty();

    @Option(
            names = "--image",
            paramLabel = "FILE.tar",
            description = "Test this archive from dist/build-image, and skip the two builds.")
    private Optional<Path> image = Optional.empty();

    @Option(names = "--in-namespace", hidden = true, description = "Run the pods from this working directory.")
    private Optional<Path> inNamespace = Optional.empty();

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path kubernetes = ProgramInstaller.conda(ControlPlane.CONDA_PACKAGES.toArray(String[]::new))
                .resolve("bin");
        Path tools =
                ProgramInstaller.conda("bubblewrap", "docker-compose", "skopeo").resolve("bin");
        Path etcd = EtcdCluster.installBinaries().resolve("etcd");
        if (inNamespace.isPresent()) {
            new PodTrial(inNamespace.get(), tools.resolve("bwrap")).run(kubernetes, etcd);
            return 0;
        }
        Path work = Files.createTempDirectory("pbft-containers-");
        System.out.println("Working in " + work + ", which is kept if a check fails.");
        unpack(image.isPresent() ? image.get() : buildTwice(work), tools, work);
        checkCompose(tools, work);
        // The manifests listen on all interfaces, so everything runs in a network without a route to the outside.
        List<String> command = new ArrayList<>(List.of("unshare", "--user", "--map-root-user", "--net"));
        command.addAll(Subprocess.javaCommand(
                "io.pbft.trials.Main",
                List.of(
                        "-Dpbft.launcher=" + Subprocess.launcherPath(),
                        "-Duser.home=" + System.getProperty("user.home")),
                List.of("containers", "--in-namespace", work.toString())));
        int exit = new ProcessBuilder(command).inheritIO().start().waitFor();
        if (exit == 0) {
            Steps.run("rm", "-rf", work);
        }
        return exit;
    }

    /** The second build has a different time, temporary directory, umask, time zone and locale. */
    private Path buildTwice(Path work) throws IOException, InterruptedException {
        Path first = work.resolve("first.tar");
        Path second = work.resolve("second.tar");
        String digest = build("true", first);
        String again = build("umask 077; export TZ=Pacific/Chatham LC_ALL=C.UTF-8", second);
        Steps.require(digest.startsWith("sha256:") && digest.equals(again), "one digest: " + digest + ", " + again);
        Steps.require(Files.mismatch(first, second) < 0, "identical archives");
        String index = Steps.run("tar", "-xOf", first, "index.json");
        Steps.require(
                Steps.parseJson(index)
                        .at("/manifests/0/annotations/io.containerd.image.name")
                        .asText()
                        .equals("docker.io/library/" + IMAGE),
                "the name under which Docker looks the image up in containerd: " + index);
        Steps.reportPassed("two builds produce the same " + Files.size(first) / 1_000_000 + " MB archive, " + digest);
        return first;
    }

    private String build(String setUp, Path output) throws IOException, InterruptedException {
        String script = Path.of(Subprocess.launcherPath())
                .resolveSibling("dist/build-image")
                .toString();
        List<String> command = new ArrayList<>(
                List.of("sh", "-c", setUp + "; exec \"$@\"", "sh", script, "--tag", IMAGE, output.toString()));
        service.ifPresent(jar -> command.addAll(List.of("--service", jar.toString())));
        return Steps.run(command);
    }

    /** Both tools verify the digests of the blobs that they read. */
    private static void unpack(Path archive, Path tools, Path work) throws IOException, InterruptedException {
        Path umoci = ProgramInstaller.debian("trixie", ProgramInstaller.debianArchitecture(), "umoci")
                .resolve("usr/bin/umoci");
        Path skopeo = tools.resolve("skopeo");
        String layout = work.resolve("layout") + ":trial";
        // The archive is a local file without signatures.
        Path policy =
                Files.writeString(work.resolve("policy.json"), "{\"default\":[{\"type\":\"insecureAcceptAnything\"}]}");
        Steps.run(
                skopeo,
                "--policy",
                policy,
                "--tmpdir",
                work,
                "copy",
                "--quiet",
                "--preserve-digests",
                "oci-archive:" + archive,
                "oci:" + layout);
        Steps.run(umoci, "raw", "unpack", "--rootless", "--image", layout, work.resolve("root"));
        String config = Steps.run(skopeo, "inspect", "--config", "oci:" + layout);
        Files.writeString(work.resolve("image.json"), config);
        Steps.require(
                Steps.parseJson(config).at("/config/User").asText().equals("10001:10001"), "a user other than root");
        Steps.require(
                Steps.parseJson(Steps.run(skopeo, "--tmpdir", work, "inspect", "--config", "docker-archive:" + archive))
                        .equals(Steps.parseJson(config)),
                "the same configuration when the archive is read in Docker's format");
        Steps.reportPassed("skopeo reads the archive in OCI and Docker format, and umoci unpacks it");
    }

    private static void checkCompose(Path tools, Path work) throws IOException, InterruptedException {
        Path cluster = work.resolve("compose-cluster");
        Steps.run(Subprocess.launcherPath(), "init", "--dir", cluster, "--compose", "--image", IMAGE);
        String config = Steps.run(
                tools.resolve("docker-compose"),
                "--file",
                cluster.resolve("compose/compose.yaml"),
                "--profile=client",
                "config",
                "--format=json");
        Files.writeString(work.resolve("compose.json"), config);
        JsonNode project = Steps.parseJson(config);
        for (int id = 0; id < PodTrial.REPLICAS; id++) {
            JsonNode replica = project.at("/services/replica-" + id);
            Steps.require(replica.path("read_only").asBoolean(), "a read-only root: " + replica);
            Steps.require(
                    replica.path("secrets").size() == 1
                            && replica.path("volumes").size() == 1,
                    "one secret and one volume: " + replica);
            JsonNode secret = replica.at("/secrets/0");
            Path pack = Path.of(project.at("/secrets/" + secret.path("source").asText() + "/file")
                    .asText());
            Steps.require(
                    Steps.parseJson(Files.readString(pack)).path("replica").asInt(-1) == id
                            && secret.path("target").equals(replica.at("/environment/PBFT_PACK")),
                    "its own pack at PBFT_PACK: " + replica);
        }
        Steps.reportPassed("docker-compose accepts the Compose file, and each replica mounts only its own key");
    }
}

package io.pbft.trials.containers;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.EtcdCluster;
import io.pbft.trials.kubernetes.ControlPlane;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Applies the manifests to a kube-apiserver, and runs the pods that its controllers create. Used once. */
final class PodTrial {
    static final int REPLICAS = 4;

    private static final String NAMESPACE = "trial";
    private static final String SUBNET_PREFIX = "10.77.0.";
    private static final int FIRST_POD_OCTET = 10;

    private final Path workDirectory;
    private final Path bwrap;
    private final Map<String, JsonNode> secrets = new TreeMap<>();

    /** The replicas in the order of their IDs, followed by the client. */
    private final List<Pod> pods = new ArrayList<>();

    PodTrial(Path workDirectory, Path bwrap) {
        this.workDirectory = workDirectory;
        this.bwrap = bwrap;
    }

    void run(Path kubernetes, Path etcdBinary) throws IOException, InterruptedException {
        Steps.require(Steps.run("ip", "-oneline", "link", "show", "up").isEmpty(), "a new network namespace");
        Steps.run("ip", "link", "set", "lo", "up");
        Steps.run("ip", "link", "add", "name", Pod.BRIDGE, "type", "bridge");
        Steps.run("ip", "address", "add", SUBNET_PREFIX + "1/24", "dev", Pod.BRIDGE);
        Steps.run("ip", "link", "set", "dev", Pod.BRIDGE, "up");
        JsonNode objects;
        try (EtcdCluster etcd = EtcdCluster.start(etcdBinary, workDirectory.resolve("etcd"), 1);
                ControlPlane plane = ControlPlane.start(
                        kubernetes,
                        workDirectory.resolve("control-plane"),
                        etcd.endpoints().get(0))) {
            objects = applyManifests(plane);
        }
        try {
            createPods(objects);
            startCluster();
            runComposeCommands();
            checkRestart();
            checkVolumeLoss();
        } finally {
            pods.forEach(Pod::close);
        }
    }

    /** Returns the resulting Pod objects. */
    private JsonNode applyManifests(ControlPlane plane) throws IOException, InterruptedException {
        plane.startControllerManager("--leader-elect=false", "--controllers=statefulset,serviceaccount,disruption");
        Path cluster = workDirectory.resolve("cluster");
        Steps.run(
                Subprocess.launcherPath(),
                "init",
                "--dir",
                cluster,
                "--kubernetes",
                NAMESPACE,
                "--image",
                ContainersCommand.IMAGE);
        String level = "pod-security.kubernetes.io/%s=restricted";
        String in = "--namespace=" + NAMESPACE;
        plane.kubectl("create", "namespace", NAMESPACE);
        plane.kubectl("label", "namespace", NAMESPACE, level.formatted("enforce"), level.formatted("warn"));
        Steps.await(
                "a service account",
                () -> plane.tryKubectl("get", in, "serviceaccount/default").exit() == 0);
        Steps.require(
                plane.tryKubectl("run", in, "unrestricted", "--image=" + ContainersCommand.IMAGE)
                        .err()
                        .contains("violates PodSecurity"),
                "the namespace to reject an unrestricted pod");
        plane.kubectl(
                "create",
                "--validate=strict",
                "--warnings-as-errors",
                "--recursive",
                "--filename=" + cluster.resolve("kubernetes"));
        for (String kind : List.of("pods", "persistentvolumeclaims")) {
            int count = kind.equals("pods") ? REPLICAS + 1 : REPLICAS;
            Steps.await(
                    "a total of " + count + " " + kind,
                    () -> plane.kubectl("get", in, kind, "--output=name")
                                    .lines()
                                    .count()
                            == count);
        }
        Steps.await(
                "a disruption budget that requires 3 of 4 pods",
                () -> plane.kubectl(
                                "get",
                                in,
                                "pdb/pbft",
                                "--output=jsonpath={.status.desiredHealthy}/{.status.expectedPods}")
                        .equals("3/4"));
        for (JsonNode secret : Steps.parseJson(plane.kubectl("get", in, "secrets", "--output=json"))
                .path("items")) {
            secrets.put(secret.at("/metadata/name").asText(), secret.path("data"));
        }
        Steps.reportPassed("kube-apiserver accepts the manifests with strict validation, and admits 5 restricted pods");
        return Steps.parseJson(plane.kubectl("get", in, "pods", "--output=json"))
                .path("items");
    }

    private void createPods(JsonNode objects) throws IOException, InterruptedException {
        Path hosts = workDirectory.resolve("hosts");
        JsonNode config = Steps.parseJson(Files.readString(workDirectory.resolve("image.json")))
                .path("config");
        Pod.Node node = new Pod.Node(bwrap, workDirectory.resolve("root"), config, hosts);
        StringBuilder names = new StringBuilder("127.0.0.1 localhost\n");
        // kubectl sorts by name, so the replicas precede the client.
        for (JsonNode pod : objects) {
            String address = SUBNET_PREFIX + (FIRST_POD_OCTET + pods.size());
            if (pod.path("spec").has("subdomain")) {
                names.append(address + " " + pod.at("/spec/hostname").asText() + "."
                        + pod.at("/spec/subdomain").asText() + "." + NAMESPACE + ".svc\n");
            }
            pods.add(new Pod(
                    node,
                    pod,
                    secrets,
                    address,
                    workDirectory.resolve(pod.at("/metadata/name").asText())));
        }
        Files.writeString(hosts, names);
    }

    private void startCluster() throws IOException, InterruptedException {
        for (Pod pod : pods) {
            pod.start();
        }
        for (int id = 0; id < REPLICAS; id++) {
            Pod pod = pods.get(id);
            requireAwaitsProvisioning(pod);
            String mounted = pod.exec("sh", "-c", "cat /etc/pbft/*");
            Steps.require(
                    Steps.parseJson(mounted).path("replica").asInt(-1) == id
                            && mounted.indexOf("BEGIN PRIVATE") == mounted.lastIndexOf("BEGIN PRIVATE"),
                    "only the key of replica " + id + " in its pod");
            pod.exec("pbft", "provision", "--first-start");
        }
        for (Pod pod : pods.subList(0, REPLICAS)) {
            awaitReady(pod);
        }
        clientPod().exec("pbft", "put", "greeting", "hello");
        Steps.reportPassed(
                "4 replicas, each with only its own key, pass their probes on a read-only root and accept a write");
        String flags = pods.get(0).exec("sh", "-c", "java $PBFT_JAVA_OPTS -XX:+PrintFlagsFinal --version");
        Steps.require(
                flags.matches("(?s).* MaxHeapSize += 536870912 .*")
                        && flags.matches("(?s).* UseContainerSupport += true .*"),
                "a heap of 512 MiB and container support");
        Steps.reportPassed("the heap is half of the 1 GiB that the JVM is given");
    }

    /** Compose needs an engine, so its commands run in the pods, which use the same image. */
    private void runComposeCommands() throws IOException, InterruptedException {
        JsonNode services = Steps.parseJson(Files.readString(workDirectory.resolve("compose.json")))
                .path("services");
        Steps.require(
                Steps.toStringList(services.at("/replica-0/command"))
                        .equals(pods.get(0).arguments()),
                "the same arguments in the Compose file as in the manifests");
        List<String> check = Steps.toStringList(services.at("/replica-0/healthcheck/test"));
        pods.get(0).exec(List.of(), check.subList(1, check.size()));
        List<String> get = new ArrayList<>();
        Steps.toStringList(services.at("/client/entrypoint")).forEach(word -> get.add(word.replace("$$", "$")));
        get.addAll(List.of("get", "greeting"));
        Path key = clientPod().volume("key");
        List<String> mounts = List.of(
                "--tmpfs",
                "/tmp",
                "--ro-bind",
                key.resolve("key.pem").toString(),
                "/run/secrets/client-0",
                "--ro-bind",
                key.resolve("cluster.json").toString(),
                "/run/secrets/cluster");
        Steps.require(clientPod().exec(mounts, get).equals("hello"), "the written value");
        Steps.reportPassed("the Compose file's health check and client work");
    }

    private void checkRestart() throws IOException, InterruptedException {
        Pod pod = pods.get(1);
        Steps.require(pod.stop(true) == 0, "exit code 0 after SIGTERM; see " + pod.log());
        pod.start();
        awaitReady(pod);
        Steps.reportPassed("a replica stops on SIGTERM and restarts from its volume without provisioning");
    }

    private void checkVolumeLoss() throws IOException, InterruptedException {
        Pod pod = pods.get(3);
        pod.stop(false);
        Files.move(pod.volume("data"), pod.volume("lost"));
        Files.createDirectory(pod.volume("data"));
        pod.start();
        requireAwaitsProvisioning(pod);
        Steps.reportPassed("after the loss of its volume, a replica waits and does not start as new");
        pod.exec("pbft", "provision", "--rejoin");
        awaitReady(pod);
        pods.get(2).stop(false);
        clientPod().exec("pbft", "put", "farewell", "bye");
        Steps.require(clientPod().exec("pbft", "get", "greeting").equals("hello"), "the value from before the loss");
        Steps.reportPassed("the replica rejoins, and completes a quorum after a second replica is killed");
    }

    private static void requireAwaitsProvisioning(Pod pod) throws IOException, InterruptedException {
        Steps.await("a request for provisioning in " + pod.log(), () -> {
            Steps.require(!pod.probe("startupProbe"), "no replica on an empty volume");
            return Files.readString(pod.log()).contains("is not provisioned");
        });
        try (Stream<Path> files = Files.list(pod.volume("data"))) {
            Steps.require(files.findAny().isEmpty(), "an untouched volume");
        }
    }

    private static void awaitReady(Pod pod) throws IOException, InterruptedException {
        for (String probe : List.of("startupProbe", "readinessProbe", "livenessProbe")) {
            Steps.await("a successful " + probe + "; see " + pod.log(), () -> pod.probe(probe));
        }
    }

    private Pod clientPod() {
        return pods.get(REPLICAS);
    }
}

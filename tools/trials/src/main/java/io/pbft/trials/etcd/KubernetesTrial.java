package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.ProgramInstaller;
import io.pbft.trials.kubernetes.ControlPlane;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Runs kube-apiserver and two controller managers on seven replicas, which tolerate the trial's two faults: one replica
 * is Byzantine throughout, and the primary is killed.
 */
final class KubernetesTrial implements Trial {
    private static final String CONFIG_MAPS_PATH = "/api/v1/namespaces/default/configmaps";
    private static final String CONTROLLERS_OPTION =
            "--controllers=deployment,replicaset,serviceaccount,garbagecollector";
    private static final int POLL_MILLIS = 1_000;

    private static final String CUSTOM_RESOURCE_DEFINITION = """
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: {name: widgets.example.com}
            spec:
              group: example.com
              scope: Namespaced
              names: {plural: widgets, kind: Widget}
              versions:
              - name: v1
                served: true
                storage: true
                schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
            """;

    private final Path programs = ProgramInstaller.conda(ControlPlane.CONDA_PACKAGES.toArray(String[]::new))
            .resolve("bin");

    KubernetesTrial() throws IOException, InterruptedException {}

    @Override
    public void run(Steps steps) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(steps);
                ControlPlane plane = ControlPlane.start(
                        programs,
                        steps.file("kubernetes"),
                        cluster.start(7, true),
                        "--etcd-compaction-interval=15s",
                        // Without a cache, every list and watch of ConfigMaps reaches the front end.
                        "--watch-cache-sizes=configmaps#0")) {
            steps.report("kube-apiserver is ready");
            new Scenario(steps, plane).run(cluster);
        }
    }

    private record Scenario(Steps steps, ControlPlane plane) {
        void run(ProcessCluster cluster) throws Exception {
            Subprocess firstManager = plane.startControllerManager(CONTROLLERS_OPTION);
            plane.kubectl("create", "deployment", "web", "--image=web", "--replicas=3");
            create(CUSTOM_RESOURCE_DEFINITION);
            plane.kubectl("wait", "--for=condition=Established", "crd/widgets.example.com");
            create("{apiVersion: example.com/v1, kind: Widget, metadata: {name: gear}, teeth: 12}");
            createConfigMaps(0, 40);
            awaitPods(3);
            String firstLeader = leadingControllerManager();
            plane.startControllerManager(CONTROLLERS_OPTION);
            JsonNode firstPage = get(CONFIG_MAPS_PATH + "?limit=10");

            cluster.killPrimary();
            createConfigMaps(40, 50);
            resumeWatch(firstPage.at("/metadata/resourceVersion").asText());
            steps.check(
                    "the controller manager kept its leadership",
                    leadingControllerManager().equals(firstLeader),
                    leadingControllerManager());
            firstManager.kill();
            steps.report("killed the leading controller manager");

            List<String> listed = plane.kubectl("get", "configmaps", "--chunk-size=7", "-o=name")
                    .lines()
                    .toList();
            steps.check(
                    "a list in pages of 7 is complete and ordered",
                    listed.equals(configMapNames("configmap/", 0, 50)),
                    listed);
            watchCustomResource();
            plane.kubectl("scale", "deployment", "web", "--replicas=5");
            steps.await(
                    "the second controller manager is elected",
                    POLL_MILLIS,
                    () -> !leadingControllerManager().equals(firstLeader));
            awaitPods(5);
            String nextPage = CONFIG_MAPS_PATH + "?limit=10&continue="
                    + firstPage.at("/metadata/continue").asText();
            steps.await(
                    "compaction has expired an old list",
                    POLL_MILLIS,
                    () -> plane.tryKubectl("get", "--raw", nextPage).err().contains("(Expired)"));
            plane.kubectl("delete", "deployment", "web");
            awaitPods(0);
        }

        private void resumeWatch(String version) throws Exception {
            List<String> added = new ArrayList<>();
            String path = CONFIG_MAPS_PATH + "?watch=1&timeoutSeconds=3&resourceVersion=" + version;
            for (String line : plane.kubectl("get", "--raw", path).lines().toList()) {
                JsonNode event = Http.JSON.readTree(line);
                added.add(event.path("type").asText() + " "
                        + event.at("/object/metadata/name").asText());
            }
            steps.check(
                    "a watch resumes from before the failure", added.equals(configMapNames("ADDED ", 40, 50)), added);
        }

        private void watchCustomResource() throws Exception {
            Path output = steps.file("widgets.txt");
            Subprocess watch = Subprocess.startLogged(
                    plane.kubectlCommand("get", "widgets", "-w", "-o=jsonpath={.teeth},"), output);
            try {
                steps.await(
                        "the custom resource is intact",
                        () -> Files.readString(output).equals("12,"));
                plane.kubectl("patch", "widget", "gear", "--type=merge", "-p={\"teeth\": 13}");
                steps.await(
                        "a watch reports its update",
                        () -> Files.readString(output).equals("12,13,"));
            } finally {
                watch.kill();
            }
        }

        private void awaitPods(int count) throws Exception {
            steps.await(
                    "the deployment has " + count + " pods",
                    POLL_MILLIS,
                    () -> get("/api/v1/namespaces/default/pods").path("items").size() == count);
        }

        private String leadingControllerManager() throws IOException, InterruptedException {
            return get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager")
                    .at("/spec/holderIdentity")
                    .asText();
        }

        private void createConfigMaps(int from, int to) throws Exception {
            create(configMapNames("", from, to).stream()
                    .map(name -> "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n")
                    .collect(Collectors.joining("---\n")));
        }

        private static List<String> configMapNames(String prefix, int from, int to) {
            return IntStream.range(from, to)
                    .mapToObj(i -> String.format(Locale.ROOT, "%smap-%02d", prefix, i))
                    .toList();
        }

        private void create(String yaml) throws Exception {
            Path file = Files.writeString(steps.file("objects.yaml"), "---\n" + yaml);
            plane.kubectl("create", "--validate=false", "-f", file.toString());
        }

        private JsonNode get(String path) throws IOException, InterruptedException {
            return Http.JSON.readTree(plane.kubectl("get", "--raw", path));
        }
    }
}

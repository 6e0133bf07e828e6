package io.pbft.cli.container;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;

/**
 * Kubernetes manifests with one StatefulSet and one Secret per replica. A shared pod template would give every pod the
 * keys of all replicas.
 */
record KubernetesDeployment(String image, String namespace) implements Deployment {
    @Override
    public String directoryName() {
        return "kubernetes";
    }

    @Override
    public String host(int replica) {
        return "pbft-" + replica + "-0.pbft." + namespace + ".svc";
    }

    @Override
    public Map<String, String> renderFiles(Content content) {
        Map<String, String> files = new TreeMap<>();
        int replicas = content.packs().size();
        files.put(
                "cluster.yaml",
                Template.fill(
                        "kubernetes-cluster.yaml",
                        Map.of("NAMESPACE", namespace, "MIN_AVAILABLE", replicas - content.faultyMax())));
        for (int id = 0; id < replicas; id++) {
            String pack = base64(content.packs().get(id));
            Map<String, ?> values = Map.of("NAMESPACE", namespace, "IMAGE", image, "ID", id, "PACK", pack);
            files.put("replica-" + id + ".yaml", Template.fill("kubernetes-replica.yaml", values));
            files.put("secrets/replica-" + id + ".yaml", Template.fill("kubernetes-secret.yaml", values));
        }
        String key = base64(content.clientKey());
        String cluster = base64(content.clusterJson());
        Map<String, ?> values = Map.of("NAMESPACE", namespace, "IMAGE", image, "KEY", key, "CLUSTER", cluster);
        files.put("client.yaml", Template.fill("kubernetes-client.yaml", values));
        files.put("secrets/client-0.yaml", Template.fill("kubernetes-client-secret.yaml", values));
        return files;
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public String firstStartCommands(Path directory, int replicas) {
        return "kubectl create --recursive --filename " + directory
                + "\n# When the pods are running:\nfor i in $(seq 0 " + (replicas - 1) + "); do kubectl exec -n "
                + namespace + " pbft-$i-0 -- pbft provision --first-start; done";
    }
}

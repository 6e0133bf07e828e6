package io.pbft.cli.container;

import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;

/** A Compose project with one container, volume and secret per replica. */
record ComposeDeployment(String image) implements Deployment {
    private static final int PROJECT_ID_CHARS = 8;

    @Override
    public String directoryName() {
        return "compose";
    }

    @Override
    public String host(int replica) {
        return "replica-" + replica;
    }

    @Override
    public Map<String, String> renderFiles(Content content) {
        Map<String, String> files = new TreeMap<>();
        StringBuilder services = new StringBuilder();
        StringBuilder volumes = new StringBuilder();
        StringBuilder secrets = new StringBuilder();
        for (int id = 0; id < content.packs().size(); id++) {
            String name = host(id);
            files.put("secrets/" + name + ".pack", content.packs().get(id));
            services.append(Template.fill("compose-replica.yaml", Map.of("ID", id)));
            volumes.append("\n  " + name + ": {}");
            secrets.append("\n  " + name + ": {file: secrets/" + name + ".pack}");
        }
        files.put("secrets/client-0.pem", content.clientKey());
        files.put("secrets/cluster.json", content.clusterJson());
        // The project name includes the cluster ID, so that a new cluster never finds the volumes of an earlier one.
        String project = "pbft-" + content.clusterId().substring(0, PROJECT_ID_CHARS);
        Map<String, ?> values = Map.of(
                "PROJECT", project, "IMAGE", image, "REPLICAS", services, "VOLUMES", volumes, "SECRETS", secrets);
        files.put("compose.yaml", Template.fill("compose.yaml", values));
        return files;
    }

    @Override
    public String firstStartCommands(Path directory, int replicas) {
        return "cd " + directory + "\ndocker compose up --detach\nfor i in $(seq 0 " + (replicas - 1)
                + "); do docker compose exec replica-$i pbft provision --first-start; done";
    }
}

package io.pbft.protocol.codec;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Organization;
import java.util.ArrayList;
import java.util.List;

/**
 * Converts the "charter" section of {@code cluster.json}. Its checksum reveals a manual edit of the file, with which a
 * node would derive different plans from proposals than the replicas did.
 */
final class CharterJson {
    private static final String PATH = "charter";

    private final ClusterConfigJson json;
    private final String file;

    CharterJson(ClusterConfigJson json, String file) {
        this.json = json;
        this.file = file;
    }

    Charter parse(JsonNode node, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        json.checkKnownFields(PATH, node, "id", "threshold", "organizations", "checksum");
        List<Organization> organizations = new ArrayList<>();
        Charter charter;
        try {
            for (JsonNode each : list(PATH, node, "organizations", Administrators.MAX)) {
                organizations.add(parseOrganization(PATH + ".organizations[" + organizations.size() + "]", each));
            }
            charter = new Charter(digest(node, "id"), json.intField(PATH, node, "threshold"), organizations);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(file, PATH, String.valueOf(e.getMessage()));
        }
        if (!digest(node, "checksum").equals(Genesis.fingerprint(charter, replicas, parameters))) {
            throw new ConfigException(
                    file,
                    PATH + ".checksum",
                    "the organizations, replicas or parameters were edited. Restore the original file."
                            + " Only a proposal can change them");
        }
        return charter;
    }

    private Organization parseOrganization(String path, JsonNode node) {
        json.checkKnownFields(path, node, "id", "name", "approvalKey", "operatorKey", "replicas");
        List<Integer> replicas = new ArrayList<>();
        for (JsonNode id : list(path, node, "replicas", Limits.REPLICAS_MAX)) {
            if (!id.isInt()) {
                throw json.mismatchException(path + ".replicas", "replica IDs", id);
            }
            replicas.add(id.intValue());
        }
        return new Organization(
                json.intField(path, node, "id"),
                json.requireText(path + ".name", json.requireField(path, node, "name"), "a name"),
                json.parsePublicKey(path + ".approvalKey", json.requireField(path, node, "approvalKey")),
                json.parsePublicKey(path + ".operatorKey", json.requireField(path, node, "operatorKey")),
                replicas);
    }

    private List<JsonNode> list(String path, JsonNode node, String name, int countMax) {
        return json.requireArray(path + "." + name, json.requireField(path, node, name), countMax);
    }

    private Digest digest(JsonNode node, String name) {
        return json.parseDigest(PATH + "." + name, json.requireField(PATH, node, name));
    }

    static void write(ClusterConfig config, ObjectNode node) {
        Charter charter = config.charter();
        node.put("id", charter.id().toHex()).put("threshold", charter.threshold());
        ArrayNode organizations = node.putArray("organizations");
        for (Organization organization : charter.organizations()) {
            ArrayNode replicas = organizations
                    .addObject()
                    .put("id", organization.id())
                    .put("name", organization.name())
                    .put("approvalKey", organization.approvalKey().encoded().toHex())
                    .put("operatorKey", organization.operatorKey().encoded().toHex())
                    .putArray("replicas");
            organization.replicas().forEach(replicas::add);
        }
        node.put(
                "checksum",
                Genesis.fingerprint(charter, config.replicas(), config.parameters())
                        .toHex());
    }
}

package io.pbft.protocol.codec;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.function.UnaryOperator;

/** Converts the "predecessor" section of a genesis. The cluster ID reveals any edit, except to the approvals. */
final class PredecessorJson {
    private static final String PATH = "predecessor";

    private PredecessorJson() {}

    static Predecessor parse(ClusterConfigJson json, String file, JsonNode node) {
        json.checkKnownFields(
                PATH, node, "clusterId", "checkpoint", "foundedMillis", "initialRoot", "approvals", "recovered");
        UnaryOperator<String> field =
                name -> json.requireField(PATH, node, name).asText();
        try {
            return new Predecessor(
                    Digest.fromHex(field.apply("clusterId")),
                    Codec.decodeCheckpointCertificate(Bytes.fromHex(field.apply("checkpoint"))),
                    Long.parseLong(field.apply("foundedMillis")),
                    Digest.fromHex(field.apply("initialRoot")),
                    node.has("approvals")
                            ? Approvals.read(new WireReader(Bytes.fromHex(field.apply("approvals"))))
                            : List.of(),
                    node.has("recovered")
                            ? RecoveredBatches.read(new WireReader(Bytes.fromHex(field.apply("recovered"))))
                            : RecoveredBatches.NONE);
        } catch (IllegalArgumentException | MalformedMessage e) {
            throw new ConfigException(file, PATH, e.getMessage() + ". Restore the original file");
        }
    }

    static void write(Predecessor old, ObjectNode node) {
        node.put("clusterId", old.clusterId().toHex())
                .put("checkpoint", Bytes.wrap(Codec.encode(old.checkpoint())).toHex())
                .put("foundedMillis", old.foundedMillis())
                .put("initialRoot", old.initialRoot().toHex());
        if (!old.recovered().equals(RecoveredBatches.NONE)) {
            WireWriter recovered = new WireWriter();
            old.recovered().put(recovered);
            node.put("recovered", recovered.toBytes().toHex());
        }
        if (!old.approvals().isEmpty()) {
            WireWriter approvals = new WireWriter();
            Approvals.put(approvals, old.approvals());
            node.put("approvals", approvals.toBytes().toHex());
        }
    }
}

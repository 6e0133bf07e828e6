package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * A {@link ReplicaPack} that names a key from {@code pbft key generate} instead of containing one. Unpacking moves that
 * key out of {@link UnassignedKeyStore}, so the pack can start a new replica only once and does not need to be writable.
 */
public final class PublicPack {
    private PublicPack() {}

    /** Writes the pack of a founding member of {@code cluster}, or of a replica that is to join it. */
    public static void write(Path file, ClusterConfig cluster, ClusterConfig.ReplicaInfo replica) {
        ObjectNode pack = Json.object();
        pack.put("replica", replica.id()).put("publicKey", replica.publicKey().toString());
        pack.put("cluster", cluster.toJson());
        if (!cluster.replicas().contains(replica)) {
            pack.put("joins", replica.address());
        }
        try {
            DurableFiles.createDirectories(file.resolveSibling(""));
            DurableFiles.overwrite(file, pack.toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + Phrases.describeFileError(e), e);
        }
    }

    static boolean isPublicPack(JsonNode pack) {
        return pack.path("publicKey").asText().matches("[0-9a-f]{64}");
    }

    /** Returns whether the pack names a key that was generated in the directory and has not been used. */
    static boolean hasUnusedKey(JsonNode pack, Path directory) {
        return isPublicPack(pack) && new UnassignedKeyStore(directory).contains(key(pack));
    }

    static void requireGeneratedHere(Path file, JsonNode pack, Path directory) {
        if (!hasUnusedKey(pack, directory)) {
            throw CliException.usage("Cannot unpack " + file + ": its key " + key(pack) + " was not generated in "
                    + directory + ", or was already used. Use the machine and --dir where 'pbft key generate'"
                    + " printed that key. After a lost disk, restore the key and run 'pbft provision --rejoin'."
                    + " If the key is lost, replace the replica with 'pbft member replace'.");
        }
        // A missing passphrase must fail before the replica's directory exists, or the next start would skip the pack.
        KeyFiles.passphraseOf(new UnassignedKeyStore(directory).file(key(pack)));
    }

    static void installKey(JsonNode pack, Path directory, Path replicaDirectory) throws IOException {
        new UnassignedKeyStore(directory).install(key(pack), replicaDirectory);
    }

    private static PublicKey key(JsonNode pack) {
        return new PublicKey(Bytes.fromHex(pack.get("publicKey").asText()));
    }
}

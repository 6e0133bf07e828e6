package io.pbft.cli.backup;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.proof.EraKeys;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Stores the newest era that a verifier has proven, in the format of {@code docs/reference/receipts.md}. */
record TrustFile(Path path) {
    private static final int BYTES_MAX = 64 << 10;

    /** Unknown fields are errors too, so that a {@code cluster.json} in this place is never overwritten. */
    private static final ObjectMapper MAPPER = new ObjectMapper()
            .enable(
                    DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                    DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES,
                    DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
            .setDefaultSetterInfo(JsonSetter.Value.forContentNulls(Nulls.FAIL));

    private record Content(String clusterId, Start era, List<Replica> replicas) {}

    private record Start(long number, String id, long base) {}

    private record Replica(int id, String publicKey) {}

    /**
     * Follows the history from the stored or the configured era, whichever is newer, and stores and returns the era that it
     * proves. Concurrent runs take turns, so the file never moves backwards.
     */
    EraKeys advance(Optional<EraKeys> configured, Iterable<ProofResponse> history) {
        if (configured.isEmpty() && Files.notExists(path)) {
            throw CliException.usage("there is no trust file " + path
                    + ". To create it, add --config with your own copy" + " of the cluster.json or genesis");
        }
        try {
            Path file = Files.exists(path) ? path.toRealPath() : path;
            // The file itself cannot hold the lock, because it is replaced.
            try (FileChannel lock =
                    FileChannel.open(Path.of(file + ".lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                lock.lock();
                Optional<EraKeys> stored = Files.notExists(file) ? Optional.empty() : Optional.of(read());
                EraKeys start = stored.or(() -> configured).orElseThrow();
                EraKeys other = configured.orElse(start);
                if (!other.clusterId().equals(start.clusterId())) {
                    throw CliException.usage("the trust file " + path + " belongs to a different cluster than --config."
                            + " Use a new trust file for a restored cluster or a successor");
                }
                EraKeys reached = (other.number() > start.number() ? other : start).follow(history, new Ed25519());
                if (!stored.equals(Optional.of(reached))) {
                    DurableFiles.replace(file, encode(reached));
                }
                return reached;
            }
        } catch (IOException e) {
            throw CliException.usage("cannot use the trust file " + path + ": " + Phrases.describeFileError(e), e);
        }
    }

    private EraKeys read() throws IOException {
        try {
            Content content = MAPPER.readValue(WholeFiles.read(path, BYTES_MAX), Content.class);
            if (content == null
                    || new Members(content.replicas.stream().map(Replica::id).toList())
                                    .ids()
                                    .size()
                            < Limits.REPLICAS_MIN
                    || content.era.number < 0
                    || content.era.number > Era.NUMBER_MAX) {
                throw new IllegalArgumentException("too few replicas, or an invalid era");
            }
            SortedMap<Integer, PublicKey> keys = new TreeMap<>();
            content.replicas.forEach(replica -> keys.put(replica.id, new PublicKey(Bytes.fromHex(replica.publicKey))));
            return new EraKeys(
                    Digest.fromHex(content.clusterId),
                    content.era.number,
                    Digest.fromHex(content.era.id),
                    content.era.base,
                    keys);
        } catch (JsonProcessingException | IllegalArgumentException e) {
            throw CliException.usage(
                    path + " is not a trust file. Pass a cluster.json as --config, and the name of a new file"
                            + " as --trust",
                    e);
        }
    }

    private static byte[] encode(EraKeys era) throws JsonProcessingException {
        List<Replica> replicas = era.keys().entrySet().stream()
                .map(key -> new Replica(key.getKey(), key.getValue().encoded().toHex()))
                .toList();
        Content content = new Content(
                era.clusterId().toHex(), new Start(era.number(), era.id().toHex(), era.base()), replicas);
        return MAPPER.writerWithDefaultPrettyPrinter().writeValueAsBytes(content);
    }
}

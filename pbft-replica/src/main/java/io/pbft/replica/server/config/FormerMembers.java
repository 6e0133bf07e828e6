package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.codec.Codec;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Prepares the era transition proofs for replicas that connect with a key from an earlier era. A replica that was
 * offline during its key rotation or removal can only present its old key, which peers no longer accept. It receives
 * the proofs and nothing else, because they are self-verifying. Stateless.
 */
public final class FormerMembers {
    /** The maximum number of proofs to send, counting back from the last era of the key. */
    private static final int PROOFS_MAX = 32;

    private FormerMembers() {}

    /**
     * Returns the encoded proofs to send for each key that no longer belongs to a member.
     *
     * @param first the keys of the first era, as far as this replica knows them
     * @param proofs the proofs of the most recent eras, in ascending order
     */
    public static Map<PublicKey, List<Bytes>> proofsByRetiredKey(
            ClusterConfig now, List<PublicKey> first, List<Link> proofs) {
        Set<PublicKey> current = new HashSet<>();
        now.replicas().forEach(replica -> current.add(replica.publicKey()));
        // Find the last era of each key. A replica that still uses the key missed the end of that era, and possibly of
        // earlier ones.
        Map<PublicKey, Long> last = new LinkedHashMap<>();
        first.forEach(key -> last.put(key, 0L));
        for (Link proof : proofs) {
            for (ReplicaInfo replica : proof.plan().plan().replicas()) {
                last.put(replica.publicKey(), proof.plan().plan().era());
            }
        }
        // Proactive recovery retires a key in every era, so all keys share one encoding of each proof.
        TreeMap<Long, Bytes> encoded = new TreeMap<>();
        proofs.forEach(proof -> encoded.put(proof.plan().plan().era(), Bytes.wrap(Codec.encode(proof))));
        Map<PublicKey, List<Bytes>> framesByKey = new LinkedHashMap<>();
        last.forEach((key, era) -> {
            List<Bytes> frames = List.copyOf(
                    encoded.subMap(era + 1 - PROOFS_MAX, false, era + 1, true).values());
            if (!current.contains(key) && !frames.isEmpty()) {
                framesByKey.put(key, frames);
            }
        });
        return framesByKey;
    }
}

package io.pbft.replica.server.config;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.codec.Codec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What replicas are told that come with a key of an earlier era: how that one ended. One that was away while its key was
 * replaced, or while it was removed, can only show the old key, with which nobody talks any more. Links prove themselves, so it
 * needs to hear nothing else. Stateless.
 */
public final class FormerMembers {
    /** How many eras before the end of its key one that comes may have missed. */
    private static final int LINKS_MAX = 32;

    private FormerMembers() {}

    /**
     * By the keys of those that are no members now, or have another key.
     *
     * @param first the keys of the first era, as far as this replica knows them
     * @param links in ascending order
     */
    public static Map<PublicKey, List<Bytes>> told(ClusterConfig now, List<PublicKey> first, List<Link> links) {
        Set<PublicKey> current = new HashSet<>();
        now.replicas().forEach(replica -> current.add(replica.publicKey()));
        // The last era of each key: who still comes with it missed how that one ended, and perhaps some before.
        Map<PublicKey, Long> last = new LinkedHashMap<>();
        first.forEach(key -> last.put(key, 0L));
        for (Link link : links) {
            for (ReplicaInfo replica : link.plan().plan().replicas()) {
                last.put(replica.publicKey(), link.plan().plan().era());
            }
        }
        Map<PublicKey, List<Bytes>> told = new LinkedHashMap<>();
        last.forEach((key, era) -> {
            List<Bytes> frames = new ArrayList<>();
            for (Link link : links) {
                long next = link.plan().plan().era();
                if (next <= era + 1 && next > era + 1 - LINKS_MAX) {
                    frames.add(Bytes.wrap(Codec.encode(link)));
                }
            }
            if (!current.contains(key) && !frames.isEmpty()) {
                told.put(key, frames);
            }
        });
        return told;
    }
}

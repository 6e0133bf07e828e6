package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.security.SecureRandom;

/**
 * Creates cluster IDs, which also record the <i>generation</i> of the software that created the cluster. A new cluster
 * has never run older software, so the features of its generation need no activation.
 *
 * <p>The generation is part of the ID because the ID never changes and every signature covers it, so replicas cannot
 * disagree about it. A new field in {@code cluster.json} could differ between machines, and older clients would reject
 * it. An ID consists of 24 random bytes, a seven-byte marker and the generation.
 */
public final class ClusterIds {
    /** The generation of release 0.4.0. Generation 1 is release 0.3.0, which added the etcd and guest services. */
    static final int GENERATION = 2;

    private static final Bytes MARKER = Bytes.utf8("pbftgen");
    private static final int RANDOM_BYTES = Digest.SIZE - MARKER.size() - 1;

    private ClusterIds() {}

    /** Returns the ID for a new cluster. */
    public static Digest create(SecureRandom random) {
        byte[] id = new byte[Digest.SIZE];
        random.nextBytes(id);
        MARKER.copyTo(id, RANDOM_BYTES);
        id[Digest.SIZE - 1] = GENERATION;
        return Digest.copyOf(id, 0, Digest.SIZE);
    }

    /** Returns the generation of a cluster. It is 0 for the entirely random IDs of releases 0.1.0 and 0.2.0. */
    public static int generation(Digest clusterId) {
        Bytes tail = clusterId.toBytes().view(RANDOM_BYTES, Digest.SIZE);
        return tail.startsWith(MARKER) ? tail.get(MARKER.size()) & 0xFF : 0;
    }
}

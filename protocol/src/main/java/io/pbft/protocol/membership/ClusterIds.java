package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import java.security.SecureRandom;
import java.util.Set;

/**
 * Creates cluster IDs, which also record the <i>generation</i> of the software that created the cluster. A new cluster
 * has never run older software, so the features of its generation need no activation.
 *
 * <p>The generation is part of the ID because the ID never changes and every signature covers it, so replicas cannot
 * disagree about it. A new field in {@code cluster.json} could differ between machines, and older clients would reject
 * it. An ID consists of 24 random bytes, a seven-byte marker and the generation.
 *
 * <p>For the same reason, the ID records the built-in services that are disabled at first. If there are any, a second
 * marker and a mask of those services replace the last eight random bytes.
 *
 * <p>The ID of a cluster that was founded with a charter has a different marker, and starts with 24 bytes of the digest
 * of its genesis.
 */
public final class ClusterIds {
    static final int GENERATION = Release.CURRENT.generation();

    private static final Bytes GENERATION_MARKER = Bytes.utf8("pbftgen");
    private static final Bytes GENESIS_MARKER = Bytes.utf8("pbftorg");
    private static final int RANDOM_BYTES = Digest.SIZE - GENERATION_MARKER.size() - 1;

    private static final Bytes DISABLED_MARKER = Bytes.utf8("without");
    private static final int DISABLED_MASK_OFFSET = RANDOM_BYTES - 1;
    private static final int DISABLED_MARKER_OFFSET = DISABLED_MASK_OFFSET - DISABLED_MARKER.size();

    private ClusterIds() {}

    /** Returns the ID for a new cluster. */
    public static Digest create(SecureRandom random) {
        return create(random, Set.of());
    }

    /** Returns the ID for a new cluster in which the given services are disabled at first. */
    public static Digest create(SecureRandom random, Set<BuiltInService> disabled) {
        byte[] id = new byte[Digest.SIZE];
        random.nextBytes(id);
        if (!disabled.isEmpty()) {
            DISABLED_MARKER.copyTo(id, DISABLED_MARKER_OFFSET);
            id[DISABLED_MASK_OFFSET] = (byte) BuiltInService.toMask(disabled);
        }
        return withGeneration(Digest.copyOf(id, 0, Digest.SIZE));
    }

    /** Returns the ID that starts with the given bytes and records this release's generation. */
    public static Digest withGeneration(Digest start) {
        return withGeneration(start, GENERATION);
    }

    public static Digest withGeneration(Digest start, int generation) {
        byte[] id = start.toBytes().toByteArray();
        GENERATION_MARKER.copyTo(id, RANDOM_BYTES);
        id[Digest.SIZE - 1] = (byte) generation;
        return Digest.copyOf(id, 0, Digest.SIZE);
    }

    /** Returns the ID of the cluster whose genesis has this digest. */
    public static Digest ofGenesis(Digest genesis) {
        byte[] id = genesis.toBytes().toByteArray();
        GENESIS_MARKER.copyTo(id, RANDOM_BYTES);
        id[Digest.SIZE - 1] = (byte) GENERATION;
        return Digest.copyOf(id, 0, Digest.SIZE);
    }

    /** Returns whether the cluster was founded with a charter. */
    public static boolean hasGenesis(Digest clusterId) {
        return clusterId.toBytes().view(RANDOM_BYTES, Digest.SIZE).startsWith(GENESIS_MARKER);
    }

    /** Returns whether the cluster was founded with a charter by this release or an earlier one. */
    public static boolean hasKnownGenesis(Digest clusterId) {
        return hasGenesis(clusterId) && Feature.CHARTER.isInitialIn(clusterId) && generation(clusterId) <= GENERATION;
    }

    /** Returns whether the cluster was founded with the genesis that has this digest, by a release of any generation. */
    public static boolean isOfGenesis(Digest clusterId, Digest genesis) {
        return hasGenesis(clusterId)
                && clusterId.toBytes().startsWith(genesis.toBytes().view(0, RANDOM_BYTES));
    }

    /** Returns the services that are disabled until an administrator changes the cluster's settings. */
    public static Set<BuiltInService> disabledServices(Digest clusterId) {
        if (hasGenesis(clusterId)) {
            // Client 0 may manage all guests, and no organization should gain that power by registering the first
            // client.
            return Set.of(BuiltInService.GUEST);
        }
        Bytes id = clusterId.toBytes();
        boolean marked = id.view(DISABLED_MARKER_OFFSET, DISABLED_MASK_OFFSET).equals(DISABLED_MARKER);
        return BuiltInService.fromMask(marked ? id.get(DISABLED_MASK_OFFSET) & 0xFF : 0);
    }

    /** Returns the generation of a cluster. It is 0 for the entirely random IDs of releases 0.1.0 and 0.2.0. */
    public static int generation(Digest clusterId) {
        Bytes tail = clusterId.toBytes().view(RANDOM_BYTES, Digest.SIZE);
        return tail.startsWith(GENERATION_MARKER) || hasGenesis(clusterId)
                ? tail.get(GENERATION_MARKER.size()) & 0xFF
                : 0;
    }
}

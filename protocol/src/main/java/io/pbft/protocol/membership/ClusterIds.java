package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.Set;

/**
 * Creates cluster IDs, which also record the <i>generation</i> of the software that created the cluster. A new cluster
 * has never run older software, so the features of its generation need no activation.
 *
 * <p>The generation is part of the ID because the ID never changes and every signature covers it, so replicas cannot
 * disagree about it. A new field in {@code cluster.json} could differ between machines, and older clients would reject
 * it. An ID consists of 24 random bytes, a seven-byte marker and the generation.
 *
 * <p>For the same reason, the ID records the {@link InitialServices}. Unless their mask is zero, a second marker and that mask
 * replace the last eight random bytes.
 *
 * <p>The ID of a cluster that was founded with a charter has a different marker, and starts with 24 bytes of the digest
 * of its genesis. Unless the genesis has the default services, their mask replaces the marker's last byte. The default keeps the
 * original marker, so that clients of release 0.9.0 accept such a cluster.
 */
public final class ClusterIds {
    static final int GENERATION = Release.CURRENT.generation();

    private static final Bytes GENERATION_MARKER = Bytes.utf8("pbftgen");
    private static final Bytes GENESIS_MARKER = Bytes.utf8("pbftorg");
    private static final int RANDOM_BYTES = Digest.SIZE - GENERATION_MARKER.size() - 1;

    private static final Bytes DISABLED_MARKER = Bytes.utf8("without");
    private static final int DISABLED_MASK_OFFSET = RANDOM_BYTES - 1;
    private static final int DISABLED_MARKER_OFFSET = DISABLED_MASK_OFFSET - DISABLED_MARKER.size();

    private static final int GENESIS_MASK_OFFSET = Digest.SIZE - 2;

    /** Distinguishes a mask from the letter that it replaces. */
    private static final int GENESIS_MASK_FLAG = 0x80;

    private ClusterIds() {}

    /** Returns the ID for a new cluster. */
    public static Digest create(SecureRandom random) {
        return create(random, InitialServices.ALL);
    }

    /** Returns the ID for a new cluster that starts with the given services. */
    public static Digest create(SecureRandom random, InitialServices services) {
        byte[] id = new byte[Digest.SIZE];
        random.nextBytes(id);
        if (services.toMask() != 0) {
            DISABLED_MARKER.copyTo(id, DISABLED_MARKER_OFFSET);
            id[DISABLED_MASK_OFFSET] = (byte) services.toMask();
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
    public static Digest ofGenesis(Digest genesis, InitialServices services) {
        byte[] id = genesis.toBytes().toByteArray();
        GENESIS_MARKER.copyTo(id, RANDOM_BYTES);
        if (!services.equals(InitialServices.KEY_VALUE)) {
            id[GENESIS_MASK_OFFSET] = (byte) (GENESIS_MASK_FLAG | services.toMask());
        }
        id[Digest.SIZE - 1] = (byte) GENERATION;
        return Digest.copyOf(id, 0, Digest.SIZE);
    }

    /** Returns whether the cluster was founded with a charter. */
    public static boolean hasGenesis(Digest clusterId) {
        return clusterId.toBytes().view(RANDOM_BYTES, Digest.SIZE).startsWith(GENESIS_MARKER)
                || hasGenesisMask(clusterId);
    }

    private static boolean hasGenesisMask(Digest clusterId) {
        Bytes id = clusterId.toBytes();
        return GENESIS_MARKER.startsWith(id.view(RANDOM_BYTES, GENESIS_MASK_OFFSET))
                && (id.get(GENESIS_MASK_OFFSET) & GENESIS_MASK_FLAG) != 0;
    }

    /** Returns the services that the founders of a genesis have chosen instead of the default. */
    public static Optional<InitialServices> chosenByGenesis(Digest clusterId) {
        int mask = clusterId.toBytes().get(GENESIS_MASK_OFFSET) & (GENESIS_MASK_FLAG - 1);
        return hasGenesisMask(clusterId) ? Optional.of(InitialServices.fromMask(mask)) : Optional.empty();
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

    /** Returns the services with which a cluster starts. Earlier generations could not exclude embedded ones. */
    public static InitialServices initialServices(Digest clusterId) {
        boolean couldDeclare = Feature.CONFIRMED_SERVICES.isInitialIn(clusterId);
        InitialServices services;
        if (hasGenesis(clusterId)) {
            services = chosenByGenesis(clusterId)
                    .orElse(
                            couldDeclare
                                    ? InitialServices.KEY_VALUE
                                    : new InitialServices(Set.of(BuiltInService.GUEST), true));
        } else {
            Bytes id = clusterId.toBytes();
            boolean marked =
                    id.view(DISABLED_MARKER_OFFSET, DISABLED_MASK_OFFSET).equals(DISABLED_MARKER);
            services = InitialServices.fromMask(marked ? id.get(DISABLED_MASK_OFFSET) & 0xFF : 0);
        }
        return couldDeclare ? services : services.withEmbedded(true);
    }

    /** Returns the generation of a cluster. It is 0 for the entirely random IDs of releases 0.1.0 and 0.2.0. */
    public static int generation(Digest clusterId) {
        Bytes tail = clusterId.toBytes().view(RANDOM_BYTES, Digest.SIZE);
        return tail.startsWith(GENERATION_MARKER) || hasGenesis(clusterId)
                ? tail.get(GENERATION_MARKER.size()) & 0xFF
                : 0;
    }
}

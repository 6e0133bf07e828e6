package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.legacy.LayerChecks;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Describes the activation of every {@link Feature} after release 0.5.0. The replicated state has one number, the
 * <i>feature level</i>, which only increases. A feature is active if the level has reached the generation of its release.
 *
 * <p>The level has the form of a service's version. The existing commands and proposals can therefore raise it, and they
 * first check that the replicas support it.
 */
public final class FeatureLevel {
    /** The name to activate. An application's versioned service of this name takes precedence. */
    public static final String SERVICE = "pbft-features";

    /** The level of a state that records none. Release 0.5.0 can run only this level. */
    public static final int BASE = Release.V0_5.generation();

    public static final int NEWEST = Release.CURRENT.generation();

    /** The levels that this build can run. */
    public static final List<Integer> SUPPORTED =
            IntStream.rangeClosed(BASE, NEWEST).boxed().toList();

    private FeatureLevel() {}

    /**
     * Returns the level of the release that created the cluster. A level without a {@link Feature} still selects the API of
     * pinned jars.
     *
     * @throws ConfigException if a later release created the cluster
     */
    public static int initial(Digest clusterId) {
        int generation = ClusterIds.generation(clusterId);
        requireSupported(generation);
        return Math.max(BASE, generation);
    }

    /** Returns whether this service name stands for an activation of features, and not for code. */
    public static boolean isActivationName(String service) {
        return service.equals(SERVICE)
                || service.equals(LayerChecks.SERVICE)
                || service.equals(OutcomeConfirmation.SERVICE);
    }

    /** @throws ConfigException if this build lacks the level */
    public static void requireSupported(int level) {
        if (level > NEWEST) {
            throw new ConfigException("this build", "", describeUnsupported(level));
        }
    }

    /** Returns the message for a level above {@link #NEWEST}. */
    public static String describeUnsupported(int level) {
        return describe("it uses feature level " + level + ", and this release supports levels up to " + NEWEST);
    }

    /** Returns the error for a state that a later release has written. */
    public static ConfigException newerReleaseNeeded(String reason) {
        return new ConfigException("this build", "", describe(reason));
    }

    private static String describe(String reason) {
        return "this state needs a newer release, because " + reason
                + ". The data is intact. Upgrade pbft on this machine and try again";
    }
}

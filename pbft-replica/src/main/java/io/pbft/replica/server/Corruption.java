package io.pbft.replica.server;

import io.pbft.protocol.Sealer;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Recovered;

/**
 * Makes a replica Byzantine for testing, by intercepting everything that its core receives and sends. A server uses one
 * only if it is set in the {@link ServerOptions}.
 *
 * <p>The intercepted types are internal to the core and may change. {@code io.pbft.testing.Lies} provides ready-made
 * implementations, so that tests need not depend on those types.
 */
@FunctionalInterface
public interface Corruption {
    /**
     * The components that a corruption wraps.
     *
     * @param core called on the core's thread
     * @param outbox called on the core's thread and on the thread that signs replies
     */
    record Parts(Core core, Outbox outbox) {}

    /** Wraps {@code honest}. Called once, before the replica starts. {@code sealer} signs with the replica's key. */
    Parts corrupt(Config config, Sealer sealer, Parts honest);

    /**
     * Wraps {@code honest}, for implementations that need the replica's initial state.
     *
     * @param found the state recovered from disk
     */
    default Parts corrupt(Config config, Sealer sealer, Recovered found, Parts honest) {
        return corrupt(config, sealer, honest);
    }

    /** Returns whether the replica may misbehave. An implementation that only observes returns false. */
    default boolean lies() {
        return true;
    }
}

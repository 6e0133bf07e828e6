/**
 * Loads, activates and runs pinned jars. Not public API.
 *
 * <p>{@link io.pbft.replica.host.PinnedServices} selects the jars that the state names, and each call enters its jar through a
 * {@link io.pbft.replica.host.JarMachine}. The module {@code pbft-service} reaches this package only through {@code JarHost}
 * and {@code CallContext}.
 */
package io.pbft.replica.host;

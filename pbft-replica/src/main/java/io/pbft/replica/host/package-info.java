/**
 * Loads, activates and runs pinned jars. Not public API.
 *
 * <p>{@link io.pbft.replica.host.PinnedServices} selects the jars that the state names, and each call enters its jar through a
 * {@link io.pbft.replica.host.JarMachine}. The module {@code pbft-service} reaches this package only through {@code JarHost}
 * and {@code CallContext}.
 *
 * <p>A pinned jar is a version of a service whose digest is part of the replicated state. An activation replaces that
 * digest:
 *
 * <ol>
 *   <li>Each operator puts the jar into a directory that the replica's {@code JarStore} reads. Holding a jar runs none of
 *       its code.
 *   <li>{@code JarManager} checks that enough replicas report the jar. A proposal or the administrators then submit an
 *       {@code Action.ChangeJar}, which the core passes to the driver in an {@code Effect.Execute}.
 *   <li>{@code ServiceVersions} calls {@code PinnedServices}, which checks that the change replaces the active version, and
 *       loads the jar in its own {@code JarClassLoader}. {@code Instrumenter} adds the counters of the work limits to its
 *       classes, and {@code JarEnvironment} replaces the machine's defaults.
 *   <li>{@code Activation} runs the migration, compares the stored types, and starts the {@code TableChanges} that a timer
 *       continues. If any step fails, the old version stays active.
 *   <li>{@code ActiveSettings} records the digest and the work limits, and the next checkpoint stores them.
 *   <li>Before each later call, {@code ServiceVersions} selects the jars that the state names. Restarts, state transfers and
 *       replays therefore run the same code. A replica that lacks the jar halts.
 * </ol>
 *
 * <p>{@code pbft service try} runs steps 3 to 6 on a copy of the state ({@code ActivationTrial}). A new feature level also
 * passes through {@code ServiceVersions} to {@code ActiveSettings}, but loads no code.
 *
 * <p>To the core, an exceeded limit is an ordinary failed result. {@code ServiceWatchdog} reports a call that still does not
 * return.
 */
package io.pbft.replica.host;

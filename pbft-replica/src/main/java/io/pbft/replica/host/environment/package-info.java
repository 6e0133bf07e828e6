/**
 * Replaces the machine's defaults with constants in the classes of a pinned jar. Not public API.
 *
 * <p>A substitute must not depend on the current call, because a jar may cache its result in a static field, which a restart
 * resets. The JVM's own defaults stay unchanged, because earlier jars and embedding applications depend on them.
 */
@NullMarked
package io.pbft.replica.host.environment;

import org.jspecify.annotations.NullMarked;

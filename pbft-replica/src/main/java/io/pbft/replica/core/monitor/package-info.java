/**
 * Decides when to replace the primary because it is silent, unfair or slow, or because a replica needs a new view to
 * vote again. These decisions affect only liveness, never safety.
 */
@NullMarked
package io.pbft.replica.core.monitor;

import org.jspecify.annotations.NullMarked;

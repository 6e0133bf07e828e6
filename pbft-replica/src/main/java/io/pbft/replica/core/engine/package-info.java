/**
 * The implementations of {@link io.pbft.replica.core.Core}. {@link io.pbft.replica.core.engine.Replica} connects the
 * protocol components of a member, and {@link io.pbft.replica.core.engine.Learner} runs a replica that has yet to join.
 * The package also contains catch-up and the reconstruction of PRE-PREPAREs from outlines.
 */
@NullMarked
package io.pbft.replica.core.engine;

import org.jspecify.annotations.NullMarked;

/**
 * Signs checkpoints, advances the log window, decides when to start a state transfer, and moves the replica across era
 * boundaries.
 */
@NullMarked
package io.pbft.replica.core.checkpoint;

import org.jspecify.annotations.NullMarked;

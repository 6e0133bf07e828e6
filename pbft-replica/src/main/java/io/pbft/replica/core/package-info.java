/**
 * The PBFT protocol of one replica as a deterministic state machine. The core uses no clock, thread, socket, disk,
 * lock, logger or randomness. {@link io.pbft.replica.core.engine.Replica} consumes an {@link
 * io.pbft.replica.core.Input} and emits {@link io.pbft.replica.core.Effect}s, which a driver performs in a server or in
 * a simulation.
 *
 * <p>This package contains the types that the core shares with its driver. The protocol is implemented in the
 * sub-packages. Each depends only on earlier ones in this list: {@code replicated}, {@code state}, {@code admin},
 * {@code execution}, {@code checkpoint}, {@code outcome}, {@code monitor}, {@code ordering}, {@code viewchange},
 * {@code engine}.
 *
 * <p>Comments use the notation of Castro and Liskov's papers (OSDI'99 and TOCS'02): f is the number of tolerated
 * faults, h the last stable checkpoint, K the checkpoint interval and L the window size. A "rule" refers to an entry in
 * {@code spec/rules.md}. O and V are the PRE-PREPAREs and the VIEW-CHANGEs in a NEW-VIEW.
 */
@NullMarked
package io.pbft.replica.core;

import org.jspecify.annotations.NullMarked;

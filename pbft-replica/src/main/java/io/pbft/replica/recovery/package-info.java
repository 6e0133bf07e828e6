/**
 * Internal: decides which batches survive a repair or a restore. The server, the commands and the simulator share this
 * code, so it accesses no files or network, and its callers supply the journals, statuses, states and verifiers.
 */
@NullMarked
package io.pbft.replica.recovery;

import org.jspecify.annotations.NullMarked;

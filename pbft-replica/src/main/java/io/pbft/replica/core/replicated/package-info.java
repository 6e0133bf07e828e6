/**
 * The protocol's share of the replicated state: the client table, the event log, the kinds of system entries and a
 * read-only view of the registry. Only execution changes this data, and checkpoint digests cover it, so its behavior
 * and encoding must be identical on all replicas.
 */
@NullMarked
package io.pbft.replica.core.replicated;

import org.jspecify.annotations.NullMarked;

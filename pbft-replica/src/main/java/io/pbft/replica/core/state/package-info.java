/**
 * The local state that the components of the core share: the log of slots and votes, the request queue, quotas, and the
 * progress and clocks of the peers. Unlike the replicated state, this data differs between replicas.
 */
@NullMarked
package io.pbft.replica.core.state;

import org.jspecify.annotations.NullMarked;

/**
 * Administration and governance: the registry of clients and administrators, the proposals of a charter, the plans of a
 * reconfiguration and the rules of repairs and successors. This data is replicated state, so its behavior and encoding
 * must be identical on all replicas.
 *
 * <p>Within the core, only {@code execution} and {@code Replica} use this package. All other code reads the registry
 * through {@link io.pbft.replica.core.replicated.RegistryView}.
 */
@NullMarked
package io.pbft.replica.core.admin;

import org.jspecify.annotations.NullMarked;

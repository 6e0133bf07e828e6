/**
 * The normal case of PBFT: forwarding requests to the primary, batching them, and agreeing on their order with
 * PRE-PREPARE, PREPARE and COMMIT.
 */
@NullMarked
package io.pbft.replica.core.ordering;

import org.jspecify.annotations.NullMarked;

/**
 * Limits and tracks the calls of services. Not public API.
 *
 * <p>Every cost in this package decides which operations fail. The costs therefore belong to feature level 4, and a change
 * needs a new level.
 */
@NullMarked
package io.pbft.replica.host.limits;

import org.jspecify.annotations.NullMarked;

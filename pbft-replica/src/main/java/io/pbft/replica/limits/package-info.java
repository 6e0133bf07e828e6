/**
 * Limits the work of pinned jars, and hides newer API from jars without limits. Not public API.
 *
 * <p>Every cost in this package decides which operations fail. The costs therefore belong to feature level 4, and a change
 * needs a new level.
 */
@NullMarked
package io.pbft.replica.limits;

import org.jspecify.annotations.NullMarked;

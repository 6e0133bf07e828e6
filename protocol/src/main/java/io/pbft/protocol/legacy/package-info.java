/** Describes an activation that only clusters from before release 0.5.0 need. Not public API. */
@NullMarked
package io.pbft.protocol.legacy;

import org.jspecify.annotations.NullMarked;

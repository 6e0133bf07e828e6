/** The view-change protocol, which replaces the primary and carries every committed batch into the new view. */
@NullMarked
package io.pbft.replica.core.viewchange;

import org.jspecify.annotations.NullMarked;

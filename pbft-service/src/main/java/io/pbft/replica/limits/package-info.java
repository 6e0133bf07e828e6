/** The view that tables, layers and built-in services have of the running call and its limits. Not public API. */
@NullMarked
package io.pbft.replica.limits;

import org.jspecify.annotations.NullMarked;

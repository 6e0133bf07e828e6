/** Hides newer API from jars that were activated at the feature level of an earlier release. Not public API. */
@NullMarked
package io.pbft.replica.host.legacy;

import org.jspecify.annotations.NullMarked;

/** The behavior and prices that depend on the feature level of a pinned jar. Not public API. */
@NullMarked
package io.pbft.protocol.service.rules;

import org.jspecify.annotations.NullMarked;

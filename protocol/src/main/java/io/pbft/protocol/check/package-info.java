/** Checks the ranges of configuration fields, and finds JVM errors among the causes of a failure. Not public API. */
@NullMarked
package io.pbft.protocol.check;

import org.jspecify.annotations.NullMarked;

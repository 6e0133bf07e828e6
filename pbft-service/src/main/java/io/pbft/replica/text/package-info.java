/** Formats values for logs and command output. Not public API. */
@NullMarked
package io.pbft.replica.text;

import org.jspecify.annotations.NullMarked;

/** Reads and writes the small files of a data directory: its markers, eras and era transition proofs. Not public API. */
@NullMarked
package io.pbft.replica.server.files;

import org.jspecify.annotations.NullMarked;

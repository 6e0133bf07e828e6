/** Compresses and caches Merkle paths, and reuses objects within a thread. Not public API. */
@NullMarked
package io.pbft.crypto.internal;

import org.jspecify.annotations.NullMarked;

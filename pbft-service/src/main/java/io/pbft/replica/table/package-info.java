/**
 * Tables of records with sorted keys, indexes and paging. Start with {@link io.pbft.replica.table.Table}.
 *
 * <p>The encoding, the limits and the messages of all exceptions in this package are replicated, so they must not change.
 */
@NullMarked
package io.pbft.replica.table;

import org.jspecify.annotations.NullMarked;

package io.pbft.checkpoint.nodelog;

import io.pbft.crypto.Digest;

/**
 * A reference to a subtree in the {@link NodeLog}.
 *
 * @param address the address of the subtree's root node
 * @param oldestBlock no record of the subtree is in an earlier block
 * @param entryCount the number of entries in the subtree
 */
public record NodeRef(long address, long oldestBlock, long entryCount, Digest digest) {}

package io.pbft.protocol;

import io.pbft.crypto.Digest;

/**
 * The reply to one operation, as a leaf of the Merkle tree whose root a replica signs. All correct replicas produce the
 * same leaf.
 *
 * @param seq the sequence number at which the operation was executed
 * @param timeMillis the agreed time at which the operation was executed
 * @param operation the digest of the operation's bytes
 * @param result the digest of the result's bytes
 */
public record ReplyLeaf(
        int client,
        long epoch,
        long number,
        long seq,
        long timeMillis,
        Digest operation,
        Outcome outcome,
        Digest result) {}

package io.pbft.protocol;

import io.pbft.crypto.Digest;
import org.jetbrains.annotations.ApiStatus;

/**
 * The answer to a certified read, as a leaf of the Merkle tree whose root a replica signs. It has no sequence number, so
 * replicas in different states produce the same leaf if their results are equal.
 *
 * @param nonceHigh the first half of a random nonce, which keeps the holder of a neighbouring leaf from guessing this leaf
 * @param timeMillis the time that the client chose
 * @param operation the digest of the query's bytes
 * @param result the digest of the result's bytes
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record ReadLeaf(
        int client,
        long nonceHigh,
        long nonceLow,
        long era,
        long timeMillis,
        Digest operation,
        Outcome outcome,
        Digest result) {
    /** Interprets a leaf under a READ-ROOT. */
    public static ReadLeaf of(ReplyLeaf leaf) {
        return new ReadLeaf(
                leaf.client(),
                leaf.epoch(),
                leaf.number(),
                leaf.seq(),
                leaf.timeMillis(),
                leaf.operation(),
                leaf.outcome(),
                leaf.result());
    }

    /** Returns the leaf with the same encoding, which lets reads share the trees and messages of replies. */
    public ReplyLeaf asReplyLeaf() {
        return new ReplyLeaf(client, nonceHigh, nonceLow, era, timeMillis, operation, outcome, result);
    }
}

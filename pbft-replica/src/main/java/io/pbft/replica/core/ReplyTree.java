package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import java.util.ArrayList;
import java.util.List;

/** The leaves of a list of replies, in the same order, and the Merkle tree over them. Immutable. */
public record ReplyTree(List<ReplyLeaf> leaves, MerkleTree tree) {
    public ReplyTree {
        leaves = List.copyOf(leaves);
    }

    public static ReplyTree of(List<Effect.UnsignedReply> replies) {
        List<ReplyLeaf> leaves = new ArrayList<>(replies.size());
        List<Digest> hashes = new ArrayList<>(replies.size());
        for (int i = 0; i < replies.size(); i++) {
            Effect.UnsignedReply reply = replies.get(i);
            // Consecutive writes usually have the same result, so reuse its digest.
            boolean repeatsResult =
                    i > 0 && reply.result().equals(replies.get(i - 1).result());
            ReplyLeaf leaf = new ReplyLeaf(
                    reply.client(),
                    reply.epoch(),
                    reply.number(),
                    reply.seq(),
                    reply.timeMillis(),
                    reply.operation(),
                    reply.outcome(),
                    repeatsResult ? leaves.get(i - 1).result() : Digest.of(reply.result()));
            leaves.add(leaf);
            hashes.add(MerkleTree.leafHash(Codec.encodeLeaf(leaf)));
        }
        return new ReplyTree(leaves, MerkleTree.of(hashes));
    }
}

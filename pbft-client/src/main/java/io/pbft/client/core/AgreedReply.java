package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import java.util.List;

/**
 * The outcome of an operation together with its proof.
 *
 * @param result the result bytes, which match the digest in the leaf
 * @param attestations f + 1 attestations of the same leaf, in ascending order of replica ID. Empty if the reply of
 *     a trusted replica completed the operation
 */
public record AgreedReply(ReplyLeaf leaf, Bytes result, List<Attestation> attestations) {
    public AgreedReply {
        attestations = List.copyOf(attestations);
    }

    /**
     * One replica's attestation of a leaf, consisting of its signed root and the path from the leaf to that root.
     *
     * @param leafIndex the position of the leaf in the tree
     * @param merklePath the inclusion path (RFC 9162, section 2.1.3)
     */
    public record Attestation(Signed<ReplyRoot> root, int leafIndex, List<Digest> merklePath) {
        public Attestation {
            merklePath = List.copyOf(merklePath);
        }

        public int replica() {
            return root.statement().replica();
        }
    }
}

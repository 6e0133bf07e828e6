package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.Era;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.ReadLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.simulator.workload.Call;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Checks that a client's receipt can be verified by a third party that has only the cluster configuration. */
final class ReceiptCheck {
    private ReceiptCheck() {}

    /**
     * Returns the reasons why {@code reply} does not prove the result of {@code call}, or an empty list if it does.
     */
    static List<String> problems(Call call, AgreedReply reply, Verifier verifier, Quorum quorum) {
        List<String> faults = new ArrayList<>();
        Digest operation = Digest.of(call.encode());
        if (!reply.leaf().operation().equals(operation)) {
            faults.add("it is for a different operation than `" + call + "`");
        }
        if (!reply.leaf().result().equals(Digest.of(reply.result()))) {
            faults.add("it is for a different result of `" + call + "` than the client received");
        }
        Set<Integer> replicas = new TreeSet<>();
        Digest leaf = MerkleTree.leafHash(Codec.encodeLeaf(reply.leaf()));
        for (AgreedReply.Attestation attestation : reply.attestations()) {
            var root = attestation.root().statement();
            boolean leads = MerkleTree.verify(
                    root.root(), leaf, attestation.leafIndex(), root.leaves(), attestation.merklePath());
            if (!leads || !verifier.isValidlySigned(attestation.root())) {
                faults.add("replica " + attestation.replica() + "'s signature or Merkle path for `" + call
                        + "` is invalid");
            }
            replicas.add(attestation.replica());
        }
        if (replicas.size() < quorum.weak()) {
            faults.add("only replicas " + replicas + " signed the result of `" + call + "`");
        }
        return faults;
    }

    /** Like {@link #problems}, but for a certificate, which a quorum must have signed as a read in the leaf's era. */
    static List<String> certificateProblems(Call call, AgreedReply reply, Verifier verifier, Quorum quorum) {
        List<String> faults = problems(call, reply, verifier, quorum);
        long signers = reply.attestations().stream()
                .map(attestation -> attestation.root().statement())
                .filter(root -> root.ofReads()
                        && Era.of(root.view()) == ReadLeaf.of(reply.leaf()).era())
                .map(ReplyRoot::replica)
                .distinct()
                .count();
        if (signers < quorum.quorum()) {
            faults.add("only " + signers + " replicas certified the result of `" + call + "` in its era");
        }
        return faults;
    }
}

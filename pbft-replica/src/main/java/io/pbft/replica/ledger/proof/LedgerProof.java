package io.pbft.replica.ledger.proof;

import static io.pbft.replica.ledger.proof.ProofException.require;

import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import java.util.List;
import java.util.Optional;

/**
 * A statement about a ledger, with the hashes that connect it to a head. Each constructor checks those hashes and
 * throws {@link ProofException} if they do not match. The statement is proven only once {@link ProofFile#verify} has
 * also checked the signatures of the heads.
 */
public sealed interface LedgerProof {
    CheckpointCertificate head();

    /** An entry with its inclusion path in the ledger's tree. */
    record EntryPath(LedgerEntry entry, long index, List<Digest> hashes) {
        public EntryPath {
            hashes = List.copyOf(hashes);
        }

        private MerklePath requireIn(CheckpointCertificate head) {
            LedgerHead ledger = HeadFrames.tree(head);
            MerklePath path = MerklePath.ofLeaf(index, ledger.size());
            require(path.root(entry.leafHash(), hashes).equals(ledger.root()), "the entry is not in the ledger");
            return path;
        }
    }

    /** Proves that the ledger records this operation with this outcome and result. */
    record Inclusion(
            CheckpointCertificate head,
            ReplyLeaf leaf,
            Bytes operation,
            Bytes result,
            int leafIndex,
            List<Digest> leafPath,
            EntryPath entryPath)
            implements LedgerProof {
        public Inclusion {
            leafPath = List.copyOf(leafPath);
            require(Digest.of(operation).equals(leaf.operation()), "the operation does not match its digest");
            require(Digest.of(result).equals(leaf.result()), "the result does not match its digest");
            LedgerEntry entry = entryPath.entry();
            Digest leafHash = MerkleTree.leafHash(Codec.encodeLeaf(leaf));
            require(
                    MerkleTree.verify(entry.outcomeRoot(), leafHash, leafIndex, entry.outcomeCount(), leafPath),
                    "the outcome is not in the entry");
            entryPath.requireIn(head);
        }
    }

    /**
     * Proves that the history of {@code head} includes {@code older}. This is the opposite of a {@link Fork}, and has the
     * same evidence. A consistency proof of RFC 9162 would accept an older head that omits a batch.
     */
    record Consistency(CheckpointCertificate head, CheckpointCertificate older, Optional<EntryPath> next)
            implements LedgerProof {
        public Consistency {
            require(older.seq() <= head.seq(), "the heads are in the wrong order");
            require(
                    !Fork.contradict(head, older)
                            && next.isPresent() != head.ledger().equals(older.ledger())
                            && !Fork.isFork(head, older, next),
                    "the newer head does not extend the older head");
        }
    }

    /**
     * Proves the value or the absence of a key in the state at {@code head}.
     *
     * @param related the other entries that are needed to interpret the key, if its service encodes its data
     */
    record Key(CheckpointCertificate head, KeyPath path, List<KeyPath> related) implements LedgerProof {
        public Key {
            related = List.copyOf(related);
            require(
                    path.root().equals(head.state())
                            && related.stream().allMatch(other -> other.root().equals(head.state())),
                    "the path of the key does not lead to the certified state");
        }

        public Key(CheckpointCertificate head, KeyPath path) {
            this(head, path, List.of());
        }
    }

    /**
     * Proves that no single history has both heads.
     *
     * @param next the entry of {@code head} that follows the last entry of {@code shorter}. Its path yields the root
     *     that {@code shorter} should have. If the roots are equal, its sequence number shows that {@code shorter}
     *     omits it. It is empty if the heads contradict each other directly
     */
    record Fork(CheckpointCertificate head, CheckpointCertificate shorter, Optional<EntryPath> next)
            implements LedgerProof {
        public Fork {
            require(isFork(head, shorter, next), "the heads are consistent");
        }

        /** Returns whether the fields of two heads alone show that they belong to different histories. */
        static boolean contradict(CheckpointCertificate a, CheckpointCertificate b) {
            if (a.seq() == b.seq()) {
                return !a.proof().get(0).statement().matches(b.proof().get(0).statement());
            }
            int bySize =
                    Long.compare(HeadFrames.tree(a).size(), HeadFrames.tree(b).size());
            return bySize == 0 ? !a.ledger().equals(b.ledger()) : (bySize < 0) != (a.seq() < b.seq());
        }

        static boolean isFork(CheckpointCertificate head, CheckpointCertificate shorter, Optional<EntryPath> next) {
            if (next.isEmpty()) {
                return contradict(head, shorter);
            }
            LedgerHead prefix = HeadFrames.tree(shorter);
            require(next.get().index() == prefix.size(), "the entry does not follow the shorter ledger");
            Digest expected = next.get().requireIn(head).prefixRoot(next.get().hashes());
            return !expected.equals(prefix.root()) || next.get().entry().seq() <= shorter.seq();
        }
    }
}

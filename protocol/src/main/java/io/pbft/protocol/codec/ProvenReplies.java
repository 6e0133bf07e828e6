package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.client.Reply;
import java.util.ArrayDeque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The items of one client's recent compact replies whose paths and results are known to match their tree. Decoding
 * computes that tree anyway, and correct replicas send equal items, so each hash is computed once. An entry is a fact
 * about hashes alone, so the verifier still checks the sender and the signature of every reply. Not thread-safe.
 */
public final class ProvenReplies {
    static final int ENTRIES_MAX = 8;
    static final int ENCODING_BYTES_MAX = 256 << 10;

    /** @param encoding the part of the frame that follows the signed root */
    private record Entry(ReplyRoot tree, Bytes encoding, List<Reply.Item> items) {
        boolean isFor(ReplyRoot other) {
            return tree.root().equals(other.root()) && tree.leaves() == other.leaves();
        }
    }

    private final ArrayDeque<Entry> entries = new ArrayDeque<>();

    /** Creates an instance without entries. */
    public ProvenReplies() {}

    /** Returns whether each item of this very reply has a path to its root, and a result that matches its leaf. */
    @SuppressWarnings("ReferenceEquality") // Comparing the paths would cost as much as hashing them.
    public boolean contains(Reply reply) {
        return entries.stream()
                .anyMatch(entry -> entry.items() == reply.items()
                        && entry.isFor(reply.root().statement()));
    }

    @Nullable
    List<Reply.Item> find(ReplyRoot tree, Bytes encoding) {
        for (Entry entry : entries) {
            if (entry.isFor(tree) && entry.encoding().equals(encoding)) {
                return entry.items();
            }
        }
        return null;
    }

    /** Adds a reply if it is valid. All its paths must come from one proof, so that they lead to the same root. */
    void addIfValid(Reply reply, Bytes encoding, Digest firstLeafHash) {
        ReplyRoot tree = reply.root().statement();
        Reply.Item first = reply.items().get(0);
        if (encoding.size() <= ENCODING_BYTES_MAX
                && MerkleTree.verify(tree.root(), firstLeafHash, first.index(), tree.leaves(), first.path())
                && resultsMatch(reply.items())) {
            if (entries.size() == ENTRIES_MAX) {
                entries.removeFirst();
            }
            entries.add(new Entry(tree, encoding, reply.items()));
        }
    }

    private static boolean resultsMatch(List<Reply.Item> items) {
        Reply.Item checked = null;
        for (Reply.Item item : items) {
            Digest expected = item.leaf().result();
            boolean repeats = checked != null
                    && checked.leaf().result().equals(expected)
                    && checked.result().equals(item.result());
            if (!repeats && !item.result().map(Digest::of).orElse(expected).equals(expected)) {
                return false;
            }
            checked = item;
        }
        return true;
    }

    /** Releases the entries of a tree, so that an idle client does not retain its results. */
    void remove(ReplyRoot tree) {
        entries.removeIf(entry -> entry.isFor(tree));
    }
}

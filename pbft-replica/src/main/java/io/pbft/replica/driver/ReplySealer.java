package io.pbft.replica.driver;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.MerkleTree;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ReplyTree;
import io.pbft.replica.core.execution.Replies;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * Creates the replies to a batch. It builds one Merkle tree over all results and signs only the root. Each client
 * receives its own leaves with their Merkle paths. Stateless and thread-safe.
 */
public final class ReplySealer {
    /** The limit on result bytes per message. Larger replies are split into messages that share one signature. */
    static final int REPLY_BYTES_MAX = 1 << 20;

    static final int REPLY_ITEMS_MAX = 1_024;

    /**
     * The limit on the large results that a client receives under one signature (rule: resends make progress). It leaves
     * room for the leaves of a whole request in the client's send queue of 4 MiB, which would otherwise drop the same
     * replies after every retransmission. The client receives only the digests of further results, and fetches them.
     */
    static final int FULL_RESULT_BYTES_MAX = 3 << 20;

    private final int self;
    private final Sealer sealer;

    public ReplySealer(int self, Sealer sealer) {
        this.self = self;
        this.sealer = sealer;
    }

    /** Signs the replies and passes them to {@code out}, in ascending order of client ID. */
    public void seal(Effect.SendReplies replies, BiConsumer<NodeId, Reply> out) {
        seal(replies, false, out);
    }

    /** @param ofReads whether the replies answer certified reads */
    void seal(Effect.SendReplies replies, boolean ofReads, BiConsumer<NodeId, Reply> out) {
        List<Effect.UnsignedReply> unsignedReplies = replies.replies();
        if (unsignedReplies.isEmpty()) {
            return;
        }
        ReplyTree hashed = replies.tree().orElseGet(() -> ReplyTree.of(unsignedReplies));
        List<ReplyLeaf> leaves = hashed.leaves();
        MerkleTree tree = hashed.tree();
        Signed<ReplyRoot> root = sealer.seal(new ReplyRoot(replies.view(), tree.root(), tree.size(), self, ofReads))
                .message();
        Map<Integer, List<Integer>> indexesByClient = new TreeMap<>();
        for (int i = 0; i < unsignedReplies.size(); i++) {
            indexesByClient
                    .computeIfAbsent(unsignedReplies.get(i).client(), client -> new ArrayList<>())
                    .add(i);
        }
        indexesByClient.forEach((client, clientIndexes) -> {
            ReplySplitter parts = new ReplySplitter(root, NodeId.client(client), out);
            long fullBytes = 0;
            for (int index : clientIndexes) {
                Effect.UnsignedReply reply = unsignedReplies.get(index);
                int size = reply.result().size();
                boolean fits = fullBytes + size <= FULL_RESULT_BYTES_MAX || size <= Replies.SMALL_RESULT_BYTES;
                Optional<Bytes> result = reply.fullResult() && fits ? Optional.of(reply.result()) : Optional.empty();
                fullBytes += result.isPresent() ? size : 0;
                parts.add(new Reply.Item(leaves.get(index), result, index, tree.path(index)));
            }
            parts.flush();
        });
    }

    /** Splits one client's replies into messages of bounded size. */
    private static final class ReplySplitter {
        private final Signed<ReplyRoot> root;
        private final NodeId client;
        private final BiConsumer<NodeId, Reply> out;
        private final List<Reply.Item> items = new ArrayList<>();
        private int resultBytes;

        ReplySplitter(Signed<ReplyRoot> root, NodeId client, BiConsumer<NodeId, Reply> out) {
            this.root = root;
            this.client = client;
            this.out = out;
        }

        void add(Reply.Item item) {
            int size = item.result().map(Bytes::size).orElse(0);
            if (!items.isEmpty() && (items.size() == REPLY_ITEMS_MAX || resultBytes + size > REPLY_BYTES_MAX)) {
                flush();
            }
            items.add(item);
            resultBytes += size;
        }

        void flush() {
            out.accept(client, new Reply(root, items));
            items.clear();
            resultBytes = 0;
        }
    }
}

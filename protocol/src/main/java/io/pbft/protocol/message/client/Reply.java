package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import java.util.List;
import java.util.Optional;

/**
 * The results of one client's operations from one signed reply tree (TOCS'02, section 4.2, REPLY). If the root is a
 * READ-ROOT, the items answer certified reads instead.
 *
 * @param items the client's leaves, in ascending order of {@code index}
 */
public record Reply(Signed<ReplyRoot> root, List<Item> items) implements Message {
    /**
     * One leaf with its inclusion proof.
     *
     * @param result the full result, or empty if only the digest in the leaf is sent
     * @param path the inclusion path of leaf {@code index} (RFC 9162, section 2.1.3)
     */
    public record Item(ReplyLeaf leaf, Optional<Bytes> result, int index, List<Digest> path) {
        public Item {
            path = List.copyOf(path);
        }
    }

    public Reply {
        items = List.copyOf(items);
    }

    @Override
    public MessageType type() {
        return root.statement().ofReads() ? MessageType.CERTIFIED_REPLY : MessageType.REPLY;
    }
}

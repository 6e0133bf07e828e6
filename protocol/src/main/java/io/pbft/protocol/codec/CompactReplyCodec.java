package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.internal.MerkleMultiProof;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A shorter encoding of a {@link Reply}, in which one proof covers all items and an item omits the fields that follow
 * from its predecessor. Decoding restores every leaf and path, so verification and receipts do not depend on the
 * encoding. It is used only on connections, and never signed or stored. Thread-safe.
 *
 * <p>The frame has the code 96, the signed REPLY-ROOT, a list of 1 to 1,024 items in ascending order of their index,
 * and the proof. It need not be canonical. Each item starts with its kind as a u8:
 *
 * <ul>
 *   <li>0: index u32, leaf, result as optional bytes.
 *   <li>1: operation digest, result digest, result as optional bytes. The index and number follow those of the
 *       preceding item, and the other fields equal that item's.
 *   <li>2: operation digest. The result is also that of the preceding item, and must be absent or have at most 64
 *       bytes.
 * </ul>
 *
 * <p>The proof has no count. It consists of the digests on the items' paths that cannot be computed from their leaves,
 * level by level from the leaves upward, and from left to right within a level.
 */
public final class CompactReplyCodec {
    private static final byte CODE = 96;

    /** Bounds the number of paths that a client computes per frame. */
    static final int ITEMS_MAX = 1_024;

    /** Only small results may repeat, because the client hashes the result of every item. */
    static final int REPEATED_RESULT_BYTES_MAX = 64;

    /** The item kinds. The last two have the next index and operation number after their predecessor. */
    private static final int FULL = 0;

    private static final int NEXT = 1;
    private static final int NEXT_WITH_SAME_RESULT = 2;

    private CompactReplyCodec() {}

    /** Encodes a reply, in the form of {@link Codec} if it has only one item or does not fit the compact form. */
    public static Bytes encode(Reply reply) {
        List<Reply.Item> items = reply.items();
        Optional<List<Digest>> proof = items.size() < 2
                        || items.size() > ITEMS_MAX
                        || reply.root().statement().ofReads()
                ? Optional.empty()
                : MerkleMultiProof.of(
                        reply.root().statement().leaves(),
                        indexes(items),
                        items.stream().map(Reply.Item::path).toList());
        if (proof.isEmpty()) {
            return Codec.encodeShared(reply);
        }
        WireWriter out = WireWriter.scratch();
        out.raw(CODE);
        StatementCodec.putSigned(out, reply.root());
        out.u32(items.size());
        for (int i = 0; i < items.size(); i++) {
            putItem(out, items.get(i), i == 0 ? FULL : kind(items.get(i - 1), items.get(i)));
        }
        proof.get().forEach(out::digest);
        return out.toBytes();
    }

    private static int kind(Reply.Item previous, Reply.Item item) {
        ReplyLeaf before = previous.leaf();
        ReplyLeaf leaf = item.leaf();
        if (item.index() != previous.index() + 1 || !leaf.equals(nextLeaf(before, leaf.operation(), leaf.result()))) {
            return FULL;
        }
        return mayRepeatResult(previous)
                        && leaf.result().equals(before.result())
                        && item.result().equals(previous.result())
                ? NEXT_WITH_SAME_RESULT
                : NEXT;
    }

    private static void putItem(WireWriter out, Reply.Item item, int kind) {
        out.u8(kind);
        if (kind == FULL) {
            out.u32(item.index());
            Codec.putLeaf(out, item.leaf());
            Codec.putResult(out, item.result());
            return;
        }
        out.digest(item.leaf().operation());
        if (kind == NEXT) {
            out.digest(item.leaf().result());
            Codec.putResult(out, item.result());
        }
    }

    /**
     * Decodes a compact reply or any frame of {@link Codec}.
     *
     * @throws MalformedMessage if {@code frame} is neither
     */
    public static Message decode(Bytes frame) {
        return decode(frame, reply -> true, new ProvenReplies());
    }

    /**
     * Works like {@link #decode(Bytes)}, but neither reads nor hashes the proof of a compact reply that the caller will discard.
     * {@code isNeeded} receives a reply whose paths may be empty, which is also the result if it returns false.
     *
     * @param proven supplies the items if a different replica has sent the same ones, and records new items
     */
    public static Message decode(Bytes frame, Predicate<Reply> isNeeded, ProvenReplies proven) {
        if (frame.isEmpty() || frame.get(0) != CODE) {
            return Codec.decode(frame);
        }
        WireReader in = new WireReader(frame);
        in.rawByte("type");
        Signed<ReplyRoot> root = StatementCodec.readSignedReplyRoot(in, false);
        Bytes encoding = frame.view(frame.size() - in.remaining(), frame.size());
        List<Reply.Item> known = proven.find(root.statement(), encoding);
        if (known != null) {
            Reply reply = new Reply(root, known);
            if (!isNeeded.test(reply)) {
                proven.remove(root.statement());
            }
            return reply;
        }
        int size = root.statement().leaves();
        int count = in.elementCount("items", ITEMS_MAX, 1 + Digest.SIZE);
        List<Reply.Item> items = new ArrayList<>(count);
        if (count == 0) {
            throw in.malformed(Reason.OUT_OF_RANGE, "items", "at least 1", count);
        }
        int previous = -1;
        while (items.size() < count) {
            Reply.Item item = readItem(in, items, size);
            if (item.index() <= previous || item.index() >= size) {
                throw in.malformed(Reason.OUT_OF_ORDER, "items", "ascending indexes below " + size, item.index());
            }
            previous = item.index();
            items.add(item);
        }
        Reply withoutPaths = new Reply(root, items);
        if (!isNeeded.test(withoutPaths)) {
            proven.remove(root.statement());
            return withoutPaths;
        }
        List<Digest> leafHashes = new ArrayList<>(count);
        for (Reply.Item item : items) {
            leafHashes.add(MerkleTree.leafHash(Codec.encodeLeaf(item.leaf())));
        }
        List<List<Digest>> paths = MerkleMultiProof.paths(size, indexes(items), leafHashes, () -> in.digest("proof"));
        in.requireEnd();
        for (int i = 0; i < count; i++) {
            Reply.Item item = items.get(i);
            items.set(i, new Reply.Item(item.leaf(), item.result(), item.index(), paths.get(i)));
        }
        Reply reply = new Reply(root, items);
        proven.addIfValid(reply, encoding, leafHashes.get(0));
        return reply;
    }

    /** Reads the item that follows {@code earlier}. Its path is still empty. */
    private static Reply.Item readItem(WireReader in, List<Reply.Item> earlier, int size) {
        int kind = in.u8("kind", earlier.isEmpty() ? FULL : NEXT_WITH_SAME_RESULT);
        if (kind == FULL) {
            int index = in.u32("index", size);
            return new Reply.Item(Codec.readLeaf(in), Codec.readResult(in), index, List.of());
        }
        Reply.Item previous = earlier.get(earlier.size() - 1);
        if (previous.leaf().number() == Long.MAX_VALUE || (kind != NEXT && !mayRepeatResult(previous))) {
            throw in.malformed(Reason.OUT_OF_RANGE, "kind", "a kind that the preceding item allows", kind);
        }
        Digest operation = in.digest("operation");
        Digest result = kind == NEXT ? in.digest("result") : previous.leaf().result();
        return new Reply.Item(
                nextLeaf(previous.leaf(), operation, result),
                kind == NEXT ? Codec.readResult(in) : previous.result(),
                previous.index() + 1,
                List.of());
    }

    private static ReplyLeaf nextLeaf(ReplyLeaf before, Digest operation, Digest result) {
        return new ReplyLeaf(
                before.client(),
                before.epoch(),
                before.number() + 1,
                before.seq(),
                before.timeMillis(),
                operation,
                before.outcome(),
                result);
    }

    private static boolean mayRepeatResult(Reply.Item item) {
        return item.result().isEmpty() || item.result().get().size() <= REPEATED_RESULT_BYTES_MAX;
    }

    private static int[] indexes(List<Reply.Item> items) {
        return items.stream().mapToInt(Reply.Item::index).toArray();
    }
}

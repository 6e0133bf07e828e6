package io.pbft.protocol.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.Signature;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CompactReplyCodecTest {
    private static final Bytes OK = Bytes.utf8("ok");

    /** Returns the reply with the selected leaves of a tree. With {@code someDigests}, some items lack their result. */
    private static Reply reply(int size, IntPredicate selected, IntFunction<Bytes> results, boolean someDigests) {
        List<ReplyLeaf> leaves = IntStream.range(0, size)
                .mapToObj(i -> new ReplyLeaf(
                        7,
                        8,
                        100 + i,
                        9,
                        10,
                        Digest.of(Bytes.utf8("op" + i)),
                        Outcome.EXECUTED,
                        Digest.of(results.apply(i))))
                .toList();
        MerkleTree tree = MerkleTree.of(leaves.stream()
                .map(leaf -> MerkleTree.leafHash(Codec.encodeLeaf(leaf)))
                .toList());
        return new Reply(
                new Signed<>(
                        new ReplyRoot(1, tree.root(), size, 2),
                        Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE)),
                IntStream.range(0, size)
                        .filter(selected)
                        .mapToObj(i -> new Reply.Item(
                                leaves.get(i),
                                someDigests && i % 5 > 2 ? Optional.empty() : Optional.of(results.apply(i)),
                                i,
                                tree.path(i)))
                        .toList());
    }

    @Test
    void everySubsetOfSmallTreesDecodesToTheSameLeavesAndPaths() {
        for (int size = 1; size <= 9; size++) {
            for (int subset = 0; subset < 1 << size; subset++) {
                int bits = subset;
                Reply reply = reply(size, i -> (bits >> i & 1) == 1, i -> Bytes.utf8("r" + i / 2), true);
                assertThat(CompactReplyCodec.decode(CompactReplyCodec.encode(reply)))
                        .isEqualTo(reply);
            }
        }
    }

    @Test
    void consecutiveOperationsCostLittleMoreThanTheirDigests() {
        Reply reply = reply(1_000, i -> i >= 333 && i < 583, i -> OK, false);
        Bytes compact = CompactReplyCodec.encode(reply);
        assertThat(Codec.encode(reply).length / 250).isGreaterThan(430);
        assertThat(compact.size() / 250).isLessThan(36);
        assertThat(CompactReplyCodec.decode(compact)).isEqualTo(reply);
    }

    @Test
    void unneededReplyGetsNoPaths() {
        Reply reply = reply(100, i -> i < 50, i -> OK, false);
        Reply decoded =
                (Reply) CompactReplyCodec.decode(CompactReplyCodec.encode(reply), unused -> false, new ProvenReplies());
        assertThat(decoded.root()).isEqualTo(reply.root());
        assertThat(decoded.items()).hasSize(50).allMatch(item -> item.path().isEmpty());
    }

    private static Reply receive(Reply reply, boolean needed, ProvenReplies proven) {
        return (Reply) CompactReplyCodec.decode(CompactReplyCodec.encode(reply), unused -> needed, proven);
    }

    @Test
    void equalReplyOfASecondReplicaReusesTheProvenItems() {
        ProvenReplies proven = new ProvenReplies();
        Reply sent = reply(100, i -> i < 50, i -> Bytes.utf8("r" + i / 2), true);
        ReplyRoot tree = sent.root().statement();
        Reply other = new Reply(
                new Signed<>(
                        new ReplyRoot(1, tree.root(), tree.leaves(), 3),
                        sent.root().signature()),
                sent.items());
        Reply first = receive(sent, true, proven);
        Reply second = receive(other, true, proven);
        assertThat(second).isEqualTo(other);
        assertThat(second.items()).isSameAs(first.items());
        assertThat(proven.contains(second)).isTrue();
        assertThat(proven.contains(sent)).as("paths that it did not compute").isFalse();
        receive(other, false, proven);
        assertThat(proven.contains(second)).as("after the operations completed").isFalse();
    }

    @Test
    void unneededReplyWithDifferentItemsAlsoReleasesItsTree() {
        ProvenReplies proven = new ProvenReplies();
        Reply first = receive(reply(4, i -> true, i -> OK, false), true, proven);
        assertThat(proven.contains(first)).isTrue();
        receive(new Reply(first.root(), first.items().subList(0, 2)), false, proven);
        assertThat(proven.contains(first)).isFalse();
    }

    @Test
    void provenRepliesAreBoundedInNumberAndSize() {
        ProvenReplies proven = new ProvenReplies();
        List<Reply> received = IntStream.range(2, 30)
                .mapToObj(size -> receive(reply(size, i -> true, i -> OK, false), true, proven))
                .toList();
        assertThat(received).filteredOn(proven::contains).hasSize(ProvenReplies.ENTRIES_MAX);
        Bytes large = Bytes.wrap(new byte[ProvenReplies.ENCODING_BYTES_MAX / 2]);
        assertThat(proven.contains(receive(reply(2, i -> true, i -> large, false), true, proven)))
                .isFalse();
    }

    @Test
    void encodingIsStable() {
        assertThat(Digest.of(CompactReplyCodec.encode(reply(11, i -> i != 0 && i != 6, i -> OK, true)))
                        .toBytes()
                        .toHex())
                .isEqualTo("9ed62c772f82df92d4f9ce690b69effbe090794311ab4b69a08164040c1f5ad9");
    }

    @Test
    void replyWithAnImpossiblePathKeepsTheOriginalEncoding() {
        Reply valid = reply(4, i -> i < 2, i -> OK, false);
        for (int kept = 0; kept < 2; kept++) {
            Reply.Item item = valid.items().get(1 - kept);
            Reply.Item broken = new Reply.Item(item.leaf(), item.result(), item.index(), List.of());
            Reply.Item other = valid.items().get(kept);
            Reply reply = new Reply(valid.root(), kept == 0 ? List.of(other, broken) : List.of(broken, other));
            assertThat(CompactReplyCodec.encode(reply).toByteArray()).isEqualTo(Codec.encode(reply));
        }
    }

    @Test
    void largeResultCannotBeRepeated() {
        Bytes large = Bytes.wrap(new byte[CompactReplyCodec.REPEATED_RESULT_BYTES_MAX + 1]);
        byte[] frame =
                CompactReplyCodec.encode(reply(2, i -> true, i -> large, false)).toByteArray();
        int kind = frame.length - (1 + 2 * Digest.SIZE + 1 + Integer.BYTES + large.size());
        assertThat(frame[kind]).isEqualTo((byte) 1);
        frame[kind] = 2;
        Bytes repeated = Bytes.copyOf(frame, 0, kind + 1 + Digest.SIZE);
        assertThatThrownBy(() -> CompactReplyCodec.decode(repeated)).isInstanceOf(MalformedMessage.class);
    }

    @Test
    void damagedFrameIsMalformedOrDecodesToADifferentReply() {
        Reply reply = reply(7, i -> i != 0 && i != 4, i -> Bytes.utf8("r" + i / 3), false);
        byte[] frame = CompactReplyCodec.encode(reply).toByteArray();
        for (int at = 0; at < frame.length; at++) {
            for (int flip : new int[] {1, 2, 4, 0x80}) {
                byte[] damaged = frame.clone();
                damaged[at] ^= (byte) flip;
                try {
                    assertThat(CompactReplyCodec.decode(Bytes.wrap(damaged))).isNotEqualTo(reply);
                } catch (MalformedMessage expected) {
                    // Any other exception would stop the client.
                }
            }
            Bytes resized = Bytes.wrap(Arrays.copyOf(frame, at == 0 ? frame.length + 1 : at));
            assertThatThrownBy(() -> CompactReplyCodec.decode(resized)).isInstanceOf(MalformedMessage.class);
        }
    }
}

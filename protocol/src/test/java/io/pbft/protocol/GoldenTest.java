package io.pbft.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.StateNodes.Node;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Reply.Item;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Pins the wire encoding of each message type. A failure means that replicas of different versions cannot communicate
 * and that existing journals are unreadable. Such a change needs a new domain string, not an updated golden file.
 */
class GoldenTest {
    @ParameterizedTest
    @EnumSource(MessageType.class)
    void encodingMatchesGoldenBytes(MessageType type) throws IOException {
        byte[] golden = golden(type);
        Message message = message(type);
        assertThat(Bytes.wrap(Codec.encode(message)).toHex())
                .isEqualTo(Bytes.wrap(golden).toHex());
        assertThat(Codec.decode(golden)).isEqualTo(message);
    }

    private static byte[] golden(MessageType type) throws IOException {
        try (InputStream in = GoldenTest.class.getResourceAsStream("golden/" + type + ".hex")) {
            assertThat(in).as("golden bytes of %s", type).isNotNull();
            String hex = new String(in.readAllBytes(), StandardCharsets.US_ASCII);
            return Bytes.fromHex(hex.replaceAll("\\s", "")).toByteArray();
        }
    }

    /** The example in docs/reference/wire-format.md. */
    @Test
    void prepareMatchesDocumentedExample() {
        String expected = "03" // PREPARE
                + "0000000000000005" // view
                + "0000000000000102" // seq
                + "aa".repeat(32) // digest
                + "03" // replica
                + "03".repeat(64); // signature
        assertThat(Bytes.wrap(Codec.encode(message(MessageType.PREPARE))).toHex())
                .isEqualTo(expected);
    }

    @Test
    void certifiedReadHasFixedEncoding() {
        Message read = ReadRequest.certified(1, new ReadRequest.Certification(2, 3, 16), Bytes.utf8("q"));
        Bytes golden = Bytes.fromHex(
                "18" + "0000000000000001" + "04" + "0000000000000002" + "0000000000000003" + "10" + "0000000171");
        assertThat(Bytes.wrap(Codec.encode(read))).isEqualTo(golden);
        assertThat(Codec.decode(golden)).isEqualTo(read);
    }

    @Test
    void nullBatchHasFixedDigest() {
        assertThat(Batch.NULL.digest().toHex())
                .as("SHA-256 of twelve zero bytes")
                .isEqualTo("15ec7bf0b50732b49f8228e07d24365338f9e3ab994b00af08e5a3bffe55fd8b");
        assertThat(Codec.encode(Batch.NULL)).isEqualTo(new byte[12]);
    }

    private static Reply certified(Reply reply) {
        ReplyRoot root = reply.root().statement();
        ReplyRoot ofReads = new ReplyRoot(root.view(), root.root(), root.leaves(), root.replica(), true);
        return new Reply(new Signed<>(ofReads, reply.root().signature()), reply.items());
    }

    static Message message(MessageType type) {
        return switch (type) {
            case REQUEST -> request();
            case PRE_PREPARE -> signed(new PrePrepare(5, 0x102, digest(0xaa), 1), 1);
            case PREPARE -> signed(new Prepare(5, 0x102, digest(0xaa), 3), 3);
            case COMMIT -> signed(new Commit(5, 0x102, digest(0xaa), 2), 2);
            case OUTCOME -> signed(new OutcomeVote(1, 256, digest(0xbb), 2), 4);
            case CHECKPOINT -> signed(new Checkpoint(256, digest(0xbb), 0), 4);
            case VIEW_CHANGE -> viewChange();
            case NEW_VIEW ->
                signed(
                        new NewView(
                                6, List.of(viewChange()), List.of(signed(new PrePrepare(6, 257, digest(0), 2), 9)), 2),
                        10);
            case REPLY_ROOT -> signed(new ReplyRoot(5, digest(0xcc), 100, 2), 11);
            case PROPOSAL -> new ProposedBatch(signed(new PrePrepare(5, 0x102, digest(0xaa), 1), 1), batch());
            case REPLY -> reply();
            case READ_ROOT -> signed(new ReplyRoot(5, digest(0xcc), 100, 2, true), 11);
            case CERTIFIED_REPLY -> certified(reply());
            case REPLY_FETCH -> new ReplyFetch(0x0123456789abcdefL, 7);
            case REFUSAL -> new Refusal(0x0123456789abcdefL, 7, Refusal.Reason.SESSION_EXPIRED);
            case READ_REQUEST -> new ReadRequest(-2, true, false, Bytes.utf8("get k"));
            case READ_REPLY ->
                new ReadReply(
                        -2, 300, 1_700_000_000_000L, Outcome.EXECUTED, digest(0xdd), Optional.of(Bytes.utf8("v")));
            case STATUS -> new Status(5, true, 300, 256, false, 768);
            case DECISION ->
                new Decision(
                        new CommitCertificate(
                                5,
                                0x102,
                                digest(0xaa),
                                List.of(
                                        signed(new Commit(5, 0x102, digest(0xaa), 0), 12),
                                        signed(new Commit(5, 0x102, digest(0xaa), 3), 13))),
                        batch());
            case STABLE_PROOF -> new StableProof(stable());
            case BATCH_FETCH -> new BatchFetch(List.of(digest(0xaa), digest(0)));
            case BATCH_BODY -> new BatchBody(Batch.NULL);
            case SPREAD -> new SpreadRequest(request());
            case NOTICE -> RequestNotice.of(request().statement()).asFetch();
            case HELD -> new Held(digest(0xaa));
            case OUTLINE ->
                Outline.of(
                        (ProposedBatch) message(MessageType.PROPOSAL),
                        Set.of(request().statement().digest()));
            case STATE_FETCH -> new StateFetch(256, List.of(Bytes.EMPTY, Bytes.fromHex("0102")));
            case STATE_NODES ->
                new StateNodes(
                        256,
                        true,
                        List.of(
                                new Node(Bytes.EMPTY, Bytes.fromHex("ff")),
                                new Node(Bytes.fromHex("01"), Bytes.EMPTY)));
            case LINK -> link();
            case FOLLOW ->
                new FollowRequest(
                        0x0123456789abcdefL, 7, Bytes.utf8("k"), Bytes.EMPTY, new Place(0x102, 3), 300, false, true);
            case EVENTS ->
                new Events(
                        0x0123456789abcdefL,
                        7,
                        Events.Availability.KEPT,
                        Place.endOf(300),
                        List.of(new Events.ChainMark(new Place(0x102, 3), digest(0xaa))),
                        Optional.of(Bytes.fromHex("0102")));
        };
    }

    private static Link link() {
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>();
        for (int id : new int[] {0, 1, 3, 4}) {
            replicas.add(new ClusterConfig.ReplicaInfo(
                    id, "h", 7_000 + id, new PublicKey(digest(id).toBytes())));
        }
        Plan plan = new Plan(1, replicas, ProtocolParameters.DEFAULT, 1, 1_700_000_000_000L);
        Checkpoint.Boundary boundary = new Checkpoint.Boundary(256, digest(0xee));
        return new Link(
                new Plan.Approved(
                        plan,
                        List.of(new Change.Approval(
                                new PublicKey(digest(9).toBytes()),
                                signed(new Commit(0, 1, digest(0), 0), 14).signature()))),
                new CheckpointCertificate(
                        256,
                        digest(0xbb),
                        List.of(signed(new Checkpoint(256, digest(0xbb), 0, 0, Optional.of(boundary)), 4))));
    }

    /** The high bit of the replica ID indicates that the era and an optional era boundary follow. */
    @Test
    void aCheckpointOfALaterEraNamesIt() {
        String head = "05" + "0000000000000100" + "bb".repeat(32);
        assertThat(Bytes.wrap(Codec.encode(signed(new Checkpoint(256, digest(0xbb), 2, 3, Optional.empty()), 4)))
                        .toHex())
                .isEqualTo(head + "82" + "0000000000000003" + "00" + "04".repeat(64));
        Checkpoint.Boundary boundary = new Checkpoint.Boundary(512, digest(0xee));
        assertThat(Bytes.wrap(Codec.encode(signed(new Checkpoint(256, digest(0xbb), 2, 0, Optional.of(boundary)), 4)))
                        .toHex())
                .isEqualTo(head + "82" + "0000000000000000" + "01" + "0000000000000200" + "ee".repeat(32)
                        + "04".repeat(64));
    }

    private static Signed<Request> request() {
        return signed(new Request(1, 0x0123456789abcdefL, 6, 7, -1, List.of(Bytes.utf8("put k v"), Bytes.EMPTY)), 0x11);
    }

    private static Batch batch() {
        return new Batch(1_700_000_000_000L, List.of(request()));
    }

    private static CheckpointCertificate stable() {
        return new CheckpointCertificate(
                256,
                digest(0xbb),
                List.of(
                        signed(new Checkpoint(256, digest(0xbb), 0), 4),
                        signed(new Checkpoint(256, digest(0xbb), 2), 5)));
    }

    private static Signed<ViewChange> viewChange() {
        PreparedCertificate prepared = new PreparedCertificate(
                signed(new PrePrepare(5, 0x102, digest(0xaa), 1), 1),
                List.of(
                        signed(new Prepare(5, 0x102, digest(0xaa), 2), 6),
                        signed(new Prepare(5, 0x102, digest(0xaa), 3), 7)));
        return signed(new ViewChange(6, stable(), List.of(prepared), 3), 8);
    }

    private static Reply reply() {
        ReplyLeaf leaf = new ReplyLeaf(
                1, 0x0123456789abcdefL, 7, 300, 1_700_000_000_000L, digest(0xee), Outcome.FAILED, digest(0xdd));
        return new Reply(
                signed(new ReplyRoot(5, digest(0xcc), 4, 2), 11),
                List.of(
                        new Item(leaf, Optional.of(Bytes.utf8("v")), 0, List.of(digest(1), digest(2))),
                        new Item(leaf, Optional.empty(), 3, List.of())));
    }

    private static Digest digest(int fill) {
        byte[] bytes = new byte[Digest.SIZE];
        Arrays.fill(bytes, (byte) fill);
        return Digest.copyOf(bytes, 0, bytes.length);
    }

    private static <S extends Statement> Signed<S> signed(S statement, int fill) {
        byte[] bytes = new byte[Signature.SIZE];
        Arrays.fill(bytes, (byte) fill);
        return new Signed<>(statement, Signature.copyOf(bytes, 0, bytes.length));
    }
}

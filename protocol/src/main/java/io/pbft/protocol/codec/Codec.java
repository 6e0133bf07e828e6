package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.StateNodes.Node;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.PackedOperations;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.ReadRequest.Certification;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Reply.Item;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.protocol.wire.EncodedSizes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jetbrains.annotations.ApiStatus;

/**
 * The canonical encoding of all data that is sent, signed or stored. docs/reference/wire-format.md specifies it.
 *
 * <p>Each value has exactly one encoding, and each encoding denotes exactly one value. Integers have fixed widths,
 * lists that represent sets are sorted, flags are 0 or 1, every optional field has a flag, and trailing bytes are
 * rejected. So {@code decode(encode(m))} equals m, and {@code encode(decode(b))} equals b for every b that {@code
 * decode} accepts. A digest or signature of an encoding therefore identifies the value, and an attacker cannot
 * construct a second frame with the same meaning.
 *
 * <p>Decoding checks only ranges, limits and ordering. The {@link io.pbft.protocol.Verifier} checks the content.
 * Thread-safe.
 */
public final class Codec {
    /** client, epoch, number, seq, time, operation, outcome, result. */
    private static final int LEAF_BYTES = Integer.BYTES + 4 * Long.BYTES + 2 * Digest.SIZE + 1;

    /** The size of a reply item without a result and with an empty path. */
    private static final int REPLY_ITEM_BYTES_MIN = LEAF_BYTES + 1 + Integer.BYTES + Integer.BYTES;

    /** Replaces the flags of a READ-REQUEST, so that a certified read cannot ask a replica to skip its COMMITs. */
    private static final int CERTIFIED_READ = 4;

    private static final MessageType[] TYPE_BY_CODE = new MessageType[256];
    private static final Outcome[] OUTCOME_BY_CODE = new Outcome[256];
    private static final Refusal.Reason[] REFUSAL_BY_CODE = new Refusal.Reason[256];

    static {
        for (MessageType type : MessageType.values()) {
            TYPE_BY_CODE[type.code() & 0xff] = type;
        }
        for (Outcome outcome : Outcome.values()) {
            OUTCOME_BY_CODE[outcome.code() & 0xff] = outcome;
        }
        for (Refusal.Reason reason : Refusal.Reason.values()) {
            REFUSAL_BY_CODE[reason.code() & 0xff] = reason;
        }
    }

    private Codec() {}

    /**
     * Encodes a message as a frame, which is the type code followed by the fields.
     *
     * @throws IllegalArgumentException if the message does not fit in a frame, or a number does not fit in its field
     */
    public static byte[] encode(Message message) {
        return encodeToScratch(message).toByteArray();
    }

    /**
     * Passes the bytes of {@link #encode(Message)} to {@code sink} in one or more buffers. The buffers are reused, so
     * the sink must consume each one before it returns and must not encode anything itself.
     *
     * @throws IllegalArgumentException if the message does not fit in a frame, or a number does not fit in its field
     */
    public static void encode(Message message, Consumer<ByteBuffer> sink) {
        if (message instanceof Decision decision) {
            Bytes batch = decision.batch().cachedEncoding();
            if (batch != null && batch.size() <= Limits.BATCH_BYTES_MAX) {
                WireWriter head = WireWriter.scratch();
                head.raw(MessageType.DECISION.code());
                StatementCodec.putCommitCertificate(head, decision.certificate());
                sink.accept(head.asByteBuffer());
                sink.accept(batch.asReadOnlyBuffer());
                return;
            }
        }
        sink.accept(encodeToScratch(message).asByteBuffer());
    }

    private static WireWriter encodeToScratch(Message message) {
        WireWriter out = WireWriter.scratch();
        out.raw(message.type().code());
        put(out, message);
        if (out.size() > Limits.FRAME_BYTES_MAX) {
            throw new IllegalArgumentException(
                    message.type() + " of " + out.size() + " bytes: a frame has at most " + Limits.FRAME_BYTES_MAX);
        }
        return out;
    }

    /**
     * Returns the bytes of {@link #encode(Message)} in a shareable form. PRE-PREPAREs carry client data and can be large,
     * so a received PRE-PREPARE reuses its frame, and a local one is not encoded again while its encoding is still in use.
     */
    public static Bytes encodeShared(Message message) {
        if (!(message instanceof ProposedBatch proposed)) {
            return Bytes.wrap(encode(message));
        }
        WireWriter head = WireWriter.scratch();
        head.raw(MessageType.PROPOSAL.code());
        StatementCodec.putSigned(head, proposed.prePrepare());
        Bytes known = proposed.batch().cachedFrame();
        // The cached frame may belong to a PRE-PREPARE of the same batch in a different view.
        if (known != null && known.startsWith(head.toBytes())) {
            return known;
        }
        Bytes encoded = Bytes.wrap(encode(message));
        proposed.batch().cacheEncodedFrame(encoded);
        return encoded;
    }

    /**
     * Decodes a frame.
     *
     * @throws MalformedMessage if {@code frame} is not a valid encoding
     */
    public static Message decode(byte[] frame) {
        return decode(frame, 0, frame.length);
    }

    /**
     * Decodes the bytes of {@code frame} from index {@code from}, inclusive, to {@code to}, exclusive.
     *
     * @throws MalformedMessage if they are not a valid encoding
     */
    static Message decode(byte[] frame, int from, int to) {
        return decode(new WireReader(frame, from, to));
    }

    /**
     * Decodes a frame without copying its requests. To retain one request without the whole frame, use {@link
     * Request#compact}.
     *
     * @throws MalformedMessage if {@code frame} is not a valid encoding
     */
    public static Message decode(Bytes frame) {
        return decode(new WireReader(frame));
    }

    private static Message decode(WireReader in) {
        if (in.remaining() > Limits.FRAME_BYTES_MAX) {
            throw new MalformedMessage(
                    Reason.TOO_LONG, "a frame has at most " + Limits.FRAME_BYTES_MAX + " bytes, not " + in.remaining());
        }
        byte code = in.rawByte("type");
        MessageType type = TYPE_BY_CODE[code & 0xff];
        if (type == null) {
            throw in.malformed(Reason.UNKNOWN_TYPE, "type", "the code of a message type", code & 0xff);
        }
        Message message = readMessage(in, type);
        in.requireEnd();
        if (message instanceof ProposedBatch proposed) {
            in.immutableSource().ifPresent(proposed.batch()::retainReceivedFrame);
        }
        return message;
    }

    // Journal contents other than messages

    public static byte[] encode(Batch batch) {
        WireWriter out = WireWriter.scratch();
        batch.put(out);
        return out.toByteArray();
    }

    public static byte[] encode(PreparedCertificate certificate) {
        WireWriter out = WireWriter.scratch();
        StatementCodec.putPrepared(out, certificate);
        return out.toByteArray();
    }

    public static PreparedCertificate decodePreparedCertificate(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        PreparedCertificate certificate = StatementCodec.readPrepared(in);
        in.requireEnd();
        return certificate;
    }

    public static byte[] encode(CheckpointCertificate certificate) {
        WireWriter out = WireWriter.scratch();
        StatementCodec.putCheckpointCertificate(out, certificate);
        return out.toByteArray();
    }

    public static CheckpointCertificate decodeCheckpointCertificate(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        CheckpointCertificate certificate = StatementCodec.readCheckpointCertificate(in);
        in.requireEnd();
        return certificate;
    }

    public static byte[] encode(OutcomeCertificate certificate) {
        WireWriter out = WireWriter.scratch();
        StatementCodec.putOutcomeCertificate(out, certificate);
        return out.toByteArray();
    }

    public static OutcomeCertificate decodeOutcomeCertificate(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        OutcomeCertificate certificate = StatementCodec.readOutcomeCertificate(in);
        in.requireEnd();
        return certificate;
    }

    // Digests and sizes

    /** Returns the digest by which a PRE-PREPARE names the batch; see {@link Batch#digest}. */
    public static Digest digest(Batch batch) {
        return batch.digest();
    }

    /** Returns the SHA-256 of a statement's encoding without type and signature, for its {@link SigningPayload}. */
    public static Digest digest(Statement statement) {
        if (statement instanceof Request request) {
            return request.digest();
        }
        WireWriter out = WireWriter.scratch();
        StatementCodec.put(out, statement);
        return out.digest();
    }

    /** Encodes a leaf. Its {@code MerkleTree.leafHash} goes into the tree that a {@link ReplyRoot} signs. */
    public static byte[] encodeLeaf(ReplyLeaf leaf) {
        WireWriter out = WireWriter.scratch();
        putLeaf(out, leaf);
        return out.toByteArray();
    }

    /** Returns the encoded size of a signed request in a batch. */
    public static int encodedSize(Signed<Request> request) {
        PackedOperations operations = request.statement().packedOperations();
        return EncodedSizes.SIGNED_REQUEST_BYTES_MIN + operations.size() * Integer.BYTES + operations.payloadBytes();
    }

    // Messages

    private static void put(WireWriter out, Message message) {
        switch (message) {
            case Signed<?> signed -> StatementCodec.putSigned(out, signed);
            case Reply reply -> putReply(out, reply);
            case ProposedBatch proposed -> {
                StatementCodec.putSigned(out, proposed.prePrepare());
                proposed.batch().put(out);
            }
            case ReadRequest request -> putReadRequest(out, request);
            case ReadReply reply -> putReadReply(out, reply);
            case SpreadRequest spread -> StatementCodec.putSigned(out, spread.request());
            case Held held -> out.digest(held.request());
            case Outline outline -> putOutline(out, outline);
            case RequestNotice notice -> notice.put(out);
            case FollowRequest request -> EventsCodec.put(out, request);
            case Events events -> EventsCodec.put(out, events);
            case Status status -> putStatus(out, status);
            case ReplyFetch(long epoch, long number) -> {
                out.i64(epoch);
                out.i64(number);
            }
            case Refusal(long epoch, long number, Refusal.Reason reason) -> {
                out.i64(epoch);
                out.i64(number);
                out.raw(reason.code());
            }
            case Decision decision -> {
                StatementCodec.putCommitCertificate(out, decision.certificate());
                decision.batch().put(out);
            }
            case StableProof proof -> StatementCodec.putCheckpointCertificate(out, proof.certificate());
            case BatchFetch fetch -> out.list(fetch.digests(), out::digest);
            case BatchBody body -> body.batch().put(out);
            case StateFetch fetch -> putStateFetch(out, fetch);
            case StateNodes nodes -> putStateNodes(out, nodes);
            case Link proof -> {
                proof.plan().put(out);
                StatementCodec.putCheckpointCertificate(out, proof.border());
            }
        }
    }

    private static Message readMessage(WireReader in, MessageType type) {
        return switch (type) {
            case REQUEST -> StatementCodec.readSignedRequest(in);
            case PRE_PREPARE -> StatementCodec.readSignedPrePrepare(in);
            case PREPARE -> StatementCodec.readSignedPrepare(in);
            case COMMIT -> StatementCodec.readSignedCommit(in);
            case OUTCOME -> StatementCodec.readSignedOutcomeVote(in);
            case CHECKPOINT -> StatementCodec.readSignedCheckpoint(in);
            case VIEW_CHANGE -> StatementCodec.readSignedViewChange(in);
            case NEW_VIEW -> StatementCodec.readSignedNewView(in);
            case REPLY_ROOT, READ_ROOT -> StatementCodec.readSignedReplyRoot(in, type == MessageType.READ_ROOT);
            case PROPOSAL -> new ProposedBatch(StatementCodec.readSignedPrePrepare(in), Batch.read(in));
            case REPLY, CERTIFIED_REPLY -> readReply(in, type == MessageType.CERTIFIED_REPLY);
            case REPLY_FETCH -> new ReplyFetch(in.i64("epoch"), in.i64("number"));
            case REFUSAL -> new Refusal(in.i64("epoch"), in.i64("number"), readEnumCode(in, "reason", REFUSAL_BY_CODE));
            case READ_REQUEST -> readReadRequest(in);
            case READ_REPLY ->
                new ReadReply(
                        in.signedI64("nonce"),
                        in.i64("seq"),
                        in.i64("timeMillis"),
                        readOutcome(in),
                        in.digest("digest"),
                        readResult(in));
            case STATUS ->
                new Status(
                        in.i64("view"),
                        in.bool("changingView"),
                        in.i64("lastExecuted"),
                        in.i64("stable"),
                        in.bool("answer"),
                        in.i64("awaited"));
            case DECISION -> new Decision(StatementCodec.readCommitCertificate(in), Batch.read(in));
            case STABLE_PROOF -> new StableProof(StatementCodec.readCheckpointCertificate(in));
            case BATCH_FETCH -> new BatchFetch(readDigests(in, Limits.FETCH_BATCHES_MAX));
            case BATCH_BODY -> new BatchBody(Batch.read(in));
            case STATE_FETCH -> readStateFetch(in);
            case STATE_NODES -> readStateNodes(in);
            case LINK -> new Link(Plan.Approved.read(in), StatementCodec.readCheckpointCertificate(in));
            case SPREAD -> new SpreadRequest(StatementCodec.readSignedRequest(in));
            case HELD -> new Held(in.digest("request"));
            case OUTLINE ->
                new Outline(
                        StatementCodec.readSignedPrePrepare(in),
                        Batch.read(in),
                        readDigests(in, Limits.BATCH_REQUESTS_MAX));
            case NOTICE -> RequestNotice.read(in);
            case FOLLOW -> EventsCodec.readFollowRequest(in);
            case EVENTS -> EventsCodec.readEvents(in);
        };
    }

    private static void putReadRequest(WireWriter out, ReadRequest request) {
        out.i64(request.nonce());
        if (request.certification().orElse(null)
                instanceof Certification(long nonceLow, long timeMillis, int repeats)) {
            out.u8(CERTIFIED_READ);
            out.i64(nonceLow);
            out.i64(timeMillis);
            out.u8(repeats);
        } else {
            out.u8((request.upToDate() ? 1 : 0) + (request.era() > 0 ? EraFlag.HAS_ERA : 0));
            out.bool(request.fullResult());
            if (request.era() > 0) {
                out.i64(request.era());
            }
        }
        out.bytes(request.operation());
    }

    private static ReadRequest readReadRequest(WireReader in) {
        long nonce = in.signedI64("nonce");
        int flags = in.u8("upToDate", CERTIFIED_READ);
        if (flags == CERTIFIED_READ) {
            Certification certification = new Certification(
                    in.i64("nonceLow"), in.i64("timeMillis"), in.u8("repeats", Certification.REPEATS_MAX));
            return ReadRequest.certified(nonce, certification, in.bytes("operation", Limits.OPERATION_BYTES_MAX));
        }
        boolean full = in.bool("full");
        long era = EraFlag.readEra(in, flags);
        return new ReadRequest(
                nonce, flags % EraFlag.HAS_ERA == 1, full, in.bytes("operation", Limits.OPERATION_BYTES_MAX), era);
    }

    private static <E> E readEnumCode(WireReader in, String field, E[] byCode) {
        byte code = in.rawByte(field);
        E value = byCode[code & 0xff];
        if (value == null) {
            throw in.malformed(Reason.UNKNOWN_CODE, field, "a known code", code & 0xff);
        }
        return value;
    }

    // Outlines

    private static void putOutline(WireWriter out, Outline outline) {
        StatementCodec.putSigned(out, outline.prePrepare());
        outline.partialBatch().put(out);
        out.list(outline.omittedDigests(), out::digest);
    }

    private static List<Digest> readDigests(WireReader in, int max) {
        return in.list("digests", max, Digest.SIZE, () -> in.digest("digest"));
    }

    // Replies

    private static void putReply(WireWriter out, Reply reply) {
        StatementCodec.putSigned(out, reply.root());
        out.u32(reply.items().size());
        for (Item item : reply.items()) {
            putLeaf(out, item.leaf());
            putResult(out, item.result());
            out.u32(item.index());
            out.u32(item.path().size());
            for (int i = 0; i < item.path().size(); i++) {
                out.digest(item.path().get(i));
            }
        }
    }

    private static Reply readReply(WireReader in, boolean ofReads) {
        Signed<ReplyRoot> root = StatementCodec.readSignedReplyRoot(in, ofReads);
        int count = in.elementCount("items", Limits.REPLY_LEAVES_MAX, REPLY_ITEM_BYTES_MIN);
        List<Item> items = new ArrayList<>(count);
        int previous = -1;
        for (int i = 0; i < count; i++) {
            Item item = readReplyItem(in, i == 0 ? List.of() : items.get(i - 1).path());
            if (item.index() <= previous) {
                throw in.malformed(Reason.OUT_OF_ORDER, "items", "an index above " + previous, item.index());
            }
            previous = item.index();
            items.add(item);
        }
        return new Reply(root, items);
    }

    /** Reads an item. Adjacent paths mostly match, so it reuses digests from the previous path, {@code before}. */
    private static Item readReplyItem(WireReader in, List<Digest> before) {
        ReplyLeaf leaf = readLeaf(in);
        Optional<Bytes> result = readResult(in);
        int index = in.u32("index", Limits.REPLY_LEAVES_MAX - 1);
        int count = in.elementCount("path", Limits.MERKLE_PATH_MAX, Digest.SIZE);
        Digest[] path = new Digest[count];
        for (int i = 0; i < count; i++) {
            path[i] = i < before.size() ? in.digest("path", before.get(i)) : in.digest("path");
        }
        return new Item(leaf, result, index, List.of(path));
    }

    static void putLeaf(WireWriter out, ReplyLeaf leaf) {
        out.u32(leaf.client());
        out.i64(leaf.epoch());
        out.i64(leaf.number());
        out.i64(leaf.seq());
        out.i64(leaf.timeMillis());
        out.digest(leaf.operation());
        out.raw(leaf.outcome().code());
        out.digest(leaf.result());
    }

    public static ReplyLeaf readLeaf(WireReader in) {
        return readLeaf(in, RecoveryAgentIds.LAST_ID);
    }

    /** Internal. Reads a leaf of the ledger, which unlike the leaf of a reply may belong to a timer. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ReplyLeaf readLedgerLeaf(WireReader in) {
        return readLeaf(in, FiredTimer.CLIENT);
    }

    private static ReplyLeaf readLeaf(WireReader in, int clientMax) {
        return new ReplyLeaf(
                in.u32("client", clientMax),
                in.i64("epoch"),
                in.i64("number"),
                in.i64("seq"),
                in.i64("timeMillis"),
                in.digest("operation"),
                readOutcome(in),
                in.digest("result"));
    }

    public static Outcome readOutcome(WireReader in) {
        return readEnumCode(in, "outcome", OUTCOME_BY_CODE);
    }

    static void putResult(WireWriter out, Optional<Bytes> result) {
        out.bool(result.isPresent());
        result.ifPresent(out::bytes);
    }

    static Optional<Bytes> readResult(WireReader in) {
        return in.bool("result present") ? Optional.of(in.bytes("result", Limits.RESULT_BYTES_MAX)) : Optional.empty();
    }

    private static void putReadReply(WireWriter out, ReadReply reply) {
        out.i64(reply.nonce());
        out.i64(reply.seq());
        out.i64(reply.timeMillis());
        out.raw(reply.outcome().code());
        out.digest(reply.digest());
        putResult(out, reply.result());
    }

    // Status and state transfer

    private static void putStatus(WireWriter out, Status status) {
        out.i64(status.view());
        out.bool(status.changingView());
        out.i64(status.lastExecuted());
        out.i64(status.stableSeq());
        out.bool(status.isResponse());
        out.i64(status.awaitedSeq());
    }

    private static void putStateFetch(WireWriter out, StateFetch fetch) {
        out.i64(fetch.seq());
        out.list(fetch.paths(), out::bytes);
    }

    private static StateFetch readStateFetch(WireReader in) {
        long seq = in.i64("seq");
        List<Bytes> paths = in.list(
                "paths", Limits.STATE_NODES_MAX, Integer.BYTES, () -> in.bytes("path", Limits.STATE_PATH_BYTES_MAX));
        return new StateFetch(seq, paths);
    }

    private static void putStateNodes(WireWriter out, StateNodes nodes) {
        out.i64(nodes.seq());
        out.bool(nodes.available());
        out.list(nodes.nodes(), node -> {
            out.bytes(node.path());
            out.bytes(node.content());
        });
    }

    private static StateNodes readStateNodes(WireReader in) {
        long seq = in.i64("seq");
        boolean available = in.bool("available");
        int count = in.elementCount("nodes", available ? Limits.STATE_NODES_MAX : 0, 2 * Integer.BYTES);
        List<Node> nodes = new ArrayList<>(count);
        int left = Limits.STATE_NODE_BYTES_MAX;
        for (int i = 0; i < count; i++) {
            Bytes path = in.bytes("path", Limits.STATE_PATH_BYTES_MAX);
            Bytes content = in.bytes("content", left);
            left -= content.size();
            nodes.add(new Node(path, content));
        }
        return new StateNodes(seq, available, nodes);
    }
}

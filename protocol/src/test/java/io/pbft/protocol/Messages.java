package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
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
import io.pbft.protocol.proof.EventChain;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.IntFunction;

/**
 * Generates well-formed random messages of every type, with random signatures and digests. The output is determined by
 * the seed. Not thread-safe.
 */
public final class Messages {
    private static final long[] CORNERS = {0, 1, 2, 255, 256, Integer.MAX_VALUE, 1L << 32, Long.MAX_VALUE - 5_000};

    private final Random random;

    public Messages(long seed) {
        this.random = new Random(seed);
    }

    public Message next() {
        MessageType[] types = MessageType.values();
        return next(types[random.nextInt(types.length)]);
    }

    public Message next(MessageType type) {
        return switch (type) {
            case REQUEST -> signedRequest();
            case PRE_PREPARE -> prePrepare(number(), number());
            case PREPARE -> signed(new Prepare(number(), number(), digest(), replica()));
            case COMMIT -> signed(new Commit(number(), number(), digest(), replica()));
            case OUTCOME -> signed(new OutcomeVote(number(), number(), digest(), replica()));
            case CHECKPOINT -> signed(checkpoint(number(), digest(), replica()));
            case VIEW_CHANGE -> viewChange(replica());
            case NEW_VIEW -> newView();
            case REPLY_ROOT, READ_ROOT ->
                signed(new ReplyRoot(
                        number(),
                        digest(),
                        random.nextInt(Limits.REPLY_LEAVES_MAX + 1),
                        replica(),
                        type == MessageType.READ_ROOT));
            case PROPOSAL -> new ProposedBatch(prePrepare(number(), number()), batch());
            case REPLY -> reply();
            case CERTIFIED_REPLY ->
                new Reply(((Signed<?>) next(MessageType.READ_ROOT)).as(ReplyRoot.class), reply().items());
            case REPLY_FETCH -> new ReplyFetch(number(), number());
            case REFUSAL -> new Refusal(number(), number(), one(Refusal.Reason.values()));
            case READ_REQUEST ->
                random.nextInt(4) == 0
                        ? ReadRequest.certified(
                                number(),
                                new ReadRequest.Certification(number(), number(), random.nextInt(17)),
                                bytes(64))
                        : new ReadRequest(random.nextLong(), random.nextBoolean(), random.nextBoolean(), bytes(64));
            case READ_REPLY ->
                new ReadReply(random.nextLong(), number(), number(), one(Outcome.values()), digest(), result());
            case STATUS ->
                new Status(number(), random.nextBoolean(), number(), number(), random.nextBoolean(), number());
            case DECISION -> new Decision(commitCertificate(), batch());
            case STABLE_PROOF -> new StableProof(checkpointCertificate());
            case BATCH_FETCH -> new BatchFetch(list(random.nextInt(5), i -> digest()));
            case BATCH_BODY -> new BatchBody(batch());
            case STATE_FETCH ->
                new StateFetch(number(), list(random.nextInt(5), i -> bytes(Limits.STATE_PATH_BYTES_MAX)));
            case SPREAD -> new SpreadRequest(signedRequest());
            case NOTICE ->
                new RequestNotice(
                        random.nextInt(Limits.CLIENTS_MAX),
                        number(),
                        number(),
                        random.nextInt(Limits.REQUEST_OPERATIONS_MAX + 1),
                        random.nextBoolean());
            case HELD -> new Held(digest());
            case OUTLINE ->
                new Outline(prePrepare(number(), number()), batch(), list(random.nextInt(5), i -> digest()));
            case STATE_NODES -> stateNodes();
            case LINK -> link();
            case FOLLOW ->
                new FollowRequest(
                        random.nextLong(),
                        random.nextLong(),
                        bytes(20),
                        bytes(20),
                        place(),
                        number(),
                        random.nextBoolean(),
                        random.nextBoolean());
            case EVENTS -> events();
        };
    }

    private Checkpoint checkpoint(long seq, Digest state, int replica) {
        return switch (random.nextInt(3)) {
            case 0 -> new Checkpoint(seq, state, replica);
            case 1 -> new Checkpoint(seq, state, replica, 1 + random.nextInt(9), Optional.empty());
            default ->
                new Checkpoint(
                        seq,
                        state,
                        replica,
                        random.nextInt(9),
                        Optional.of(new Checkpoint.Boundary(number(), digest())));
        };
    }

    private Link link() {
        List<ClusterConfig.ReplicaInfo> replicas = new ArrayList<>();
        for (int i = 0; i < Limits.REPLICAS_MIN + random.nextInt(4); i++) {
            replicas.add(new ClusterConfig.ReplicaInfo(
                    2 * i, "host-" + i, 1 + random.nextInt(65_535), new PublicKey(digest().toBytes())));
        }
        Plan plan = new Plan(1 + random.nextInt(100), replicas, ProtocolParameters.DEFAULT, 2, number());
        List<Change.Approval> approvals = list(
                random.nextInt(3),
                i -> new Change.Approval(
                        new PublicKey(digest().toBytes()), signedRequest().signature()));
        return new Link(new Plan.Approved(plan, approvals), checkpointCertificate());
    }

    public Signed<Request> signedRequest() {
        return signed(new Request(
                random.nextInt(Limits.CLIENTS_MAX),
                number(),
                number(),
                number(),
                random.nextInt(Limits.REPLICAS_MAX + 1) - 1,
                list(random.nextInt(4), i -> bytes(40))));
    }

    public Batch batch() {
        return random.nextInt(8) == 0 ? Batch.NULL : new Batch(number(), list(random.nextInt(4), i -> signedRequest()));
    }

    public PreparedCertificate preparedCertificate(long seq) {
        Signed<PrePrepare> prePrepare = prePrepare(number(), seq);
        return new PreparedCertificate(
                prePrepare, ascending(i -> signed(new Prepare(number(), number(), digest(), i))));
    }

    public CommitCertificate commitCertificate() {
        return new CommitCertificate(
                number(), number(), digest(), ascending(i -> signed(new Commit(number(), number(), digest(), i))));
    }

    public CheckpointCertificate checkpointCertificate() {
        return random.nextInt(8) == 0
                ? CheckpointCertificate.GENESIS
                : new CheckpointCertificate(
                        number(), digest(), ascending(i -> signed(new Checkpoint(number(), digest(), i))));
    }

    private Signed<ViewChange> viewChange(int replica) {
        long low = number();
        return signed(new ViewChange(
                number(),
                checkpointCertificate(),
                list(random.nextInt(4), i -> preparedCertificate(low + 3L * i + random.nextInt(3))),
                replica));
    }

    private Signed<NewView> newView() {
        long low = number();
        return signed(new NewView(
                number(),
                ascending(this::viewChange),
                list(random.nextInt(5), i -> prePrepare(number(), low + i)),
                replica()));
    }

    private Signed<PrePrepare> prePrepare(long view, long seq) {
        return signed(new PrePrepare(view, seq, digest(), replica()));
    }

    private Reply reply() {
        List<ReplyLeaf> leaves = list(
                1 + random.nextInt(5),
                i -> new ReplyLeaf(
                        random.nextInt(Limits.CLIENTS_MAX),
                        number(),
                        number(),
                        number(),
                        number(),
                        digest(),
                        one(Outcome.values()),
                        digest()));
        MerkleTree tree = MerkleTree.of(leaves.stream()
                .map(leaf -> MerkleTree.leafHash(Codec.encodeLeaf(leaf)))
                .toList());
        List<Item> items = new ArrayList<>();
        for (int i = random.nextInt(2); i < leaves.size(); i += 1 + random.nextInt(2)) {
            items.add(new Item(leaves.get(i), result(), i, tree.path(i)));
        }
        return new Reply(signed(new ReplyRoot(number(), tree.root(), leaves.size(), replica())), items);
    }

    private Place place() {
        return new Place(number(), random.nextInt(Integer.MAX_VALUE));
    }

    private Events events() {
        EventChain chain = new EventChain(true);
        for (int i = random.nextInt(4); i > 0; i--) {
            long seq = 10L * chain.marks().size() + 1 + random.nextInt(10);
            chain.add(list(
                    1 + random.nextInt(3),
                    index -> new Emitted(new Place(seq, 2 * index), number(), index, bytes(20), bytes(40))));
        }
        return new Events(
                random.nextLong(),
                random.nextLong(),
                one(Events.Availability.values()),
                place(),
                chain.marks(),
                random.nextBoolean() ? Optional.of(chain.content()) : Optional.empty());
    }

    private StateNodes stateNodes() {
        boolean available = random.nextInt(4) > 0;
        int count = available ? random.nextInt(4) : 0;
        return new StateNodes(
                number(), available, list(count, i -> new Node(bytes(Limits.STATE_PATH_BYTES_MAX), bytes(200))));
    }

    // Fields

    /** Returns a non-negative number that is often a boundary value. */
    public long number() {
        return random.nextInt(3) == 0 ? CORNERS[random.nextInt(CORNERS.length)] : random.nextInt(1_000);
    }

    public Digest digest() {
        byte[] bytes = new byte[Digest.SIZE];
        random.nextBytes(bytes);
        return Digest.copyOf(bytes, 0, bytes.length);
    }

    public Bytes bytes(int sizeMax) {
        byte[] bytes = new byte[random.nextInt(sizeMax + 1)];
        random.nextBytes(bytes);
        return Bytes.wrap(bytes);
    }

    private Optional<Bytes> result() {
        return random.nextBoolean() ? Optional.of(bytes(50)) : Optional.empty();
    }

    private int replica() {
        return random.nextInt(Limits.REPLICAS_MAX);
    }

    private <S extends Statement> Signed<S> signed(S statement) {
        byte[] bytes = new byte[Signature.SIZE];
        random.nextBytes(bytes);
        return new Signed<>(statement, Signature.copyOf(bytes, 0, bytes.length));
    }

    private <E> E one(E[] values) {
        return values[random.nextInt(values.length)];
    }

    private static <E> List<E> list(int size, IntFunction<E> element) {
        List<E> list = new ArrayList<>(size);
        for (int i = 0; i < size; i++) {
            list.add(element.apply(i));
        }
        return list;
    }

    /** Returns up to five elements for distinct replicas, in ascending order. */
    private <E> List<E> ascending(IntFunction<E> element) {
        List<E> list = new ArrayList<>();
        for (int i = random.nextInt(6); i < Limits.REPLICAS_MAX && list.size() < 5; i += 1 + random.nextInt(8)) {
            list.add(element.apply(i));
        }
        return list;
    }
}

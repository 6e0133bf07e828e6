package io.pbft.simulator.world;

import static io.pbft.simulator.world.SplitMix64.mix;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Link;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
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
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import java.util.List;

/**
 * Computes a 64-bit hash of a message's content that is the same on every machine. Record hash codes are unsuitable,
 * because enum hash codes vary between JVMs.
 *
 * <p>The hash omits signatures and the votes of a certificate. If a message has both a value and its digest, the digest
 * may represent the value. The record patterns list every component, so a new component fails the build here.
 */
public final class MessageHash {
    private static final MessageHash COMPLETE = new MessageHash(true);
    private static final MessageHash FOR_DECISIONS = new MessageHash(false);

    private final boolean hasDetails;

    private MessageHash(boolean hasDetails) {
        this.hasDetails = hasDetails;
    }

    /** Returns the hash by which traces and checkers distinguish messages. */
    public static long of(Message message) {
        return COMPLETE.hash(message);
    }

    /**
     * Returns the key of the random decisions about a message, such as its delay. If this key changed, every seed would
     * select a different run, and regression tests would no longer meet their bugs. Add a new field with {@link #addDetail}.
     */
    public static long decisionKey(Message message) {
        return FOR_DECISIONS.hash(message);
    }

    private long hash(Message message) {
        long type = message.type().code();
        return switch (message) {
            case Signed<?>(Statement statement, var _) -> mix(type, of(statement));
            case ProposedBatch(var prePrepare, var batch) -> mix(type, of(prePrepare.statement()), of(batch));
            case Reply(var root, var items) -> mix(type, fold(of(root.statement()), items, MessageHash::addItem));
            case ReplyFetch(long epoch, long number) -> mix(type, epoch, number);
            case Refusal(long epoch, long number, var reason) -> mix(type, epoch, number, reason.code());
            case ReadRequest read -> hashRead(type, read);
            case ReadReply(long nonce, long seq, long time, var outcome, var digest, var result) ->
                mix(type, mix(nonce, seq, time, outcome.code()), digest.prefix(), bit(result.isPresent()));
            case Status(
                    long view,
                    boolean changingView,
                    long executed,
                    long stable,
                    boolean isResponse,
                    long awaited) ->
                addDetail(mix(mix(type, bits(changingView, isResponse)), view, executed, stable), awaited);
            case Decision(CommitCertificate(long view, long seq, var digest, var _), var batch) ->
                mix(type, mix(view, seq, digest.prefix()), of(batch));
            case StableProof(CheckpointCertificate(long seq, var state, var _)) -> mix(type, seq, state.prefix());
            case BatchFetch(var digests) -> fold(type, digests, (key, digest) -> mix(key, digest.prefix()));
            case BatchBody(var batch) ->
                addDetail(mix(type, of(batch)), batch.digest().prefix());
            case StateFetch(long seq, var paths) -> fold(mix(type, seq), paths, (key, path) -> mix(key, of(path)));
            case StateNodes(long seq, boolean available, var nodes) ->
                fold(
                        mix(type, seq, bit(available)),
                        nodes,
                        (key, node) -> mix(key, of(node.path()), of(node.content())));
            case Link(var approved, CheckpointCertificate(long seq, var state, var _)) ->
                mix(type, approved.plan().era(), seq, state.prefix());
            case SpreadRequest(var request) -> mix(type, of(request.statement()));
            case Held(var request) -> mix(type, request.prefix());
            case RequestNotice(int client, long epoch, long firstNumber, int operationCount, boolean isFetch) ->
                addDetail(mix(mix(type, bit(isFetch)), client, epoch, firstNumber), operationCount);
            case Outline(var prePrepare, var partialBatch, var omitted) -> {
                long head = mix(type, of(prePrepare.statement()), of(partialBatch));
                yield fold(head, omitted, (key, digest) -> mix(key, digest.prefix()));
            }
            case FollowRequest(
                    long id,
                    long nonce,
                    var prefix,
                    var keyLimit,
                    var after,
                    long until,
                    boolean upToDate,
                    boolean full,
                    long era) -> {
                long head = mix(type, mix(id, nonce, until, bits(upToDate, full)));
                long key = mix(head, after.seq(), after.index(), of(prefix));
                yield addDetail(addDetail(key, of(keyLimit)), era);
            }
            case Events(long id, long nonce, var availability, var upTo, var marks, var content) -> {
                long head = mix(type, mix(id, nonce, availability.code(), bit(content.isPresent())));
                yield fold(mix(head, upTo.seq(), upTo.index()), marks, MessageHash::addMark);
            }
        };
    }

    private long of(Statement statement) {
        long type = statement.type().code();
        return switch (statement) {
            case Request s -> {
                long head = mix(mix(type, s.client(), s.epoch(), s.firstNumber()), s.lowestUnacked(), s.replier());
                yield fold(head, s.operations(), (key, operation) -> mix(key, of(operation)));
            }
            case PrePrepare(long view, long seq, var digest, int by) -> mix(mix(type, by), view, seq, digest.prefix());
            case Prepare(long view, long seq, var digest, int by) -> mix(mix(type, by), view, seq, digest.prefix());
            case Commit(long view, long seq, var digest, int by) -> mix(mix(type, by), view, seq, digest.prefix());
            case Checkpoint(long seq, var state, int by, long era, var boundary, var ledger) -> {
                long end = boundary.map(b -> mix(type, b.seq(), b.planDigest().prefix()))
                        .orElse(0L);
                long head = ledger.map(l -> mix(l.size(), l.root().prefix())).orElse(0L);
                yield addDetail(addDetail(addDetail(mix(mix(type, by), seq, state.prefix()), era), end), head);
            }
            case OutcomeVote(long era, long seq, var digest, int by) -> mix(mix(type, by, era), seq, digest.prefix());
            case ViewChange(long view, CheckpointCertificate(long seq, var state, var _), var prepared, int by) -> {
                long head = mix(mix(type, by), view, seq, state.prefix());
                yield fold(
                        head,
                        prepared,
                        (key, c) -> mix(key, c.view(), c.seq(), c.digest().prefix()));
            }
            case NewView(long view, var viewChanges, var prePrepares, int by) ->
                addStatements(addStatements(mix(mix(type, by), view), viewChanges), prePrepares);
            case ReplyRoot(long view, var root, int leaves, int by, var _) ->
                mix(mix(type, by), view, root.prefix(), leaves);
        };
    }

    private long of(Batch batch) {
        return addStatements(batch.timeMillis(), batch.requests());
    }

    private long addStatements(long head, List<? extends Signed<?>> statements) {
        return fold(head, statements, (key, signed) -> mix(key, of(signed.statement())));
    }

    private long hashRead(long type, ReadRequest read) {
        long key = addDetail(
                mix(type, read.nonce(), bits(read.upToDate(), read.fullResult()), of(read.operation())), read.era());
        return read.certification()
                .map(more -> mix(key, more.nonceLow(), more.timeMillis(), more.repeats()))
                .orElse(key);
    }

    private static long addItem(long key, Reply.Item item) {
        ReplyLeaf leaf = item.leaf();
        long position = mix(leaf.epoch(), leaf.number(), leaf.seq(), item.index());
        return mix(key, position, leaf.result().prefix(), bit(item.result().isPresent()));
    }

    private static long addMark(long key, Events.ChainMark mark) {
        return mix(key, mark.position().seq(), mark.digest().prefix());
    }

    private long addDetail(long key, long value) {
        return hasDetails ? mix(key, value) : key;
    }

    private interface Mixer<T> {
        long add(long key, T element);
    }

    private static <T> long fold(long head, List<T> elements, Mixer<T> mixer) {
        long key = head;
        for (T element : elements) {
            key = mixer.add(key, element);
        }
        return key;
    }

    private static long bit(boolean flag) {
        return flag ? 1 : 0;
    }

    private static long bits(boolean low, boolean high) {
        return bit(low) + 2 * bit(high);
    }

    /** Returns a well-distributed hash of a byte string. */
    public static long of(Bytes bytes) {
        long key = bytes.size();
        long word = 0;
        for (int i = 0; i < bytes.size(); i++) {
            word = word << 8 | (bytes.get(i) & 0xff);
            if ((i & 7) == 7) {
                key = (key ^ word) * 0xff51afd7ed558ccdL;
                key ^= key >>> 32;
                word = 0;
            }
        }
        return mix(key, word);
    }
}

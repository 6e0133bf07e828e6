package io.pbft.simulator.world;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Link;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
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

/**
 * Computes a 64-bit hash of a message's content that is the same on every machine. Record hash codes are unsuitable,
 * because enum hash codes vary between JVMs. Random decisions about a message and the trace hash use this key.
 */
public final class MessageHash {
    private MessageHash() {}

    public static long of(Message message) {
        long type = message.type().code();
        if (message instanceof Signed<?> signed) {
            return SplitMix64.mix(type, of(signed.statement()));
        } else if (message instanceof ProposedBatch m) {
            return SplitMix64.mix(type, of(m.prePrepare().statement()), of(m.batch()));
        } else if (message instanceof Reply m) {
            return SplitMix64.mix(type, ofReply(m));
        } else if (message instanceof ReplyFetch m) {
            return SplitMix64.mix(type, m.epoch(), m.number());
        } else if (message instanceof Refusal m) {
            return SplitMix64.mix(type, m.epoch(), m.number(), m.reason().code());
        } else if (message instanceof ReadRequest m) {
            return SplitMix64.mix(
                    type, m.nonce(), (m.upToDate() ? 1L : 0L) + (m.fullResult() ? 2L : 0L), of(m.operation()));
        } else if (message instanceof ReadReply m) {
            long head = SplitMix64.mix(
                    m.nonce(), m.seq(), m.timeMillis(), m.outcome().code());
            return SplitMix64.mix(type, head, m.digest().prefix(), m.result().isPresent() ? 1 : 0);
        } else if (message instanceof Status m) {
            long flags = (m.changingView() ? 1L : 0L) + (m.isResponse() ? 2L : 0L);
            return SplitMix64.mix(SplitMix64.mix(type, flags), m.view(), m.lastExecuted(), m.stableSeq());
        } else if (message instanceof Decision m) {
            long head = SplitMix64.mix(
                    m.certificate().view(),
                    m.certificate().seq(),
                    m.certificate().digest().prefix());
            return SplitMix64.mix(type, head, of(m.batch()));
        } else if (message instanceof StableProof m) {
            return SplitMix64.mix(
                    type, m.certificate().seq(), m.certificate().state().prefix());
        } else if (message instanceof BatchFetch m) {
            long key = type;
            for (var digest : m.digests()) {
                key = SplitMix64.mix(key, digest.prefix());
            }
            return key;
        } else if (message instanceof BatchBody m) {
            return SplitMix64.mix(type, of(m.batch()));
        } else if (message instanceof StateFetch m) {
            long key = SplitMix64.mix(type, m.seq());
            for (Bytes path : m.paths()) {
                key = SplitMix64.mix(key, of(path));
            }
            return key;
        } else if (message instanceof StateNodes m) {
            long key = SplitMix64.mix(type, m.seq(), m.available() ? 1 : 0);
            for (StateNodes.Node node : m.nodes()) {
                key = SplitMix64.mix(key, of(node.path()), of(node.content()));
            }
            return key;
        } else if (message instanceof Link m) {
            return SplitMix64.mix(
                    type,
                    m.plan().plan().era(),
                    m.border().seq(),
                    m.border().state().prefix());
        }
        return ofVersion2Message(type, message);
    }

    private static long ofVersion2Message(long type, Message message) {
        if (message instanceof SpreadRequest m) {
            return SplitMix64.mix(type, of(m.request().statement()));
        } else if (message instanceof Held m) {
            return SplitMix64.mix(type, m.request().prefix());
        } else if (message instanceof RequestNotice m) {
            return SplitMix64.mix(SplitMix64.mix(type, m.isFetch() ? 1 : 0), m.client(), m.epoch(), m.firstNumber());
        } else if (message instanceof Outline m) {
            long key = SplitMix64.mix(type, of(m.prePrepare().statement()), of(m.partialBatch()));
            for (var digest : m.omittedDigests()) {
                key = SplitMix64.mix(key, digest.prefix());
            }
            return key;
        } else if (message instanceof FollowRequest m) {
            long head = SplitMix64.mix(
                    m.id(), m.nonce(), m.untilSeq(), (m.upToDate() ? 1L : 0L) + (m.fullEvents() ? 2L : 0L));
            return SplitMix64.mix(
                    SplitMix64.mix(type, head), m.after().seq(), m.after().index(), of(m.prefix()));
        } else if (message instanceof Events m) {
            long head = SplitMix64.mix(
                    m.id(), m.nonce(), m.availability().code(), m.content().isPresent() ? 1 : 0);
            long key = SplitMix64.mix(
                    SplitMix64.mix(type, head), m.upTo().seq(), m.upTo().index());
            for (Events.ChainMark mark : m.marks()) {
                key = SplitMix64.mix(key, mark.position().seq(), mark.digest().prefix());
            }
            return key;
        }
        throw new IllegalStateException("a message without a key: " + message.type());
    }

    private static long of(Statement statement) {
        long type = statement.type().code();
        if (statement instanceof Request s) {
            long key = SplitMix64.mix(type, s.client(), s.epoch(), s.firstNumber());
            key = SplitMix64.mix(key, s.lowestUnacked(), s.replier());
            for (Bytes operation : s.operations()) {
                key = SplitMix64.mix(key, of(operation));
            }
            return key;
        } else if (statement instanceof PrePrepare s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()),
                    s.view(),
                    s.seq(),
                    s.digest().prefix());
        } else if (statement instanceof Prepare s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()),
                    s.view(),
                    s.seq(),
                    s.digest().prefix());
        } else if (statement instanceof Commit s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()),
                    s.view(),
                    s.seq(),
                    s.digest().prefix());
        } else if (statement instanceof Checkpoint s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()), s.seq(), s.state().prefix());
        } else if (statement instanceof OutcomeVote s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica(), s.era()),
                    s.seq(),
                    s.digest().prefix());
        } else if (statement instanceof ViewChange s) {
            long key = SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()),
                    s.view(),
                    s.stable().seq(),
                    s.stable().state().prefix());
            for (PreparedCertificate certificate : s.prepared()) {
                key = SplitMix64.mix(
                        key,
                        certificate.view(),
                        certificate.seq(),
                        certificate.digest().prefix());
            }
            return key;
        } else if (statement instanceof NewView s) {
            long key = SplitMix64.mix(SplitMix64.mix(type, s.replica()), s.view());
            for (Signed<ViewChange> viewChange : s.viewChanges()) {
                key = SplitMix64.mix(key, of(viewChange.statement()));
            }
            for (Signed<PrePrepare> prePrepare : s.prePrepares()) {
                key = SplitMix64.mix(key, of(prePrepare.statement()));
            }
            return key;
        } else if (statement instanceof ReplyRoot s) {
            return SplitMix64.mix(
                    SplitMix64.mix(type, s.replica()), s.view(), s.root().prefix(), s.leaves());
        }
        throw new IllegalStateException("a statement without a key: " + statement.type());
    }

    private static long of(Batch batch) {
        long key = batch.timeMillis();
        for (Signed<Request> request : batch.requests()) {
            key = SplitMix64.mix(key, of(request.statement()));
        }
        return key;
    }

    private static long ofReply(Reply reply) {
        long key = of(reply.root().statement());
        for (Reply.Item item : reply.items()) {
            long leaf = SplitMix64.mix(
                    item.leaf().epoch(), item.leaf().number(), item.leaf().seq(), item.index());
            key = SplitMix64.mix(
                    key, leaf, item.leaf().result().prefix(), item.result().isPresent() ? 1 : 0);
        }
        return key;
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
        return SplitMix64.mix(key, word);
    }
}

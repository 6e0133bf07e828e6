package io.pbft.protocol.codec;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.EncodedSizes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.ToIntFunction;

/**
 * Encodes and decodes statements and certificates. A statement has no type byte here, because its position determines
 * its type. A signed statement is the statement followed by its 64-byte signature.
 */
final class StatementCodec {
    /** Added to the replica ID of a CHECKPOINT that names an era or an era boundary. */
    private static final int HAS_ERA = 0x80;

    /** Added to the replica ID of a CHECKPOINT that ends with a ledger head. */
    private static final int HAS_LEDGER = 0x40;

    private StatementCodec() {}

    static void put(WireWriter out, Statement statement) {
        switch (statement) {
            case Request request -> request.put(out);
            case Vote vote -> putVote(out, vote);
            case ReplyRoot root -> putReplyRoot(out, root);
            case OutcomeVote vote -> putOutcomeVote(out, vote);
            case Checkpoint checkpoint -> putCheckpoint(out, checkpoint);
            case ViewChange change -> putViewChange(out, change);
            case NewView newView -> putNewView(out, newView);
        }
    }

    static void putSigned(WireWriter out, Signed<?> signed) {
        put(out, signed.statement());
        out.signature(signed.signature());
    }

    private static <S extends Statement> void putSignedList(WireWriter out, List<Signed<S>> list) {
        out.u32(list.size());
        for (int i = 0; i < list.size(); i++) {
            putSigned(out, list.get(i));
        }
    }

    private static <S extends Statement> Signed<S> attachSignature(WireReader in, S statement) {
        return new Signed<>(statement, in.signature("signature"));
    }

    private static int readReplica(WireReader in) {
        return in.u8("replica", Limits.REPLICAS_MAX - 1);
    }

    /** Reads signed statements in strictly ascending replica order, so that each set has only one encoding. */
    private static <S extends Statement> List<Signed<S>> readAscendingList(
            WireReader in,
            String field,
            int elementBytesMin,
            Function<WireReader, Signed<S>> element,
            ToIntFunction<S> replica) {
        int count = in.elementCount(field, Limits.REPLICAS_MAX, elementBytesMin);
        List<Signed<S>> list = new ArrayList<>(count);
        int previous = -1;
        for (int i = 0; i < count; i++) {
            Signed<S> next = element.apply(in);
            int current = replica.applyAsInt(next.statement());
            if (current <= previous) {
                throw in.malformed(Reason.OUT_OF_ORDER, field, "a replica above " + previous, current);
            }
            previous = current;
            list.add(next);
        }
        return list;
    }

    // REQUEST

    static Signed<Request> readSignedRequest(WireReader in) {
        return attachSignature(in, Request.read(in));
    }

    // PRE-PREPARE, PREPARE, COMMIT

    private static void putVote(WireWriter out, Vote vote) {
        out.i64(vote.view());
        out.i64(vote.seq());
        out.digest(vote.digest());
        out.u8(vote.replica());
    }

    static Signed<PrePrepare> readSignedPrePrepare(WireReader in) {
        return attachSignature(in, new PrePrepare(in.i64("view"), in.i64("seq"), in.digest("digest"), readReplica(in)));
    }

    static Signed<Prepare> readSignedPrepare(WireReader in) {
        return attachSignature(in, new Prepare(in.i64("view"), in.i64("seq"), in.digest("digest"), readReplica(in)));
    }

    static Signed<Commit> readSignedCommit(WireReader in) {
        return attachSignature(in, new Commit(in.i64("view"), in.i64("seq"), in.digest("digest"), readReplica(in)));
    }

    // CHECKPOINT and REPLY-ROOT

    private static void putCheckpoint(WireWriter out, Checkpoint checkpoint) {
        out.i64(checkpoint.seq());
        out.digest(checkpoint.state());
        boolean more = checkpoint.era() > 0 || checkpoint.boundary().isPresent();
        out.u8(checkpoint.replica()
                + (more ? HAS_ERA : 0)
                + (checkpoint.ledger().isPresent() ? HAS_LEDGER : 0));
        if (more) {
            out.i64(checkpoint.era());
            out.bool(checkpoint.boundary().isPresent());
            checkpoint.boundary().ifPresent(boundary -> {
                out.i64(boundary.seq());
                out.digest(boundary.planDigest());
            });
        }
        checkpoint.ledger().ifPresent(head -> head.put(out));
    }

    static Signed<Checkpoint> readSignedCheckpoint(WireReader in) {
        long seq = in.i64("seq");
        Digest state = in.digest("state");
        int head = in.rawByte("replica") & 0xff;
        boolean more = head >= HAS_ERA;
        int replica = head & ~(HAS_ERA | HAS_LEDGER);
        if (replica >= Limits.REPLICAS_MAX) {
            throw in.malformed(Reason.OUT_OF_RANGE, "replica", "0 to " + (Limits.REPLICAS_MAX - 1), replica);
        }
        long era = more ? in.i64("era") : 0;
        Optional<Checkpoint.Boundary> boundary = more && in.bool("border present")
                ? Optional.of(new Checkpoint.Boundary(in.i64("border"), in.digest("plan")))
                : Optional.empty();
        if (more && era == 0 && boundary.isEmpty()) {
            throw in.malformed(Reason.OUT_OF_RANGE, "era", "1 or more where no border is named", era);
        }
        Optional<LedgerHead> ledger = (head & HAS_LEDGER) == 0 ? Optional.empty() : Optional.of(LedgerHead.read(in));
        return attachSignature(in, new Checkpoint(seq, state, replica, era, boundary, ledger));
    }

    private static void putReplyRoot(WireWriter out, ReplyRoot root) {
        out.i64(root.view());
        out.digest(root.root());
        out.u32(root.leaves());
        out.u8(root.replica());
    }

    static Signed<ReplyRoot> readSignedReplyRoot(WireReader in, boolean ofReads) {
        return attachSignature(
                in,
                new ReplyRoot(
                        in.i64("view"),
                        in.digest("root"),
                        in.u32("leaves", Limits.REPLY_LEAVES_MAX),
                        readReplica(in),
                        ofReads));
    }

    // OUTCOME

    private static void putOutcomeVote(WireWriter out, OutcomeVote vote) {
        out.i64(vote.era());
        out.i64(vote.seq());
        out.digest(vote.digest());
        out.u8(vote.replica());
    }

    static Signed<OutcomeVote> readSignedOutcomeVote(WireReader in) {
        return attachSignature(in, new OutcomeVote(in.i64("era"), in.i64("seq"), in.digest("digest"), readReplica(in)));
    }

    // Certificates

    static void putOutcomeCertificate(WireWriter out, OutcomeCertificate certificate) {
        out.i64(certificate.seq());
        out.digest(certificate.digest());
        putSignedList(out, certificate.votes());
    }

    static OutcomeCertificate readOutcomeCertificate(WireReader in) {
        return new OutcomeCertificate(
                in.i64("seq"),
                in.digest("digest"),
                readAscendingList(
                        in,
                        "votes",
                        EncodedSizes.SIGNED_VOTE_BYTES,
                        StatementCodec::readSignedOutcomeVote,
                        OutcomeVote::replica));
    }

    static void putPrepared(WireWriter out, PreparedCertificate certificate) {
        putSigned(out, certificate.prePrepare());
        putSignedList(out, certificate.prepares());
    }

    static PreparedCertificate readPrepared(WireReader in) {
        return new PreparedCertificate(
                readSignedPrePrepare(in),
                readAscendingList(
                        in,
                        "prepares",
                        EncodedSizes.SIGNED_VOTE_BYTES,
                        StatementCodec::readSignedPrepare,
                        Prepare::replica));
    }

    static void putCommitCertificate(WireWriter out, CommitCertificate certificate) {
        out.i64(certificate.view());
        out.i64(certificate.seq());
        out.digest(certificate.digest());
        putSignedList(out, certificate.commits());
    }

    static CommitCertificate readCommitCertificate(WireReader in) {
        return new CommitCertificate(
                in.i64("view"),
                in.i64("seq"),
                in.digest("digest"),
                readAscendingList(
                        in,
                        "commits",
                        EncodedSizes.SIGNED_VOTE_BYTES,
                        StatementCodec::readSignedCommit,
                        Commit::replica));
    }

    static void putCheckpointCertificate(WireWriter out, CheckpointCertificate certificate) {
        out.i64(certificate.seq());
        out.digest(certificate.state());
        putSignedList(out, certificate.proof());
    }

    static CheckpointCertificate readCheckpointCertificate(WireReader in) {
        return new CheckpointCertificate(
                in.i64("seq"),
                in.digest("state"),
                readAscendingList(
                        in,
                        "proof",
                        EncodedSizes.SIGNED_CHECKPOINT_BYTES,
                        StatementCodec::readSignedCheckpoint,
                        Checkpoint::replica));
    }

    // VIEW-CHANGE and NEW-VIEW

    private static void putViewChange(WireWriter out, ViewChange change) {
        out.i64(change.view());
        putCheckpointCertificate(out, change.stable());
        List<PreparedCertificate> prepared = change.prepared();
        out.u32(prepared.size());
        for (int i = 0; i < prepared.size(); i++) {
            putPrepared(out, prepared.get(i));
        }
        out.u8(change.replica());
    }

    static Signed<ViewChange> readSignedViewChange(WireReader in) {
        long view = in.i64("view");
        CheckpointCertificate stable = readCheckpointCertificate(in);
        int count = in.elementCount("prepared", Limits.WINDOW_MAX, EncodedSizes.PREPARED_CERTIFICATE_BYTES_MIN);
        List<PreparedCertificate> prepared = new ArrayList<>(count);
        long previous = -1;
        for (int i = 0; i < count; i++) {
            PreparedCertificate next = readPrepared(in);
            if (next.seq() <= previous) {
                throw in.malformed(Reason.OUT_OF_ORDER, "prepared", "a seq above " + previous, next.seq());
            }
            previous = next.seq();
            prepared.add(next);
        }
        return attachSignature(in, new ViewChange(view, stable, prepared, readReplica(in)));
    }

    private static void putNewView(WireWriter out, NewView newView) {
        out.i64(newView.view());
        putSignedList(out, newView.viewChanges());
        putSignedList(out, newView.prePrepares());
        out.u8(newView.replica());
    }

    static Signed<NewView> readSignedNewView(WireReader in) {
        long view = in.i64("view");
        List<Signed<ViewChange>> viewChanges = readAscendingList(
                in,
                "viewChanges",
                EncodedSizes.SIGNED_VIEW_CHANGE_BYTES_MIN,
                StatementCodec::readSignedViewChange,
                ViewChange::replica);
        int count = in.elementCount("proposals", Limits.WINDOW_MAX, EncodedSizes.SIGNED_VOTE_BYTES);
        List<Signed<PrePrepare>> prePrepares = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            Signed<PrePrepare> next = readSignedPrePrepare(in);
            long seq = next.statement().seq();
            if (i > 0 && seq - 1 != prePrepares.get(i - 1).statement().seq()) {
                throw in.malformed(Reason.OUT_OF_ORDER, "proposals", "the seq after the one before", seq);
            }
            prePrepares.add(next);
        }
        return attachSignature(in, new NewView(view, viewChanges, prePrepares, readReplica(in)));
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.Statement;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.adversary.Message;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.MessageNames;
import io.pbft.simulator.world.SignedPart;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Presents a message of the wire format in the terms of the paper.
 *
 * @param origin the node from which the message came, if it is unsigned
 */
record PaperMessage(io.pbft.protocol.message.Message wire, NodeId origin, ByzantineHost host) implements Message {
    static Message create(Type type, long view, long seq, ByzantineHost host) {
        int self = host.self();
        Statement statement = switch (type) {
            case PRE_PREPARE -> new PrePrepare(0, 0, Digest.ZERO, self);
            case PREPARE -> new Prepare(0, 0, Digest.ZERO, self);
            case COMMIT -> new Commit(0, 0, Digest.ZERO, self);
            case CHECKPOINT -> new Checkpoint(0, Digest.ZERO, self);
            case VIEW_CHANGE -> new ViewChange(0, CheckpointCertificate.GENESIS, List.of(), self);
            case NEW_VIEW -> new NewView(0, List.of(), List.of(), self);
            case REQUEST, REPLY, OTHER ->
                throw new IllegalArgumentException(
                        "cannot create a message of type " + type + ". Reuse an observed message");
        };
        Message created = new PaperMessage(host.sealer().seal(statement).message(), statement.signer(), host)
                .withHeader(view, seq, Digest.ZERO, self);
        return type == Type.PRE_PREPARE ? created.withContents(List.of()) : created;
    }

    private @Nullable Statement statement() {
        Signed<?> signed = SignedPart.of(wire);
        return signed == null ? null : signed.statement();
    }

    @Override
    public Type type() {
        return switch (MessageNames.inPaper(wire.type())) {
            case REQUEST, SPREAD, READ_REQUEST -> Type.REQUEST;
            case REPLY, READ_REPLY -> Type.REPLY;
            case PRE_PREPARE -> Type.PRE_PREPARE;
            case PREPARE -> Type.PREPARE;
            case COMMIT -> Type.COMMIT;
            case CHECKPOINT -> Type.CHECKPOINT;
            case VIEW_CHANGE -> Type.VIEW_CHANGE;
            case NEW_VIEW -> Type.NEW_VIEW;
            default -> Type.OTHER;
        };
    }

    @Override
    public NodeId sender() {
        Statement statement = statement();
        return statement == null ? origin : statement.signer();
    }

    @Override
    public long view() {
        return switch (statement()) {
            case Vote vote -> vote.view();
            case ViewChange change -> change.view();
            case NewView newView -> newView.view();
            case ReplyRoot root -> root.view();
            case Request _, Checkpoint _, OutcomeVote _ -> -1;
            case null -> -1;
        };
    }

    @Override
    public long seq() {
        return switch (statement()) {
            case Vote vote -> vote.seq();
            case Checkpoint checkpoint -> checkpoint.seq();
            case ViewChange change -> change.stable().seq();
            case Request _, OutcomeVote _, NewView _, ReplyRoot _ -> -1;
            case null -> -1;
        };
    }

    @Override
    public Digest digest() {
        return switch (statement()) {
            case Vote vote -> vote.digest();
            case Checkpoint checkpoint -> checkpoint.state();
            case ViewChange change -> change.stable().state();
            case Request request -> request.digest();
            case OutcomeVote _, NewView _, ReplyRoot _ -> Digest.ZERO;
            case null -> Digest.ZERO;
        };
    }

    @Override
    public long timeMillis() {
        return wire instanceof Outline outline
                ? outline.partialBatch().timeMillis()
                : batch().map(Batch::timeMillis).orElse(-1L);
    }

    /** A PRE-PREPARE that is forwarded, outlined or part of a certificate has no whole batch attached. */
    private Optional<Batch> batch() {
        if (wire instanceof ProposedBatch proposed) {
            return Optional.of(proposed.batch());
        }
        return type() == Type.PRE_PREPARE ? host.collusionState().attacks.knownBatch(digest()) : Optional.empty();
    }

    @Override
    public boolean isReadOnly() {
        return wire instanceof ReadRequest || wire instanceof ReadReply;
    }

    @Override
    public List<Bytes> payloads() {
        if (wire instanceof Reply reply) {
            return reply.items().stream()
                    .flatMap(item -> item.result().stream())
                    .toList();
        } else if (wire instanceof ReadReply reply) {
            return reply.result().stream().toList();
        } else if (wire instanceof ReadRequest read) {
            return List.of(read.operation());
        }
        return statement() instanceof Request request ? List.copyOf(request.operations()) : List.of();
    }

    @Override
    public List<Message> contents() {
        List<Signed<?>> inner = new ArrayList<>();
        batch().ifPresent(batch -> inner.addAll(batch.requests()));
        if (statement() instanceof ViewChange change) {
            inner.addAll(change.stable().proof());
            for (PreparedCertificate certificate : change.prepared()) {
                inner.add(certificate.prePrepare());
                inner.addAll(certificate.prepares());
            }
        } else if (statement() instanceof NewView newView) {
            inner.addAll(newView.viewChanges());
            inner.addAll(newView.prePrepares());
        }
        return inner.stream()
                .<Message>map(signed -> new PaperMessage(signed, origin, host))
                .toList();
    }

    @Override
    public Message withSender(NodeId replica) {
        require(replica.isReplica(), "cannot have a client as its sender");
        return withHeader(view(), seq(), digest(), replica.index());
    }

    @Override
    public Message withView(long view) {
        require(view() >= 0, "has no view");
        return withHeader(view, seq(), digest(), sender().index());
    }

    @Override
    public Message withSeq(long seq) {
        require(seq() >= 0, "has no sequence number");
        return withHeader(view(), seq, digest(), sender().index());
    }

    @Override
    public Message withDigest(Digest digest) {
        require(seq() >= 0, "has no digest that a replica can alter");
        return withHeader(view(), seq(), digest, sender().index());
    }

    private Message withHeader(long view, long seq, Digest digest, int replica) {
        return altered(
                switch (statement()) {
                    case PrePrepare _ -> {
                        Signed<PrePrepare> header = sign(new PrePrepare(view, seq, digest, replica));
                        if (wire instanceof Outline outline) {
                            yield new Outline(header, outline.partialBatch(), outline.omittedDigests());
                        }
                        yield wire instanceof ProposedBatch proposed
                                ? new ProposedBatch(header, proposed.batch())
                                : header;
                    }
                    case Prepare _ -> sign(new Prepare(view, seq, digest, replica));
                    case Commit _ -> sign(new Commit(view, seq, digest, replica));
                    case Checkpoint c -> sign(new Checkpoint(seq, digest, replica, c.era(), c.boundary(), c.ledger()));
                    case ViewChange(var _, var stable, var prepared, var _) ->
                        sign(new ViewChange(
                                view, new CheckpointCertificate(seq, digest, stable.proof()), prepared, replica));
                    case NewView n -> sign(new NewView(view, n.viewChanges(), n.prePrepares(), replica));
                    case ReplyRoot root
                    when wire instanceof Reply reply ->
                        new Reply(sign(new ReplyRoot(view, root.root(), root.leaves(), replica)), reply.items());
                    case Request _, OutcomeVote _, ReplyRoot _ -> throw invalid("cannot be signed by a replica");
                    case null -> throw invalid("cannot be signed by a replica");
                });
    }

    @Override
    public Message withTimeMillis(long timeMillis) {
        require(type() == Type.PRE_PREPARE, "has no batch");
        return withBatch(timeMillis, contents());
    }

    private Message withBatch(long timeMillis, List<Message> requests) {
        Batch batch = host.collusionState().attacks.batch(timeMillis, select(requests, Request.class));
        return altered(new ProposedBatch(sign(new PrePrepare(view(), seq(), batch.digest(), sender().index())), batch));
    }

    @Override
    public Message withResult(Bytes result) {
        if (wire instanceof ReadReply r) {
            return altered(new ReadReply(
                    r.nonce(), r.seq(), r.timeMillis(), Outcome.EXECUTED, Digest.of(result), Optional.of(result)));
        } else if (wire instanceof Reply reply) {
            return altered(ReplicaBehaviours.FalseReply.withResult(reply, result, 0, sender().index(), this::sign));
        }
        throw invalid("has no result");
    }

    @Override
    public Message withContents(List<Message> contents) {
        if (type() == Type.PRE_PREPARE) {
            requireOnly(contents, Type.REQUEST);
            return withBatch(timeMillis() < 0 ? host.wallMillis() : timeMillis(), contents);
        } else if (type() == Type.NEW_VIEW) {
            requireOnly(contents, Type.VIEW_CHANGE, Type.PRE_PREPARE);
            return altered(sign(new NewView(
                    view(), select(contents, ViewChange.class), select(contents, PrePrepare.class), sender().index())));
        }
        require(type() == Type.VIEW_CHANGE, "has no contents");
        requireOnly(contents, Type.CHECKPOINT, Type.PRE_PREPARE, Type.PREPARE);
        List<PreparedCertificate> prepared = new ArrayList<>();
        int end = contents.size();
        for (int i = end - 1; i >= 0; i--) {
            if (contents.get(i).type() == Type.PRE_PREPARE) {
                List<Message> group = contents.subList(i, end);
                prepared.add(
                        0,
                        new PreparedCertificate(select(group, PrePrepare.class).get(0), select(group, Prepare.class)));
                end = i;
            }
        }
        require(select(contents.subList(0, end), Prepare.class).isEmpty(), "needs a PRE-PREPARE before its PREPAREs");
        CheckpointCertificate stable = new CheckpointCertificate(seq(), digest(), select(contents, Checkpoint.class));
        return altered(sign(new ViewChange(view(), stable, prepared, sender().index())));
    }

    private static <S extends Statement> List<Signed<S>> select(List<Message> messages, Class<S> kind) {
        List<Signed<S>> selected = new ArrayList<>();
        for (Message message : messages) {
            Signed<?> signed = SignedPart.of(((PaperMessage) message).wire);
            if (signed != null && kind.isInstance(signed.statement())) {
                selected.add(signed.as(kind));
            }
        }
        return selected;
    }

    private void requireOnly(List<Message> contents, Type... allowed) {
        for (Message inner : contents) {
            if (!List.of(allowed).contains(inner.type()) || inner.isReadOnly()) {
                throw invalid("cannot contain " + inner);
            }
        }
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw invalid(problem);
        }
    }

    private IllegalArgumentException invalid(String problem) {
        return new IllegalArgumentException(this + " " + problem);
    }

    private <S extends Statement> Signed<S> sign(S statement) {
        return host.collusionState().attacks.sign(statement, host);
    }

    /** Encodes and decodes the message, because the simulated network does not reject malformed messages by default. */
    private Message altered(io.pbft.protocol.message.Message changed) {
        try {
            return new PaperMessage(Codec.decode(Codec.encode(changed)), origin, host);
        } catch (MalformedMessage | IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "the " + MessageNames.of(changed.type()) + " cannot be encoded: " + e.getMessage(), e);
        }
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof PaperMessage that && wire.equals(that.wire);
    }

    @Override
    public int hashCode() {
        return Long.hashCode(MessageHash.decisionKey(wire));
    }

    @Override
    public String toString() {
        return "<"
                + (type() == Type.OTHER
                        ? MessageNames.of(wire.type())
                        : type().name().replace('_', '-'))
                + (isReadOnly() ? ", read-only" : "")
                + (view() < 0 ? "" : ", v=" + view())
                + (seq() < 0 ? "" : ", n=" + seq())
                + (digest().equals(Digest.ZERO) ? "" : ", d=" + digest().toHex().substring(0, 8))
                + ", " + sender() + ">";
    }
}

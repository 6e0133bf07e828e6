package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerklePaths;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.NodeId.Kind;
import io.pbft.protocol.StatementValidator.Refused;
import io.pbft.protocol.Verdict.Rejected;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Notice;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a message is to be believed as far as it goes: that its sender may send it, that its fields make
 * sense together, that every certificate in it is whole and every signature in it, however deep, is its signer's.
 * What it accepts becomes a {@link Verified}; there is no other way to get one of what a peer sent.
 *
 * <p>It holds no protocol state: whether a valid message is of use now is for the core.
 *
 * <p>The order of the checks bounds what a hostile peer can make a replica spend: first the sender's kind and
 * everything that {@link StatementValidator} can see without hashing, over the whole message; then the outermost signature, so
 * that whoever makes us check a thousand nested ones has signed for it; then digests, and last the nested signatures.
 * Signatures that were found valid before are not checked again while the cache remembers them.
 *
 * <p>Thread-safe.
 */
public final class Verifier {
    private final VerifierContext context;

    private final Clients clients;
    private final StatementValidator rules;
    private final SignatureScheme scheme;
    private final SignatureCache cache;

    /**
     * Who the clients are.
     *
     * @param taken whose requests are taken from themselves
     * @param ordered whose requests may stand in a batch, or be passed on
     * @param unnamed whose requests may stand in a batch that names no keys
     * @param inState whether the replicated state says it, so that batches name the keys
     * @param known whether what is in a batch was verified before: see {@link #ofOwnJournal}
     */
    private record Clients(
            ClientKeys taken, ClientKeys ordered, Optional<ClientKeys> unnamed, boolean inState, boolean known) {
        StatementValidator.Keys keys() {
            if (!inState) {
                return StatementValidator.Keys.NEVER;
            }
            return known || unnamed.isPresent() ? StatementValidator.Keys.PERHAPS : StatementValidator.Keys.ALWAYS;
        }

        boolean has(int client) {
            return inState
                    ? client >= 0 && client <= Learners.LAST_ID
                    : known || !ordered.of(client).isEmpty();
        }
    }

    /** @param cacheEntriesMax valid signatures that are remembered, at some 120 bytes each; 0: none */
    public Verifier(VerifierContext context, SignatureScheme scheme, int cacheEntriesMax) {
        this(context, ClientKeys.listed(context.clients()), scheme, new SignatureCache(cacheEntriesMax));
    }

    private Verifier(VerifierContext context, ClientKeys clients, SignatureScheme scheme, SignatureCache cache) {
        this(context, new Clients(clients, clients, Optional.of(clients), false, false), scheme, cache);
    }

    private Verifier(VerifierContext context, Clients clients, SignatureScheme scheme, SignatureCache cache) {
        this.context = context;
        this.clients = clients;
        this.rules = new StatementValidator(context, clients::has, clients.keys());
        this.scheme = scheme;
        this.cache = cache;
    }

    public Verifier(ClusterConfig config, SignatureScheme scheme, int cacheEntriesMax) {
        this(VerifierContext.of(config), scheme, cacheEntriesMax);
    }

    /**
     * The same for another node of the same cluster in this process: what one of them has found valid, all remember.
     * One signature under a tree of replies is for all clients with a leaf in it.
     */
    public Verifier withSelf(NodeId self) {
        return new Verifier(context.withSelf(self), clients, scheme, cache);
    }

    /**
     * The same with other clients than those of its context.
     *
     * @param fromThem whose requests are taken from themselves
     * @param fromOthers whose requests are taken in batches, and from replicas that pass them on: all of {@code fromThem}, and
     *     whom other replicas may serve already, or still
     */
    public Verifier withClients(ClientKeys fromThem, ClientKeys fromOthers) {
        return new Verifier(
                context,
                new Clients(fromThem, fromOthers, Optional.of(fromOthers), false, clients.known()),
                scheme,
                cache);
    }

    /**
     * The same for a cluster whose clients are a part of the replicated state. Batches name the keys of their requests
     * there, since replicas execute a change at different moments, and none may refuse what another accepts.
     *
     * @param now whose requests are taken, as far as this replica has executed
     */
    public Verifier withClientsInState(ClientKeys now) {
        return withClientsInState(now, Optional.empty());
    }

    /**
     * The same for a cluster whose clients have become a part of the state: batches from before that name no keys.
     *
     * @param before who the clients were then, and the first administrators, one of whom asked that this may begin
     */
    public Verifier withClientsInState(ClientKeys now, ClientKeys before) {
        return withClientsInState(now, Optional.of(before));
    }

    private Verifier withClientsInState(ClientKeys now, Optional<ClientKeys> before) {
        return new Verifier(context, new Clients(now, now, before, true, clients.known()), scheme, cache);
    }

    /**
     * The same for what this node wrote down itself once it had verified it. Clients come and go meanwhile, so their
     * signatures in a batch are left out: that the batch is the one that was verified then, its digest tells, which
     * replicas signed.
     */
    public Verifier ofOwnJournal() {
        Clients known = new Clients(clients.taken(), clients.ordered(), clients.unnamed(), clients.inState(), true);
        return new Verifier(context, known, scheme, cache);
    }

    /**
     * Checks a message whole.
     *
     * @param from the node at the other end of the connection, as the connection proved it
     */
    public Verdict verify(NodeId from, Message message) {
        try {
            if (!rules.has(from) && !mayLearn(from, message)) {
                throw new Refused(Rejection.WRONG_SENDER, message.type() + " from " + from);
            }
            PublicKey key = check(from, message);
            return new Verdict.Accepted(new Verified<>(from, message, key));
        } catch (Refused e) {
            return e.verdict();
        }
    }

    /** Whether a replica that is no member yet may say this: where the state says that it is to join. */
    private boolean mayLearn(NodeId from, Message message) {
        return from.isReplica()
                && clients.inState()
                && from.index() < Limits.REPLICAS_MAX
                && Learners.maySend(from.index(), message)
                && !clients.taken().of(Learners.client(from.index())).isEmpty();
    }

    /** Checks a checkpoint's proof by itself; empty: it holds. */
    public Optional<Rejected> verify(CheckpointCertificate certificate) {
        return verdict(() -> {
            rules.stable(certificate);
            signatures(certificate.proof());
        });
    }

    /** Checks a prepared certificate by itself; empty: it holds. */
    public Optional<Rejected> verify(PreparedCertificate certificate) {
        return verdict(() -> {
            rules.prepared(certificate);
            signatures(certificate);
        });
    }

    /** Checks a commit certificate by itself; empty: it holds. */
    public Optional<Rejected> verify(CommitCertificate certificate) {
        return verdict(() -> {
            rules.committed(certificate);
            signatures(certificate.commits());
        });
    }

    /** Whether a statement is its signer's, whatever it says: all that evidence against the signer needs. */
    public boolean isSigned(Signed<?> signed) {
        return rules.has(signed.statement().signer()) && signatureHolds(signed);
    }

    /** Signatures that the cache spared. */
    public long cacheHits() {
        return cache.hits();
    }

    /** Signatures that were not in the cache and were checked. */
    public long cacheMisses() {
        return cache.misses();
    }

    /** Valid signatures that are remembered now. */
    public int cacheSize() {
        return cache.size();
    }

    private static Optional<Rejected> verdict(Runnable check) {
        try {
            check.run();
            return Optional.empty();
        } catch (Refused e) {
            return Optional.of(e.verdict());
        }
    }

    /** Returns the key that a REQUEST is signed with. */
    private @Nullable PublicKey check(NodeId from, Message message) {
        switch (message.type()) {
            case REQUEST -> {
                return checkRequest(from, ((Signed<?>) message).as(Request.class));
            }
            case PRE_PREPARE, PREPARE, COMMIT, CHECKPOINT, VIEW_CHANGE, NEW_VIEW, REPLY_ROOT -> {
                // Replicas pass each other's statements on: who signed is what counts, not who sent.
                sentBy(Kind.REPLICA, from, message);
                Signed<?> signed = (Signed<?>) message;
                rules.statement(signed.statement());
                signaturesWithin(signed);
            }
            case SPREAD -> {
                sentBy(Kind.CLIENT, from, message);
                return checkRequest(from, ((Spread) message).request());
            }
            case PROPOSAL -> checkProposal(from, (Proposal) message);
            case OUTLINE -> checkOutline(from, (Outline) message);
            case DECISION -> checkDecision(from, (Decision) message);
            case BATCH_BODY -> {
                sentBy(Kind.REPLICA, from, message);
                Batch batch = ((BatchBody) message).batch();
                rules.batch(batch);
                requests(batch);
            }
            case STABLE_PROOF -> {
                sentBy(Kind.REPLICA, from, message);
                CheckpointCertificate certificate = ((StableProof) message).certificate();
                rules.stable(certificate);
                signatures(certificate.proof());
            }
            case REPLY -> checkReply(from, (Reply) message);
            case READ_REPLY -> checkReadReply(from, (ReadReply) message);
            case READ_REQUEST -> {
                sentBy(Kind.CLIENT, from, message);
                fieldWithin("operation", ((ReadRequest) message).operation().size(), Limits.OPERATION_BYTES_MAX);
                fieldWithin("era", ((ReadRequest) message).era(), Era.NUMBER_MAX);
            }
            case REPLY_FETCH -> {
                sentBy(Kind.CLIENT, from, message);
                ReplyFetch fetch = (ReplyFetch) message;
                fieldWithin("epoch", fetch.epoch(), Long.MAX_VALUE);
                fieldWithin("number", fetch.number(), Long.MAX_VALUE);
            }
            case REFUSAL, HELD -> sentBy(Kind.REPLICA, from, message);
            case NOTICE -> checkNotice(from, (Notice) message);
            case STATUS -> checkStatus(from, (Status) message);
            case BATCH_FETCH -> {
                sentBy(Kind.REPLICA, from, message);
                fieldWithin("digests", ((BatchFetch) message).digests().size(), Limits.FETCH_BATCHES_MAX);
            }
            case STATE_FETCH -> {
                sentBy(Kind.REPLICA, from, message);
                fieldWithin("seq", ((StateFetch) message).seq(), Long.MAX_VALUE);
                fieldWithin("paths", ((StateFetch) message).paths().size(), Limits.STATE_NODES_MAX);
            }
            case STATE_NODES -> checkStateNodes(from, (StateNodes) message);
            case LINK -> checkLink(from, (Link) message);
            case FOLLOW -> {
                sentBy(Kind.CLIENT, from, message);
                fieldWithin("until", ((Follow) message).until(), Long.MAX_VALUE);
                fieldWithin("era", ((Follow) message).era(), Era.NUMBER_MAX);
            }
            case EVENTS -> {
                sentBy(Kind.REPLICA, from, message);
                fieldWithin("marks", ((Events) message).marks().size(), Limits.EVENT_LINKS_MAX);
            }
        }
        return null;
    }

    private static void checkNotice(NodeId from, Notice notice) {
        sentBy(Kind.REPLICA, from, notice);
        fieldWithin("first", notice.first(), Long.MAX_VALUE - notice.operations());
    }

    private static void checkStateNodes(NodeId from, StateNodes nodes) {
        sentBy(Kind.REPLICA, from, nodes);
        fieldWithin("seq", nodes.seq(), Long.MAX_VALUE);
        fieldWithin("nodes", nodes.nodes().size(), nodes.available() ? Limits.STATE_NODES_MAX : 0);
    }

    private void checkLink(NodeId from, Link link) {
        sentBy(Kind.REPLICA, from, link);
        rules.link(link);
        signatures(link.border().proof());
    }

    private static void sentBy(Kind kind, NodeId from, Message message) {
        if (from.kind() != kind) {
            throw new Refused(Rejection.WRONG_SENDER, message.type() + " from " + from);
        }
    }

    private static void fieldWithin(String field, long value, long max) {
        if (value < 0 || value > max) {
            throw new Refused(Rejection.BAD_FIELD, field + ": expected 0 to " + max + ", found " + value);
        }
    }

    // A replica may forward a client's request; a client sends its own alone.
    private PublicKey checkRequest(NodeId from, Signed<Request> signed) {
        NodeId client = signed.statement().signer();
        if (from.isClient() && !from.equals(client)) {
            throw new Refused(Rejection.WRONG_SENDER, "a REQUEST of " + client + " from " + from);
        }
        rules.statement(signed.statement());
        List<PublicKey> known = (from.isClient() ? clients.taken() : clients.ordered()).of(client.index());
        if (known.isEmpty() && Learners.has(client.index())) {
            throw new Refused(Rejection.OTHER_ERA, "REQUEST by " + client + ", who is a member, or is not to join");
        }
        if (known.isEmpty()) {
            throw new Refused(Rejection.UNKNOWN_SIGNER, "REQUEST by " + client + ", whom not all replicas know now");
        }
        PublicKey key = signerOf(signed, known).orElseThrow(() -> badSignature(signed));
        adminOperations(signed.statement());
        return key;
    }

    private void checkProposal(NodeId from, Proposal proposal) {
        sentBy(Kind.REPLICA, from, proposal);
        rules.statement(proposal.prePrepare().statement());
        rules.batch(proposal.batch());
        signature(proposal.prePrepare());
        digestMatches(proposal.prePrepare().statement().digest(), proposal.batch());
        requests(proposal.batch());
    }

    /** The rest is checked when it is a proposal again. */
    private void checkOutline(NodeId from, Outline outline) {
        rules.outline(from, outline);
        signature(outline.prePrepare());
    }

    private void checkDecision(NodeId from, Decision decision) {
        sentBy(Kind.REPLICA, from, decision);
        rules.committed(decision.certificate());
        rules.batch(decision.batch());
        digestMatches(decision.certificate().digest(), decision.batch());
        signatures(decision.certificate().commits());
        requests(decision.batch());
    }

    private static void digestMatches(Digest expected, Batch batch) {
        if (!batch.digest().equals(expected)) {
            throw new Refused(
                    Rejection.DIGEST_MISMATCH,
                    "expected a batch with digest " + expected + ", found " + batch.digest());
        }
    }

    private static void checkStatus(NodeId from, Status status) {
        sentBy(Kind.REPLICA, from, status);
        fieldWithin("view", status.view(), Long.MAX_VALUE);
        fieldWithin("lastExecuted", status.lastExecuted(), Long.MAX_VALUE);
        fieldWithin("stable", status.stable(), Long.MAX_VALUE);
        fieldWithin("awaited", status.awaited(), Long.MAX_VALUE);
    }

    private void checkReadReply(NodeId from, ReadReply reply) {
        sentBy(Kind.REPLICA, from, reply);
        if (reply.outcome() != Outcome.EXECUTED && reply.outcome() != Outcome.FAILED) {
            throw new Refused(Rejection.BAD_FIELD, "outcome " + reply.outcome() + " of a read");
        }
        resultMatches(reply.digest(), reply.result());
    }

    /** A reply counts for the replica whose signature is on its root, whoever sent it (rule: signed replies). */
    private void checkReply(NodeId from, Reply reply) {
        sentBy(Kind.REPLICA, from, reply);
        ReplyRoot root = reply.root().statement();
        rules.statement(root);
        int previous = -1;
        for (Reply.Item item : reply.items()) {
            if (item.index() <= previous) {
                throw new Refused(Rejection.NOT_ASCENDING, "leaf " + item.index() + " after " + previous);
            }
            previous = item.index();
            NodeId client = NodeId.client(item.leaf().client());
            boolean own = context.self().filter(client::equals).isPresent();
            boolean toAnybody = context.self().filter(NodeId::isClient).isEmpty();
            if (!own && !(toAnybody && rules.has(client))) {
                throw new Refused(Rejection.WRONG_CLIENT, "a REPLY to " + client);
            }
        }
        signature(reply.root());
        MerklePaths paths = new MerklePaths();
        Optional<Digest> signed = Optional.of(root.root());
        for (Reply.Item item : reply.items()) {
            Digest leaf = MerkleTree.leafHash(Codec.leafBytes(item.leaf()));
            if (!paths.rootOf(leaf, item.index(), root.leaves(), item.path()).equals(signed)) {
                throw new Refused(Rejection.BAD_PATH, "leaf " + item.index() + " of " + root.leaves());
            }
            resultMatches(item.leaf().result(), item.result());
        }
    }

    private static void resultMatches(Digest expected, Optional<Bytes> result) {
        if (result.isPresent() && !Digest.of(result.get()).equals(expected)) {
            throw new Refused(Rejection.DIGEST_MISMATCH, "a result that does not have the digest " + expected);
        }
    }

    // Signatures

    /** That no request stands twice, and that each is its client's. */
    private void requests(Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        if (requests.size() > 1) {
            Set<Digest> seen = new HashSet<>();
            for (Signed<Request> request : requests) {
                if (!seen.add(request.statement().digest())) {
                    throw new Refused(
                            Rejection.DUPLICATE_REQUEST, request.statement().toString());
                }
            }
        }
        if (clients.known()) {
            return;
        }
        if (batch.keys().isEmpty()) {
            for (Signed<Request> request : requests) {
                ClientKeys known = clients.unnamed().orElse(clients.ordered());
                if (signerOf(request, known.of(request.statement().client())).isEmpty()) {
                    throw badSignature(request);
                }
                adminOperations(request.statement());
            }
            return;
        }
        for (int i = 0; i < requests.size(); i++) {
            if (!signatureHolds(requests.get(i), batch.keys().get(i))) {
                throw badSignature(requests.get(i));
            }
            adminOperations(requests.get(i).statement());
        }
    }

    /** What an administrator asks for is whole, and signed by whom it names; whether that suffices, execution says. */
    private void adminOperations(Request request) {
        if (request.client() < Administrators.FIRST_ID) {
            return;
        }
        for (Bytes operation : request.operations()) {
            if (operation.isEmpty()) {
                // With it every client asks whether its session is taken. It does nothing.
                continue;
            }
            try {
                AdminOperation asked = AdminOperation.decode(operation);
                if (Learners.has(request.client()) && !(asked instanceof AdminOperation.Ready)) {
                    // Before its signatures are looked at, of which it could make up any number.
                    throw new Refused(
                            Rejection.BAD_REQUEST, "of a replica that is to join: it may only say that it is ready");
                }
                if (!isSigned(asked)) {
                    throw new Refused(Rejection.BAD_SIGNATURE, "a change that is not signed by whom it names");
                }
            } catch (MalformedMessage e) {
                throw new Refused(Rejection.BAD_REQUEST, "of an administrator: " + e.getMessage());
            }
        }
    }

    private boolean isSigned(AdminOperation asked) {
        if (asked instanceof AdminOperation.Make make) {
            return make.change().isSigned(context.clusterId(), scheme);
        }
        if (asked instanceof AdminOperation.Adopt adopt) {
            return adopt.plan().isSigned(context.clusterId(), scheme, false);
        }
        if (asked instanceof AdminOperation.Await await) {
            return await.plan().isSigned(context.clusterId(), scheme, true);
        }
        if (asked instanceof AdminOperation.CancelTimers cancel) {
            return cancel.cancellation().isSigned(context.clusterId(), scheme);
        }
        return !(asked instanceof AdminOperation.Serve serve) || serve.change().isSigned(context.clusterId(), scheme);
    }

    /** The signature of a statement, and then those of the statements in it. */
    private void signaturesWithin(Signed<?> signed) {
        signature(signed);
        if (signed.statement() instanceof ViewChange change) {
            signaturesIn(change);
        } else if (signed.statement() instanceof NewView newView) {
            signatures(newView.proposals());
            signatures(newView.viewChanges());
            for (Signed<ViewChange> change : newView.viewChanges()) {
                signaturesIn(change.statement());
            }
        }
    }

    private void signaturesIn(ViewChange change) {
        signatures(change.stable().proof());
        for (PreparedCertificate certificate : change.prepared()) {
            signatures(certificate);
        }
    }

    private void signatures(PreparedCertificate certificate) {
        signature(certificate.prePrepare());
        signatures(certificate.prepares());
    }

    private <S extends Statement> void signatures(List<Signed<S>> all) {
        for (int i = 0; i < all.size(); i++) {
            signature(all.get(i));
        }
    }

    private void signature(Signed<?> signed) {
        if (!signatureHolds(signed)) {
            throw badSignature(signed);
        }
    }

    private static Refused badSignature(Signed<?> signed) {
        return new Refused(
                Rejection.BAD_SIGNATURE,
                "not " + signed.statement().signer() + "'s on "
                        + signed.statement().type());
    }

    private boolean signatureHolds(Signed<?> signed) {
        Statement statement = signed.statement();
        NodeId signer = statement.signer();
        if (signer.isReplica()) {
            return signatureHolds(signed, context.replica(signer.index()));
        }
        return signerOf(signed, clients.ordered().of(signer.index())).isPresent();
    }

    private Optional<PublicKey> signerOf(Signed<?> signed, List<PublicKey> known) {
        for (PublicKey key : known) {
            if (signatureHolds(signed, key)) {
                return Optional.of(key);
            }
        }
        return Optional.empty();
    }

    /** A key that came in a batch is looked at as one in a configuration is: no two replicas may differ over a signature. */
    private boolean isKey(PublicKey key) {
        if (!clients.inState()) {
            return true;
        }
        try {
            return scheme.publicKey(key.encoded()).equals(key);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private boolean signatureHolds(Signed<?> signed, PublicKey signer) {
        Statement statement = signed.statement();
        Digest digest = Codec.digest(statement);
        SignatureCache.Key key = new SignatureCache.Key(signer, statement.type(), digest, signed.signature());
        if (cache.has(key)) {
            return true;
        }
        Digest scope = Era.scope(context.clusterId(), context.era().id(), statement.type());
        byte[] payload = SigningPayload.of(scope, statement.type(), digest);
        boolean holds = isKey(signer) && scheme.verify(signer, payload, signed.signature());
        if (holds) {
            cache.add(key);
        }
        return holds;
    }
}

package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.internal.MerklePathCache;
import io.pbft.protocol.NodeId.Kind;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.codec.ProvenReplies;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.Outline;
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
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.protocol.validation.ClientKeys;
import io.pbft.protocol.validation.ParallelChecks;
import io.pbft.protocol.validation.SignatureCache;
import io.pbft.protocol.validation.StatementValidator;
import io.pbft.protocol.validation.StatementValidator.ValidationFailure;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.protocol.validation.VerifierResult.Rejected;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Validates and authenticates received messages. It checks that the sender may send the message, that the fields are
 * consistent, that every certificate is complete and that every signature at any depth is valid. This is the only way
 * to obtain a {@link Verified} for a received message.
 *
 * <p>The verifier has no protocol state. The core decides whether a valid message is currently useful.
 *
 * <p>The order of the checks bounds the work that a hostile peer can cause. First come the sender's kind and the
 * structural checks of {@link StatementValidator} over the whole message. Next is the outermost signature, so that a
 * peer must sign for the nested signatures it makes a replica check. Digests and nested signatures come last.
 * Signatures that are still in the cache are not verified again.
 *
 * <p>Thread-safe.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Verifier {
    private final VerifierContext context;

    private final AcceptedClients clients;
    private final StatementValidator validator;
    private final SignatureScheme scheme;
    private final SignatureCache cache;
    private final ApprovalVerifier approvals;
    private final ParallelChecks parallel;

    /**
     * The client keys that are accepted in each context.
     *
     * @param currentKeys the keys for requests outside a batch
     * @param keylessBatchKeys the keys for requests in a batch that lists no keys
     * @param keysInState whether clients are part of the replicated state, in which case batches list the keys
     * @param skipsClientSignatures whether the requests in a batch were verified earlier; see {@link #forLocalJournal}
     */
    private record AcceptedClients(
            ClientKeys currentKeys,
            Optional<ClientKeys> keylessBatchKeys,
            boolean keysInState,
            boolean skipsClientSignatures) {
        StatementValidator.BatchKeyPolicy batchKeyPolicy() {
            if (!keysInState) {
                return StatementValidator.BatchKeyPolicy.NEVER;
            }
            return skipsClientSignatures || keylessBatchKeys.isPresent()
                    ? StatementValidator.BatchKeyPolicy.OPTIONAL
                    : StatementValidator.BatchKeyPolicy.ALWAYS;
        }

        boolean has(int client) {
            return keysInState
                    ? client >= 0 && client <= RecoveryAgentIds.LAST_ID
                    : skipsClientSignatures || !currentKeys.of(client).isEmpty();
        }
    }

    /**
     * Creates a verifier.
     *
     * @param cacheEntriesMax the number of valid signatures to cache, at about 120 bytes each; 0 disables the cache
     */
    public Verifier(VerifierContext context, SignatureScheme scheme, int cacheEntriesMax) {
        this(context, ClientKeys.fromList(context.clientKeys()), scheme, cacheEntriesMax);
    }

    private Verifier(VerifierContext context, ClientKeys clients, SignatureScheme scheme, int cacheEntriesMax) {
        this(
                context,
                new AcceptedClients(clients, Optional.of(clients), false, false),
                scheme,
                new SignatureCache(cacheEntriesMax),
                new ApprovalVerifier(context.clusterId(), scheme, cacheEntriesMax / 4),
                ParallelChecks.SEQUENTIAL);
    }

    private Verifier(
            VerifierContext context,
            AcceptedClients clients,
            SignatureScheme scheme,
            SignatureCache cache,
            ApprovalVerifier approvals,
            ParallelChecks parallel) {
        this.context = context;
        this.clients = clients;
        this.validator = new StatementValidator(context, clients::has, clients.batchKeyPolicy());
        this.scheme = scheme;
        this.cache = cache;
        this.approvals = approvals;
        this.parallel = parallel;
    }

    public Verifier(ClusterConfig config, SignatureScheme scheme, int cacheEntriesMax) {
        this(VerifierContext.of(config), scheme, cacheEntriesMax);
    }

    /**
     * Returns a verifier for a different node of the same cluster in this process. The two share their signature cache,
     * which helps because one signed reply tree serves every client that has a leaf in it.
     */
    public Verifier withSelf(NodeId self) {
        return new Verifier(context.withSelf(self), clients, scheme, cache, approvals, parallel);
    }

    /**
     * Returns a verifier for a cluster whose clients are part of the replicated state. Batches then list the keys of
     * their requests, because replicas execute a key change at different times and must still accept the same batches.
     *
     * @param now the clients whose requests are accepted, as of this replica's last executed operation
     */
    public Verifier withClientsInState(ClientKeys now) {
        return withClientsInState(now, Optional.empty());
    }

    /**
     * Returns a verifier for a cluster that moved its clients into the replicated state while it was running. Batches
     * from before that migration list no keys.
     *
     * @param before the clients before the migration, and the initial administrators, one of whom requested it
     */
    public Verifier withClientsInState(ClientKeys now, ClientKeys before) {
        return withClientsInState(now, Optional.of(before));
    }

    private Verifier withClientsInState(ClientKeys now, Optional<ClientKeys> before) {
        return new Verifier(
                context,
                new AcceptedClients(now, before, true, clients.skipsClientSignatures()),
                scheme,
                cache,
                approvals,
                parallel);
    }

    /**
     * Returns a verifier for messages that this node verified earlier and wrote to its own journal. It skips the client
     * signatures in batches, because the clients may have changed since then. The batch digest, which replicas signed,
     * proves that the batch is unchanged.
     */
    public Verifier forLocalJournal() {
        AcceptedClients known =
                new AcceptedClients(clients.currentKeys(), clients.keylessBatchKeys(), clients.keysInState(), true);
        return new Verifier(context, known, scheme, cache, approvals, parallel);
    }

    /** Returns a verifier that spreads the client signatures of a batch over several threads. Its verdicts are the same. */
    public Verifier withParallelChecks(ParallelChecks checks) {
        return new Verifier(context, clients, scheme, cache, approvals, checks);
    }

    /**
     * Verifies a complete message.
     *
     * @param from the authenticated peer of the connection
     */
    public VerifierResult verify(NodeId from, Message message) {
        try {
            if (!validator.isKnownNode(from) && !isAllowedFromLearner(from, message)) {
                throw new ValidationFailure(Rejection.WRONG_SENDER, message.type() + " from " + from);
            }
            PublicKey key = checkMessage(from, message);
            return new VerifierResult.Accepted(new Verified<>(from, message, key));
        } catch (ValidationFailure e) {
            return e.verdict();
        }
    }

    /** Works like {@link #verify(NodeId, Message)}, but does not hash the items of a proven reply again. */
    public VerifierResult verify(NodeId from, Message message, ProvenReplies proven) {
        if (!(message instanceof Reply reply && proven.contains(reply) && validator.isKnownNode(from))) {
            return verify(from, message);
        }
        try {
            checkReplyExceptHashes(from, reply);
            return new VerifierResult.Accepted(new Verified<>(from, message, null));
        } catch (ValidationFailure e) {
            return e.verdict();
        }
    }

    /** Returns whether the sender is a learner according to the replicated state and may send this message. */
    private boolean isAllowedFromLearner(NodeId from, Message message) {
        return from.isReplica()
                && clients.keysInState()
                && from.index() < Limits.REPLICAS_MAX
                && learnerMaySend(from.index(), message)
                && !clients.currentKeys().of(LearnerIds.clientId(from.index())).isEmpty();
    }

    /** A learner may send only a status, a state fetch or its own request. */
    private static boolean learnerMaySend(int replica, Message message) {
        return message instanceof Status
                || message instanceof StateFetch
                || (message instanceof Signed<?> signed
                        && signed.statement() instanceof Request request
                        && request.client() == LearnerIds.clientId(replica));
    }

    /** Verifies a standalone checkpoint certificate. Returns empty if it is valid. */
    public Optional<Rejected> verify(CheckpointCertificate certificate) {
        return catchRejection(() -> {
            validator.checkStable(certificate);
            checkSignatures(certificate.proof());
        });
    }

    /** Verifies a standalone certificate of outcomes. Returns empty if it is valid. */
    public Optional<Rejected> verify(OutcomeCertificate certificate) {
        return catchRejection(() -> {
            validator.checkOutcomeCertificate(certificate);
            checkSignatures(certificate.votes());
        });
    }

    /** Verifies a standalone prepared certificate. Returns empty if it is valid. */
    public Optional<Rejected> verify(PreparedCertificate certificate) {
        return catchRejection(() -> {
            validator.checkPrepared(certificate);
            checkSignatures(certificate);
        });
    }

    /** Verifies a standalone commit certificate. Returns empty if it is valid. */
    Optional<Rejected> verify(CommitCertificate certificate) {
        return catchRejection(() -> {
            validator.checkCommitted(certificate);
            checkSignatures(certificate.commits());
        });
    }

    /** Verifies only the signature of a statement, which is sufficient for evidence against its signer. */
    public boolean isValidlySigned(Signed<?> signed) {
        return validator.isKnownNode(signed.statement().signer()) && isSignatureValid(signed);
    }

    /** Internal. Returns the verifier of administrative operations. */
    public ApprovalVerifier approvals() {
        return approvals;
    }

    /** Returns the number of signature checks that the cache avoided. */
    long cacheHits() {
        return cache.hits();
    }

    /** Returns the number of signatures that were not cached and had to be verified. */
    public long cacheMisses() {
        return cache.misses();
    }

    /** Returns the number of cached signatures. */
    int cacheSize() {
        return cache.size();
    }

    private static Optional<Rejected> catchRejection(Runnable check) {
        try {
            check.run();
            return Optional.empty();
        } catch (ValidationFailure e) {
            return Optional.of(e.verdict());
        }
    }

    /** Checks a message. Returns the signing key for a request, and null for other messages. */
    private @Nullable PublicKey checkMessage(NodeId from, Message message) {
        switch (message) {
            case Signed<?> signed -> {
                if (signed.statement() instanceof Request) {
                    return checkRequest(from, signed.as(Request.class));
                }
                // Replicas forward each other's statements, so the sender need not be the signer.
                checkSender(Kind.REPLICA, from, message);
                validator.checkStatement(signed.statement());
                checkAllSignatures(signed);
            }
            case Reply reply -> checkReply(from, reply);
            case ProposedBatch proposed -> checkProposedBatch(from, proposed);
            case ReadRequest request -> {
                checkSender(Kind.CLIENT, from, message);
                checkRange("operation", request.operation().size(), Limits.OPERATION_BYTES_MAX);
                checkRange("era", request.era(), Era.NUMBER_MAX);
                // The nonce takes the place of an epoch in the leaf.
                request.certification().ifPresent(_ -> checkRange("nonce", request.nonce(), Long.MAX_VALUE));
            }
            case ReadReply reply -> checkReadReply(from, reply);
            case SpreadRequest spread -> {
                checkSender(Kind.CLIENT, from, message);
                return checkRequest(from, spread.request());
            }
            case Held _, Refusal _ -> checkSender(Kind.REPLICA, from, message);
            case Outline outline -> checkOutline(from, outline);
            case RequestNotice notice -> checkNotice(from, notice);
            case FollowRequest request -> {
                checkSender(Kind.CLIENT, from, message);
                checkRange("until", request.untilSeq(), Long.MAX_VALUE);
                checkRange("era", request.era(), Era.NUMBER_MAX);
            }
            case Events events -> {
                checkSender(Kind.REPLICA, from, message);
                checkRange("marks", events.marks().size(), Limits.EVENT_LINKS_MAX);
            }
            case Status status -> checkStatus(from, status);
            case ReplyFetch(long epoch, long number) -> {
                checkSender(Kind.CLIENT, from, message);
                checkRange("epoch", epoch, Long.MAX_VALUE);
                checkRange("number", number, Long.MAX_VALUE);
            }
            case Decision decision -> checkDecision(from, decision);
            case StableProof(CheckpointCertificate certificate) -> {
                checkSender(Kind.REPLICA, from, message);
                validator.checkStable(certificate);
                checkSignatures(certificate.proof());
            }
            case BatchFetch(List<Digest> digests) -> {
                checkSender(Kind.REPLICA, from, message);
                checkRange("digests", digests.size(), Limits.FETCH_BATCHES_MAX);
            }
            case BatchBody(Batch batch) -> {
                checkSender(Kind.REPLICA, from, message);
                validator.checkBatch(batch);
                checkRequests(batch);
            }
            case StateFetch(long seq, List<Bytes> paths) -> {
                checkSender(Kind.REPLICA, from, message);
                checkRange("seq", seq, Long.MAX_VALUE);
                checkRange("paths", paths.size(), Limits.STATE_NODES_MAX);
            }
            case StateNodes nodes -> checkStateNodes(from, nodes);
            case Link proof -> checkTransitionProof(from, proof);
        }
        return null;
    }

    private static void checkNotice(NodeId from, RequestNotice notice) {
        checkSender(Kind.REPLICA, from, notice);
        checkRange("first", notice.firstNumber(), Long.MAX_VALUE - notice.operationCount());
    }

    private static void checkStateNodes(NodeId from, StateNodes nodes) {
        checkSender(Kind.REPLICA, from, nodes);
        checkRange("seq", nodes.seq(), Long.MAX_VALUE);
        checkRange("nodes", nodes.nodes().size(), nodes.available() ? Limits.STATE_NODES_MAX : 0);
    }

    private void checkTransitionProof(NodeId from, Link proof) {
        checkSender(Kind.REPLICA, from, proof);
        validator.checkTransitionProof(proof);
        checkSignatures(proof.border().proof());
    }

    private static void checkSender(Kind kind, NodeId from, Message message) {
        if (from.kind() != kind) {
            throw new ValidationFailure(Rejection.WRONG_SENDER, message.type() + " from " + from);
        }
    }

    private static void checkRange(String field, long value, long max) {
        if (value < 0 || value > max) {
            throw new ValidationFailure(Rejection.BAD_FIELD, field + ": expected 0 to " + max + ", found " + value);
        }
    }

    // A replica may forward any client's request, but a client may send only its own.
    private PublicKey checkRequest(NodeId from, Signed<Request> signed) {
        NodeId client = signed.statement().signer();
        if (from.isClient() && !from.equals(client)) {
            throw new ValidationFailure(Rejection.WRONG_SENDER, "a REQUEST of " + client + " from " + from);
        }
        validator.checkStatement(signed.statement());
        List<PublicKey> known = clients.currentKeys().of(client.index());
        if (known.isEmpty() && LearnerIds.isLearner(client.index())) {
            throw new ValidationFailure(
                    Rejection.OTHER_ERA, "REQUEST by " + client + ", who is a member, or is not to join");
        }
        if (known.isEmpty()) {
            throw new ValidationFailure(
                    Rejection.UNKNOWN_SIGNER, "REQUEST by " + client + ", whom not all replicas know now");
        }
        // A correct replica can forward a request whose key has just changed, so it is not blamed for the signature.
        PublicKey key = findSigningKey(signed, known)
                .orElseThrow(() -> from.isClient()
                        ? badSignature(signed)
                        : new ValidationFailure(
                                Rejection.UNKNOWN_SIGNER, "a forwarded REQUEST without a current key of " + client));
        if (ApprovalVerifier.countChecks(signed.statement()) > ApprovalVerifier.CHECKS_MAX) {
            throw new ValidationFailure(
                    Rejection.BAD_REQUEST, "more than " + ApprovalVerifier.CHECKS_MAX + " approvals and keys");
        }
        approvals.check(signed);
        return key;
    }

    private void checkProposedBatch(NodeId from, ProposedBatch proposed) {
        checkSender(Kind.REPLICA, from, proposed);
        validator.checkStatement(proposed.prePrepare().statement());
        validator.checkBatch(proposed.batch());
        checkSignature(proposed.prePrepare());
        checkBatchDigest(proposed.prePrepare().statement().digest(), proposed.batch());
        checkRequests(proposed.batch());
    }

    /** The batch is verified after the receiver has reassembled it. */
    private void checkOutline(NodeId from, Outline outline) {
        validator.checkOutline(from, outline);
        checkSignature(outline.prePrepare());
    }

    private void checkDecision(NodeId from, Decision decision) {
        checkSender(Kind.REPLICA, from, decision);
        validator.checkCommitted(decision.certificate());
        validator.checkBatch(decision.batch());
        checkBatchDigest(decision.certificate().digest(), decision.batch());
        checkSignatures(decision.certificate().commits());
        checkRequests(decision.batch());
    }

    private static void checkBatchDigest(Digest expected, Batch batch) {
        if (!batch.digest().equals(expected)) {
            throw new ValidationFailure(
                    Rejection.DIGEST_MISMATCH,
                    "expected a batch with digest " + expected + ", found " + batch.digest());
        }
    }

    private static void checkStatus(NodeId from, Status status) {
        checkSender(Kind.REPLICA, from, status);
        checkRange("view", status.view(), Long.MAX_VALUE);
        checkRange("lastExecuted", status.lastExecuted(), Long.MAX_VALUE);
        checkRange("stable", status.stableSeq(), Long.MAX_VALUE);
        checkRange("awaited", status.awaitedSeq(), Long.MAX_VALUE);
    }

    private void checkReadReply(NodeId from, ReadReply reply) {
        checkSender(Kind.REPLICA, from, reply);
        if (reply.outcome() != Outcome.EXECUTED && reply.outcome() != Outcome.FAILED) {
            throw new ValidationFailure(Rejection.BAD_FIELD, "outcome " + reply.outcome() + " of a read");
        }
        checkResultDigest(reply.digest(), reply.result());
    }

    /** A reply counts for the replica that signed its root, regardless of the sender (rule: signed replies). */
    private void checkReplyExceptHashes(NodeId from, Reply reply) {
        checkSender(Kind.REPLICA, from, reply);
        validator.checkStatement(reply.root().statement());
        int previous = -1;
        for (Reply.Item item : reply.items()) {
            if (item.index() <= previous) {
                throw new ValidationFailure(Rejection.NOT_ASCENDING, "leaf " + item.index() + " after " + previous);
            }
            previous = item.index();
            NodeId client = NodeId.client(item.leaf().client());
            boolean isSelf = context.self().filter(client::equals).isPresent();
            boolean acceptsAnyClient = context.self().filter(NodeId::isClient).isEmpty();
            if (!isSelf && !(acceptsAnyClient && validator.isKnownNode(client))) {
                throw new ValidationFailure(Rejection.WRONG_CLIENT, "a REPLY to " + client);
            }
        }
        checkSignature(reply.root());
    }

    private void checkReply(NodeId from, Reply reply) {
        checkReplyExceptHashes(from, reply);
        ReplyRoot root = reply.root().statement();
        MerklePathCache paths = new MerklePathCache();
        Optional<Digest> signed = Optional.of(root.root());
        for (Reply.Item item : reply.items()) {
            Digest leaf = MerkleTree.leafHash(Codec.encodeLeaf(item.leaf()));
            if (!paths.rootOf(leaf, item.index(), root.leaves(), item.path()).equals(signed)) {
                throw new ValidationFailure(Rejection.BAD_PATH, "leaf " + item.index() + " of " + root.leaves());
            }
            checkResultDigest(item.leaf().result(), item.result());
        }
    }

    private static void checkResultDigest(Digest expected, Optional<Bytes> result) {
        if (result.isPresent() && !Digest.of(result.get()).equals(expected)) {
            throw new ValidationFailure(
                    Rejection.DIGEST_MISMATCH, "a result that does not have the digest " + expected);
        }
    }

    // Signatures

    /** Checks that the batch has no duplicate requests and that each request is signed by its client. */
    private void checkRequests(Batch batch) {
        List<Signed<Request>> requests = batch.requests();
        if (requests.size() > 1) {
            Set<Digest> seen = new HashSet<>();
            for (Signed<Request> request : requests) {
                if (!seen.add(request.statement().digest())) {
                    throw new ValidationFailure(
                            Rejection.DUPLICATE_REQUEST, request.statement().toString());
                }
            }
        }
        if (!clients.skipsClientSignatures()) {
            parallel.run(requests.size(), index -> checkBatchedRequest(batch, index));
        }
    }

    private void checkBatchedRequest(Batch batch, int index) {
        Signed<Request> request = batch.requests().get(index);
        List<PublicKey> known = batch.keys().isEmpty()
                ? clients.keylessBatchKeys()
                        .orElse(clients.currentKeys())
                        .of(request.statement().client())
                : List.of(batch.keys().get(index));
        if (findSigningKey(request, known).isEmpty()) {
            throw badSignature(request);
        }
        approvals.check(request);
    }

    /** Verifies the signature of a statement and then the signatures nested in it. */
    private void checkAllSignatures(Signed<?> signed) {
        checkSignature(signed);
        if (signed.statement() instanceof ViewChange change) {
            checkNestedSignatures(change);
        } else if (signed.statement() instanceof NewView newView) {
            checkSignatures(newView.prePrepares());
            checkSignatures(newView.viewChanges());
            for (Signed<ViewChange> change : newView.viewChanges()) {
                checkNestedSignatures(change.statement());
            }
        }
    }

    private void checkNestedSignatures(ViewChange change) {
        checkSignatures(change.stable().proof());
        for (PreparedCertificate certificate : change.prepared()) {
            checkSignatures(certificate);
        }
    }

    private void checkSignatures(PreparedCertificate certificate) {
        checkSignature(certificate.prePrepare());
        checkSignatures(certificate.prepares());
    }

    private <S extends Statement> void checkSignatures(List<Signed<S>> all) {
        for (int i = 0; i < all.size(); i++) {
            checkSignature(all.get(i));
        }
    }

    private void checkSignature(Signed<?> signed) {
        if (!isSignatureValid(signed)) {
            throw badSignature(signed);
        }
    }

    private static ValidationFailure badSignature(Signed<?> signed) {
        return new ValidationFailure(
                Rejection.BAD_SIGNATURE,
                "not " + signed.statement().signer() + "'s on "
                        + signed.statement().type());
    }

    private boolean isSignatureValid(Signed<?> signed) {
        Statement statement = signed.statement();
        NodeId signer = statement.signer();
        if (signer.isReplica()) {
            return isSignatureValid(signed, context.replicaKey(signer.index()));
        }
        return findSigningKey(signed, clients.currentKeys().of(signer.index())).isPresent();
    }

    private Optional<PublicKey> findSigningKey(Signed<?> signed, List<PublicKey> known) {
        for (PublicKey key : known) {
            if (isSignatureValid(signed, key)) {
                return Optional.of(key);
            }
        }
        return Optional.empty();
    }

    /** Validates a key from a batch like a configured key, so that all replicas agree on a signature's validity. */
    private boolean isValidKey(PublicKey key) {
        if (!clients.keysInState()) {
            return true;
        }
        try {
            return scheme.publicKey(key.encoded()).equals(key);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private boolean isSignatureValid(Signed<?> signed, PublicKey signer) {
        Statement statement = signed.statement();
        Digest digest = Codec.digest(statement);
        SignatureCache.Key key = new SignatureCache.Key(signer, statement.type(), digest, signed.signature());
        if (cache.has(key)) {
            return true;
        }
        Digest scope = Era.signatureScope(context.clusterId(), context.era().id(), statement.type());
        byte[] payload = SigningPayload.of(scope, statement.type(), digest);
        boolean holds = isValidKey(signer) && scheme.verify(signer, payload, signed.signature());
        if (holds) {
            cache.add(key);
        }
        return holds;
    }
}

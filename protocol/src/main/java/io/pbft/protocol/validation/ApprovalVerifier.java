package io.pbft.protocol.validation;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Rejection;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.StatementValidator.ValidationFailure;

/**
 * Verifies the approvals and keys in administrative requests, and predicts the cost of doing so. The unit of cost is a
 * <em>check</em>, which verifies one signature or validates one key. Execution decides whether the signers are authorized.
 * Thread-safe.
 */
public final class ApprovalVerifier {
    /**
     * The most checks in a request that a replica accepts, and in a batch that it proposes. The largest operation has 64
     * approvals and 128 actions with two keys each. Batches over the limit remain valid, because release 0.4.0 proposes them.
     */
    public static final int CHECKS_MAX = 320;

    /** Requests up to this cost, such as the registration of one client, are limited only like ordinary requests. */
    public static final int FREE_CHECKS_MAX = 8;

    private static final PublicKey ANY_SIGNER = new PublicKey(Digest.ZERO.toBytes());

    private final Digest clusterId;
    private final SignatureScheme scheme;

    /** The requests that passed. They have their own cache, so that ordinary traffic does not evict them. */
    private final SignatureCache cache;

    public ApprovalVerifier(Digest clusterId, SignatureScheme scheme, int cacheEntriesMax) {
        this.clusterId = clusterId;
        this.scheme = scheme;
        this.cache = new SignatureCache(cacheEntriesMax);
    }

    /** Returns the most checks that {@link #check} makes for the request. Counting may stop above {@link #CHECKS_MAX}. */
    public static int countChecks(Request request) {
        if (request.client() < Administrators.FIRST_ID || request.client() > RecoveryAgentIds.LAST_ID) {
            return 0;
        }
        CountingScheme counter = new CountingScheme();
        try {
            checkOperations(request, Digest.ZERO, counter);
        } catch (ValidationFailure e) {
            // Either the limit is exceeded, or the real verification fails here too.
        }
        return counter.checks;
    }

    /** Returns whether the uncached requests of a batch need more than {@link #CHECKS_MAX} checks. */
    public boolean exceedsLimit(Batch batch) {
        int checks = 0;
        for (int i = 0; i < batch.requests().size() && checks <= CHECKS_MAX; i++) {
            Signed<Request> request = batch.requests().get(i);
            checks += isCached(request) ? 0 : countChecks(request.statement());
        }
        return checks > CHECKS_MAX;
    }

    /** Returns whether the request has passed {@link #check} or, as an ordinary client's request, does not need it. */
    public boolean isCached(Signed<Request> request) {
        return request.statement().client() < Administrators.FIRST_ID || cache.has(cacheKey(request));
    }

    /** Checks that the administrative operations of a request are well-formed and validly signed. */
    public void check(Signed<Request> request) {
        if (!isCached(request)) {
            checkOperations(request.statement(), clusterId, scheme);
            cache.add(cacheKey(request));
        }
    }

    private static SignatureCache.Key cacheKey(Signed<Request> request) {
        return new SignatureCache.Key(
                ANY_SIGNER, MessageType.REQUEST, request.statement().digest(), request.signature());
    }

    private static void checkOperations(Request request, Digest clusterId, SignatureScheme scheme) {
        for (Bytes operation : request.operations()) {
            if (operation.isEmpty()) {
                // An empty operation is a no-op that any client uses to check whether its session is accepted.
                continue;
            }
            try {
                AdminOperation adminOperation = AdminOperation.decode(operation);
                if (LearnerIds.isLearner(request.client())
                        && !(adminOperation instanceof AdminOperation.LearnerReady)) {
                    // Reject before verifying signatures, because a learner could attach arbitrary ones.
                    throw new ValidationFailure(
                            Rejection.BAD_REQUEST, "of a replica that is to join: it may only say that it is ready");
                }
                if (RecoveryAgentIds.isAgent(request.client()) && !KeyRenewal.agentMaySend(adminOperation)) {
                    throw new ValidationFailure(
                            Rejection.BAD_REQUEST, "a recovery agent may only renew its replica's key");
                }
                if (!isValidlySigned(adminOperation, clusterId, scheme)) {
                    throw new ValidationFailure(
                            Rejection.BAD_SIGNATURE, "a change that is not signed by whom it names");
                }
            } catch (MalformedMessage e) {
                throw new ValidationFailure(Rejection.BAD_REQUEST, "of an administrator: " + e.getMessage());
            }
        }
    }

    private static boolean isValidlySigned(AdminOperation adminOperation, Digest clusterId, SignatureScheme scheme) {
        return switch (adminOperation) {
            case AdminOperation.ChangeRegistration make -> make.approved().isSigned(clusterId, scheme);
            case AdminOperation.AdoptPlan adopt -> adopt.plan().isSigned(clusterId, scheme, false);
            case AdminOperation.StagePlanForLearners stage -> stage.plan().isSigned(clusterId, scheme, true);
            case AdminOperation.SubmitProposal submit -> submit.approved().isSigned(scheme);
            case ApprovedChange change -> change.isSigned(clusterId, scheme);
            case AdminOperation.Query _, AdminOperation.LearnerReady _, AdminOperation.ActivateRegistry _ -> true;
        };
    }

    /** Accepts everything, so that a dry run of the verification counts the checks of any kind of operation. */
    private static final class CountingScheme implements SignatureScheme {
        int checks;

        @Override
        public PublicKey publicKey(Bytes encoded) {
            checks++;
            return new PublicKey(encoded);
        }

        @Override
        public boolean verify(PublicKey key, byte[] payload, Signature signature) {
            return ++checks <= CHECKS_MAX;
        }

        @Override
        public Signer signer(Bytes privateKey) {
            throw new UnsupportedOperationException();
        }
    }
}

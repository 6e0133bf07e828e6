package io.pbft.replica.server.net;

import static io.pbft.protocol.validation.ApprovalVerifier.CHECKS_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.driver.DriverFixture;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Counts the signatures and keys that administrative requests make the core's thread check. */
@Timeout(60)
class VerificationCostTest {
    private static final NodeId OPERATOR = NodeId.client(Administrators.FIRST_ID);
    private static final NodeId BACKUP = NodeId.replica(3);
    private static final PublicKey OPERATOR_KEY = DriverFixture.key(OPERATOR);
    private static final Signer STRANGER =
            DriverFixture.SCHEME.signer(Digest.of(Bytes.EMPTY).toBytes());
    private static final Bytes LARGEST = operation(Proposal.ACTIONS_MAX, Administrators.MAX);

    private final Thread coreThread = Thread.currentThread();
    private final AtomicInteger coreChecks = new AtomicInteger();
    private final AtomicInteger backgroundChecks = new AtomicInteger();
    private final CompletableFuture<Boolean> backgroundMayRun = new CompletableFuture<>();
    private final Inbox inbox = new Inbox();
    private final Admission admission = new Admission(ReplicaHeap.LARGEST.framesFromClients());
    private boolean primary;
    private long nanos;
    private long number;

    private final VerifierPool pool = new VerifierPool(
            0,
            DriverFixture.verifier(new CountingScheme(), 1_024).withClientsInState(client -> List.of(OPERATOR_KEY)),
            (from, message) -> false,
            new VoteQuota(16, () -> 0),
            new ApprovalQuota(() -> primary, () -> nanos),
            admission,
            inbox,
            new MessageCounters(),
            new NextEraFrames(0),
            failure -> {},
            "test");

    private final class CountingScheme implements SignatureScheme {
        @Override
        public PublicKey publicKey(Bytes encoded) {
            count(new PublicKey(encoded));
            return DriverFixture.SCHEME.publicKey(encoded);
        }

        @Override
        public boolean verify(PublicKey key, byte[] payload, Signature signature) {
            count(key);
            return DriverFixture.SCHEME.verify(key, payload, signature);
        }

        @Override
        public Signer signer(Bytes privateKey) {
            return DriverFixture.SCHEME.signer(privateKey);
        }

        private void count(PublicKey key) {
            if (!key.equals(STRANGER.publicKey())) {
                return;
            }
            if (Thread.currentThread().equals(coreThread)) {
                coreChecks.incrementAndGet();
            } else if (backgroundMayRun.join()) {
                backgroundChecks.incrementAndGet();
            }
        }
    }

    @AfterEach
    void close() {
        backgroundMayRun.complete(true);
        pool.close();
    }

    private static Bytes operation(int admissions, int approvals) {
        Action action = new Action.Admit("acme", STRANGER.publicKey(), STRANGER.publicKey());
        Proposal proposal =
                new Proposal(DriverFixture.CLUSTER, Digest.ZERO, 1, 1, Collections.nCopies(admissions, action));
        return new AdminOperation.SubmitProposal(
                        new Proposal.Approved(proposal, Collections.nCopies(approvals, proposal.approve(STRANGER))))
                .encode();
    }

    private Signed<Request> request(int copies, Bytes operation) {
        return DriverFixture.signed(
                new Request(OPERATOR.index(), ++number, 1, 1, -1, Collections.nCopies(copies, operation)));
    }

    private static BatchBody body(List<Signed<Request>> requests) {
        return new BatchBody(new Batch(1, requests, Collections.nCopies(requests.size(), OPERATOR_KEY)));
    }

    private boolean accepts(NodeId from, Message message) {
        pool.submit(from, Bytes.wrap(Codec.encode(message)), new CountingFlow());
        return take() != null;
    }

    private Verified<?> take() {
        inbox.drainCompletions(new ArrayList<>(), TimeUnit.MINUTES.toNanos(1));
        Inbox.ReceivedFrame frame = inbox.pollMessage();
        Verified<?> message = frame.message();
        admission.release(frame.from(), frame.sizeBytes());
        return message;
    }

    private List<Signed<Request>> flood(NodeId from) {
        return Stream.generate(() -> request(1, LARGEST))
                .limit(10)
                .filter(request -> accepts(from, request))
                .toList();
    }

    @Test
    void requestOverTheLimitCostsNoChecks() {
        for (Bytes operation : List.of(operation(1, Administrators.MAX), operation(Proposal.ACTIONS_MAX, 0))) {
            assertThat(accepts(OPERATOR, request(5, operation))).isFalse();
            assertThat(accepts(OPERATOR, new SpreadRequest(request(5, operation))))
                    .isFalse();
            assertThat(accepts(BACKUP, request(5, operation))).isFalse();
        }
        assertThat(coreChecks).hasValue(0);
    }

    @Test
    void largestOperationIsAcceptedAndVerifiedOnce() {
        primary = true;
        Signed<Request> request = request(1, LARGEST);
        assertThat(accepts(OPERATOR, request)).isTrue();
        assertThat(accepts(BACKUP, request)).isTrue();
        assertThat(accepts(BACKUP, body(List.of(request)))).isTrue();
        assertThat(coreChecks).hasValue(CHECKS_MAX);
    }

    @Test
    void invalidApprovalIsNotCached() {
        byte[] forged = operation(1, 1).toByteArray();
        forged[forged.length - 2] ^= 1;
        Signed<Request> request = request(1, Bytes.wrap(forged));
        assertThat(accepts(BACKUP, request)).isFalse();
        assertThat(accepts(BACKUP, body(List.of(request)))).isFalse();
    }

    @Test
    void floodCostsOneBurstUntilTheQuotaRefills() {
        flood(OPERATOR);
        assertThat(accepts(OPERATOR, new SpreadRequest(request(1, LARGEST)))).isFalse();
        assertThat(coreChecks).hasValue(ApprovalQuota.BURST_CHECKS);
        assertThat(accepts(OPERATOR, request(1, operation(1, 3)))).isTrue();
        nanos += CHECKS_MAX * ApprovalQuota.NANOS_PER_CHECK;
        assertThat(flood(OPERATOR)).hasSize(1);
    }

    /** A backup would forward them later, possibly faster than the primary accepts them. */
    @Test
    void backupAcceptsExpensiveRequestsOnlyFromTheirClient() {
        assertThat(flood(BACKUP)).isEmpty();
        assertThat(coreChecks).hasValue(0);
        assertThat(flood(OPERATOR)).singleElement().matches(cached -> !accepts(BACKUP, cached));
    }

    @Test
    void primaryAcceptsMoreFromABackupThanThatBackupAccepts() {
        int acceptedByBackup = flood(BACKUP).size() + flood(OPERATOR).size();
        primary = true;
        NodeId correct = NodeId.replica(2);
        assertThat(flood(correct))
                .hasSizeGreaterThan(acceptedByBackup)
                .hasSize(3)
                .allMatch(repeated -> accepts(correct, repeated));
    }

    /** A primary of release 0.4.0 may propose such a batch. */
    @Test
    void batchOverTheLimitStaysValidAndDelaysNoOtherMessage() {
        BatchBody large = body(List.of(request(1, LARGEST), request(2, LARGEST)));
        assertThat(accepts(BACKUP, large)).isFalse();
        assertThat(accepts(BACKUP, body(List.of(request(1, LARGEST), request(1, LARGEST)))))
                .isFalse();
        assertThat(accepts(BACKUP, DriverFixture.signed(new Commit(0, 1, Digest.ZERO, 3))))
                .isTrue();

        backgroundMayRun.complete(true);
        assertThat(take().message()).isEqualTo(large);
        assertThat(accepts(BACKUP, large))
                .as("a later view needs no second verification")
                .isTrue();
        pool.close();
        assertThat(backgroundChecks).hasValue(3 * CHECKS_MAX);
        assertThat(coreChecks).hasValue(0);
        assertThat(admission.pendingMessageCount()).isZero();
    }
}

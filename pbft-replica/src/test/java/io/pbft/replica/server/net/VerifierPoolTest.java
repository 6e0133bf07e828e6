package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.driver.DriverFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Phaser;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class VerifierPoolTest {
    private final Admission admission = new Admission(ReplicaHeap.LARGEST.framesFromClients());
    private final Inbox inbox = new Inbox();
    private final MessageCounters counters = new MessageCounters();
    private final BlockingQueue<Throwable> failures = new LinkedBlockingQueue<>();

    private static Bytes frame(Message message) {
        return Bytes.wrap(Codec.encode(message));
    }

    private static final int WINDOW = 1_024;

    private static Signed<Commit> commit(int replica, long seq) {
        return DriverFixture.signed(new Commit(0, seq, Digest.ZERO, replica));
    }

    /** Takes the given number of accepted messages, as the core would, and releases the rejected frames. */
    private List<Verified<?>> take(int messages) {
        List<Verified<?>> taken = new ArrayList<>();
        while (taken.size() < messages && !Thread.currentThread().isInterrupted()) {
            inbox.drainCompletions(new ArrayList<>(), TimeUnit.SECONDS.toNanos(1));
            Inbox.ReceivedFrame arrival = inbox.pollMessage();
            if (arrival != null) {
                Verified<?> message = arrival.message();
                if (message == null) {
                    admission.release(arrival.from(), arrival.sizeBytes());
                } else {
                    taken.add(message);
                }
            }
        }
        return taken;
    }

    private VerifierPool pool(int threads, Verifier verifier) {
        return pool(threads, verifier, message -> false);
    }

    private VerifierPool pool(int threads, Verifier verifier, Predicate<Message> spent) {
        return new VerifierPool(
                threads,
                verifier,
                (from, message) -> spent.test(message),
                new VoteQuota(WINDOW, () -> 0),
                new ApprovalQuota(() -> false, () -> 0),
                admission,
                inbox,
                counters,
                new NextEraFrames(0),
                failures::add,
                "test");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 8})
    void senderOrderIsPreservedAndRejectionsAreCounted(int threads) {
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            NodeId one = NodeId.replica(1);
            NodeId two = NodeId.replica(2);
            Signature none = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
            pool.submit(one, Bytes.utf8("not a message"), new CountingFlow());
            // A forwarded message with an invalid signature does not block the sender.
            pool.submit(one, frame(new Signed<>(commit(3, 1).statement(), none)), new CountingFlow());
            for (int seq = 1; seq <= 50; seq++) {
                pool.submit(one, frame(commit(1, seq)), new CountingFlow());
                pool.submit(two, frame(commit(2, seq)), new CountingFlow());
            }
            List<Verified<?>> taken = take(100);
            for (NodeId sender : List.of(one, two)) {
                assertThat(taken.stream()
                                .filter(message -> message.from().equals(sender))
                                .map(message ->
                                        message.signed(Commit.class).statement().seq()))
                        .isSorted()
                        .hasSize(50);
            }
            assertThat(counters.rejectionsBySender())
                    .isEqualTo(Map.of("replica-1", Map.of(MessageCounters.MALFORMED, 1L, "BAD_SIGNATURE", 1L)));
            assertThat(counters.acceptedCount()).isEqualTo(100);
            // Rejected frames were released. Accepted ones stay admitted until the core has processed them.
            assertThat(admission.pendingMessageCount()).isEqualTo(100);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void floodingSenderLosesOnlyItsOwnMessages(int threads) {
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            Bytes frame = frame(commit(1, 1));
            for (int i = 0; i < Admission.REPLICA_MESSAGES_MAX + 7; i++) {
                pool.submit(NodeId.replica(1), frame, new CountingFlow());
            }
            pool.submit(NodeId.replica(2), frame(commit(2, 1)), new CountingFlow());
            take(Admission.REPLICA_MESSAGES_MAX + 1);
            assertThat(counters.rejectionsBySender())
                    .isEqualTo(Map.of("replica-1", Map.of(MessageCounters.SENDER_QUEUE_FULL, 7L)));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void invalidOwnSignatureBlocksTheSenderAfterOneVerification(int threads) throws InterruptedException {
        Signature none = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
        CountingFlow flow = new CountingFlow();
        NodeId forger = NodeId.replica(1);
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            for (int seq = 1; seq <= 20; seq++) {
                pool.submit(forger, frame(new Signed<>(commit(1, seq).statement(), none)), flow);
            }
            pool.submit(forger, frame(commit(1, 21)), flow);
            pool.submit(NodeId.replica(2), frame(commit(2, 1)), new CountingFlow());
            assertThat(take(1).get(0).from()).isEqualTo(NodeId.replica(2));
            while (counters.rejectionsByReason().values().stream()
                            .mapToLong(Long::longValue)
                            .sum()
                    < 21) {
                inbox.drainCompletions(new ArrayList<>(), TimeUnit.MILLISECONDS.toNanos(1));
                Inbox.ReceivedFrame left = inbox.pollMessage();
                if (left != null) {
                    assertThat(left.message()).isNull();
                    admission.release(left.from(), left.sizeBytes());
                }
            }
            assertThat(counters.rejectionsBySender())
                    .isEqualTo(Map.of("replica-1", Map.of("BAD_SIGNATURE", 1L, MessageCounters.SENDER_BLOCKED, 20L)));
            pool.submit(forger, frame(commit(1, 22)), flow);
            assertThat(flow.paused).isEqualTo(1);
            admission.expirePenalties(0);
            admission.expirePenalties(Admission.BLOCK_NANOS);
            assertThat(flow.resumed).isEqualTo(1);
            pool.submit(forger, frame(commit(1, 23)), flow);
            assertThat(take(1).get(0).from()).isEqualTo(forger);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void equivocatingClientIsCountedAndBlocked(int threads) {
        NodeId liar = NodeId.client(0);
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            pool.penalizeEquivocation(liar);
            pool.submit(liar, frame(commit(1, 1)), new CountingFlow());
            assertThat(counters.rejectionsBySender())
                    .isEqualTo(Map.of(
                            "client-0",
                            Map.of(MessageCounters.CLIENT_EQUIVOCATION, 1L, MessageCounters.SENDER_BLOCKED, 1L)));
            assertThat(admission.pendingMessageCount()).isZero();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void errorIsReportedAndNotBlamedOnTheSender(int threads) throws InterruptedException {
        Error noMemory = new OutOfMemoryError("tried");
        SignatureScheme broken = new ObservedScheme(() -> {
            throw noMemory;
        });
        try (VerifierPool pool = pool(threads, DriverFixture.verifier(broken))) {
            pool.submit(NodeId.replica(1), frame(commit(1, 1)), new CountingFlow());
            if (threads == 0) {
                Inbox.ReceivedFrame arrival = inbox.pollMessage();
                assertThatThrownBy(() -> arrival.message()).isSameAs(noMemory);
            } else {
                assertThat(failures.poll(10, TimeUnit.SECONDS)).isSameAs(noMemory);
            }
            assertThat(counters.rejectionsBySender()).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void spentVoteIsReleasedWithoutVerification(int threads) {
        Verifier verifier = DriverFixture.verifier(new Ed25519());
        try (VerifierPool pool = pool(
                threads,
                verifier,
                message -> ((Signed<?>) message).statement() instanceof Commit commit && commit.seq() == 1)) {
            pool.submit(NodeId.replica(1), frame(commit(1, 1)), new CountingFlow());
            pool.submit(NodeId.replica(1), frame(commit(1, 2)), new CountingFlow());
            assertThat(take(1).get(0).signed(Commit.class).statement().seq()).isEqualTo(2);
            assertThat(verifier.cacheMisses()).isEqualTo(1);
            assertThat(counters.obsoleteVoteCount()).isEqualTo(1);
            assertThat(counters.rejectionsBySender()).isEmpty();
            assertThat(admission.pendingMessageCount()).isEqualTo(1);
        }
    }

    /** Returns a batch of 16 requests, of which the one at {@code forged} has an invalid signature. */
    private static Bytes batchBody(int forged) {
        Signature none = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
        List<Signed<Request>> requests = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
            Signed<Request> request =
                    DriverFixture.batch(0, i + 1, "op").requests().get(0);
            requests.add(i == forged ? new Signed<>(request.statement(), none) : request);
        }
        return frame(new BatchBody(new Batch(1_000, requests)));
    }

    @Test
    void signaturesOfOneBatchAreSpreadOverTheThreadsWithoutReorderingTheSender() {
        // The first verification on each of four threads waits for the other three threads.
        Phaser fourThreads = new Phaser(4);
        SignatureScheme meeting = new ObservedScheme(() -> {
            if (fourThreads.getPhase() == 0) {
                fourThreads.arriveAndAwaitAdvance();
            }
        });
        try (VerifierPool pool = pool(8, DriverFixture.verifier(meeting))) {
            pool.submit(NodeId.replica(1), batchBody(-1), new CountingFlow());
            pool.submit(NodeId.replica(1), frame(commit(1, 1)), new CountingFlow());
            assertThat(take(2)).extracting(Verified::type).containsExactly(MessageType.BATCH_BODY, MessageType.COMMIT);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 8})
    void invalidSignatureAtAnyPositionRejectsTheBatch(int threads) {
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            for (int forged = 0; forged <= 16; forged++) {
                pool.submit(NodeId.replica(1), batchBody(forged), new CountingFlow());
            }
            take(1);
            assertThat(counters.rejectionsByReason()).isEqualTo(Map.of("BAD_SIGNATURE", 16L));
        }
    }

    /** Runs {@code beforeVerifying} before each verification. */
    private record ObservedScheme(Runnable beforeVerifying) implements SignatureScheme {
        @Override
        public PublicKey publicKey(Bytes encoded) {
            return new Ed25519().publicKey(encoded);
        }

        @Override
        public Signer signer(Bytes privateKey) {
            return new Ed25519().signer(privateKey);
        }

        @Override
        public boolean verify(PublicKey key, byte[] payload, Signature signature) {
            beforeVerifying.run();
            return DriverFixture.SCHEME.verify(key, payload, signature);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void equivocatingReplicaIsBlockedAndBothVotesReachTheCore(int threads) {
        try (VerifierPool pool = pool(threads, DriverFixture.VERIFIER)) {
            NodeId liar = NodeId.replica(1);
            for (int batch = 0; batch < 10; batch++) {
                Commit vote = new Commit(0, 1, Digest.of(Bytes.utf8("batch " + batch)), 1);
                pool.submit(liar, frame(DriverFixture.signed(vote)), new CountingFlow());
            }

            assertThat(take(2)).extracting(Verified::from).containsExactly(liar, liar);
            assertThat(admission.isBlocked(liar)).isTrue();
            pool.submit(NodeId.replica(2), frame(commit(2, 1)), new CountingFlow());
            assertThat(take(1)).extracting(Verified::from).containsExactly(NodeId.replica(2));
        }
    }
}

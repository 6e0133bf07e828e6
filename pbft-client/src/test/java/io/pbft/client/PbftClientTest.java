package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.pbft.client.core.Ignored;
import io.pbft.client.runtime.FrameBacklog;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.TickTimer;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Place;
import io.pbft.protocol.codec.Codec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Tests the public client API against in-process replicas. */
@Timeout(60)
class PbftClientTest {
    private static final Bytes OP = Bytes.utf8("operation");
    private static final Bytes RESULT = Bytes.utf8("noitarepo");
    private static final Duration SOON = Duration.ofMillis(20);

    private final TestCluster cluster = new TestCluster(4);
    private final FakeNetwork network = new FakeNetwork(cluster);
    private final ClientConfig config = ClientConfig.of(cluster.config(), 0, TestCluster.clientKey(0));

    @Test
    void operationReturnsItsResultWithAValidReceipt() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            Reply reply = client.call(OP);

            assertThat(reply.result()).isEqualTo(RESULT);
            assertThat(reply.seq()).isEqualTo(1);
            Receipt receipt = reply.receipt().orElseThrow();
            assertThat(Receipt.verify(cluster.config(), TestCluster.SCHEME, receipt.encode()))
                    .isEqualTo(new Receipt.Verdict(true, ""));
        }
        assertThat(network.isClosed()).isTrue();
    }

    @Test
    void certifiedReadNamesAWrongClockOrEarlierReleasesAsItsCause() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            assertThatThrownBy(() -> client.query(OP, ReadMode.CERTIFIED))
                    .isInstanceOf(ReadTimeoutException.class)
                    .hasMessageContaining("this machine's clock");

            network.announceEarlierRelease(0);
            network.announceEarlierRelease(1);
            client.status().join();
            assertThatThrownBy(() -> client.query(OP, ReadMode.CERTIFIED)).hasMessageContaining("Upgrade the replicas");
        }
    }

    /** A call that is cancelled just after closing has started must not count as an unknown outcome. */
    @Test
    void closeDoesNotCountCancelledCallsAsUnknown() throws Exception {
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            network.executing(false);
            CompletableFuture<Reply> cancelled = client.submit(OP);
            assertThat(client.report().get().pending()).isEqualTo(1);
            client.startClosing();
            cancelled.cancel(true);
            assertThat(client.close(Duration.ofSeconds(30))).isZero();
        }
    }

    /** Without ticks, the tolerance of an overload would still be there for a faulty primary to use days later. */
    @Test
    void idleClientTicksWhileItsToleranceDecays() throws Exception {
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            // The first slow request makes the second one a sample.
            for (int ticks : new int[] {20, 70}) {
                network.executing(false);
                CompletableFuture<Reply> slow = client.submit(OP);
                network.awaitTicks(ticks);
                network.executing(true);
                network.reconnect(0);
                slow.get();
            }
            network.awaitTicks(10);
        }
    }

    /** An idle gateway repeats such a read forever, and the probe of each new session would enter the ledger. */
    @Test
    void readThatIsNeverOrderedLeavesANewSessionToTheNextOperation() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            long epoch = client.report().join().epoch();
            network.skip(Duration.ofMinutes(1));
            client.readWithoutOrdering(OP, Duration.ofMinutes(1)).join();
            assertThat(client.report().join().epoch()).isEqualTo(epoch);
            client.call(OP);
            assertThat(client.report().join().epoch()).isGreaterThan(epoch);
        }
    }

    @Test
    void concurrentCallsShareSignatures() throws Exception {
        int threads = 16;
        int each = 50;
        ExecutorService executor = Executors.newFixedThreadPool(threads);
        try (PbftClient client = PbftClient.connect(config, network)) {
            List<Future<?>> running = new ArrayList<>();
            for (int t = 0; t < threads; t++) {
                int thread = t;
                running.add(executor.submit(() -> {
                    for (int i = 0; i < each; i++) {
                        Bytes operation = Bytes.utf8("thread " + thread + " operation " + i);
                        assertThat(client.call(operation).result()).isEqualTo(TestCluster.reverse(operation));
                    }
                }));
            }
            for (Future<?> one : running) {
                one.get();
            }
            assertThat(network.requests.stream()
                            .mapToInt(r -> r.operations().size())
                            .sum())
                    .isGreaterThanOrEqualTo(threads * each);
            assertThat(network.requests).hasSizeLessThan(threads * each);
            assertThat(client.report().get().pending()).isZero();
        } finally {
            executor.shutdownNow();
        }
    }

    @Test
    void callsFromAGroupOfCallbacksShareARequestDespiteOneTick() throws Exception {
        network.holdTicks();
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        try (PbftClient client = PbftClient.connect(config.withCallbacks(callbacks::add), network)) {
            List<CompletableFuture<Reply>> second = submitInPairs(client, 20);

            // Run the callbacks of 20 replies, and the marker that notifies the client that they have run.
            for (int i = 0; i <= 20; i++) {
                callbacks.take().run();
                if (i == 9) {
                    network.runHeldTick();
                }
            }
            for (int i = 0; i <= 20; i++) {
                callbacks.take().run();
            }

            assertThat(second).allMatch(CompletableFuture::isDone);
            assertThat(network.requests).extracting(r -> r.operations().size()).containsExactly(20, 20);
        }
    }

    @Test
    void callThatWaitsForCallbacksKeepsItsDeadline() throws Exception {
        network.holdTicks();
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        try (PbftClient client = PbftClient.connect(config.withCallbacks(callbacks::add), network)) {
            var unused = submitInPairs(client, 2);
            // Discard both callbacks and the marker.
            for (int i = 0; i <= 2; i++) {
                callbacks.take();
            }
            CompletableFuture<Reply> expired = client.submit(OP, Duration.ofNanos(1));
            network.runHeldTick();

            callbacks.forEach(Runnable::run);
            assertThat(expired).isCompletedExceptionally();
        }
    }

    @Test
    void soleRequestMayShareAWriteOncePerReplica() {
        network.holdTicks();
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            network.soleRequestFrames.clear();
            client.call(OP);
            assertThat(network.soleRequestFrames).hasSize(1);

            network.executing(false);
            var unusedSole = client.submit(OP);
            client.report().join();
            network.reconnect(0);
            assertThat(client.report().join().retransmissions()).isOne();
            var unusedConcurrent = client.submit(OP);
            assertThat(client.report().join().pending()).isEqualTo(2);
            client.close(Duration.ZERO);
            assertThat(network.soleRequestFrames)
                    .as("once more for each replica")
                    .hasSize(1 + 4);
        }
    }

    @Test
    void callsDoNotWaitForSlowCallbacks() throws Exception {
        BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        try (PbftClient client = PbftClient.connect(config.withCallbacks(callbacks::add), network)) {
            List<CompletableFuture<Reply>> second = submitInPairs(client, 20);

            // Only the first callback runs and submits its call. The marker never reaches the client.
            callbacks.take().run();
            for (int i = 0; i < 20; i++) {
                callbacks.take();
            }

            callbacks.take().run();
            assertThat(second.stream().filter(CompletableFuture::isDone)).hasSize(1);
        }
    }

    /** Submits operations together, each followed by a second one on completion. Returns the second ones' futures. */
    private List<CompletableFuture<Reply>> submitInPairs(PbftClient client, int pairs) {
        return CompletableFuture.supplyAsync(
                        () -> IntStream.range(0, pairs)
                                .mapToObj(i -> client.submit(OP).thenCompose(reply -> client.submit(OP)))
                                .toList(),
                        network.executor())
                .join();
    }

    @Test
    void trustedReplicaAloneCompletesAWriteWithoutAReceipt() {
        try (PbftClient client =
                PbftClient.connect(config.withTrustedReplica(2).withDeadline(ClientConfig.DEADLINE), network)) {
            client.call(OP);
            network.withMute(0).withMute(1).withMute(3);
            Reply reply = client.call(OP);
            assertThat(reply.result()).isEqualTo(RESULT);
            assertThat(reply.receipt()).isEmpty();
        }
        assertThatThrownBy(() -> config.withTrustedReplica(4))
                .hasMessage("trustedReplica: expected one of the replicas [0, 1, 2, 3], found 4");
    }

    @Test
    void orderedReadDoesNotRelyOnTheTrustedReplica() {
        network.withLiar(0);
        try (PbftClient client = PbftClient.connect(config.withTrustedReplica(0), network)) {
            Reply reply = client.query(OP, ReadMode.ORDERED);
            assertThat(reply.result()).isEqualTo(RESULT);
            assertThat(reply.receipt()).isPresent();
        }
    }

    @Test
    void toleratesFByzantineOrSilentReplicas() {
        network.withLiar(2);
        try (PbftClient client = PbftClient.connect(config, network)) {
            for (int i = 0; i < 20; i++) {
                assertThat(client.call(OP).result()).isEqualTo(RESULT);
                assertThat(client.query(OP, ReadMode.FAST).result()).isEqualTo(RESULT);
                assertThat(client.query(OP, ReadMode.STALE).result()).isEqualTo(RESULT);
            }
        }
        FakeNetwork other = new FakeNetwork(cluster).withMute(3);
        try (PbftClient client = PbftClient.connect(config, other)) {
            assertThat(client.call(OP).result()).isEqualTo(RESULT);
            Reply read = client.query(OP, ReadMode.FAST);
            assertThat(read.result()).isEqualTo(RESULT);
            assertThat(read.receipt()).isEmpty();
            assertThat(client.query(OP, ReadMode.ORDERED).receipt()).isPresent();
        }
    }

    @Test
    void silentPrimaryCausesRetransmissionOfTheSameSignedBytes() {
        network.withMute(0);
        try (PbftClient client = PbftClient.connect(config, network)) {
            assertThat(client.call(OP).result()).isEqualTo(RESULT);
        }
        assertThat(network.requestFrames).hasSizeGreaterThan(1);
        assertThat(network.requestFrames.stream().distinct()).hasSize(1);
    }

    @Test
    void failuresAndRejectionsHaveTypedExceptionsWithReceipts() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            var failed =
                    catchThrowableOfType(OperationFailedException.class, () -> client.call(Bytes.utf8("fail, please")));
            assertThat(failed).hasMessage("it cannot be");
            assertThat(failed.receipt()
                            .orElseThrow()
                            .verify(cluster.config(), TestCluster.SCHEME)
                            .valid())
                    .isTrue();

            for (RejectedException.Reason reason : RejectedException.Reason.values()) {
                Bytes operation = Bytes.utf8(reason.name());
                var rejected = catchThrowableOfType(RejectedException.class, () -> client.call(operation));
                assertThat(rejected.reason()).isEqualTo(reason);
                assertThat(rejected).hasMessageContaining(reason.name());
                assertThat(rejected.receipt()
                                .orElseThrow()
                                .verify(cluster.config(), TestCluster.SCHEME)
                                .valid())
                        .isTrue();
            }
            // The client remains usable after every rejection, in a new session if necessary.
            assertThat(client.call(OP)).isNotNull();
        }
    }

    @Test
    void timeoutAfterSendingReportsUnknownOutcomeAndDeliversItLater() {
        network.executing(false);
        try (PbftClient client = PbftClient.connect(config, network)) {
            CompletableFuture<Reply> future = client.submit(OP, SOON);
            var unknown = catchThrowableOfType(OutcomeUnknownException.class, () -> PbftClient.await(future));

            network.executing(true);

            assertThat(unknown.later().join().result()).isEqualTo(RESULT);
        }
        assertThat(network.requestFrames.stream().distinct())
                .as("one number, one signature")
                .hasSize(1);
    }

    @Test
    void timeoutBeforeSendingNamesEachReplicasConnectionFailure() {
        SingleThreadExecutor executor = new SingleThreadExecutor();
        Network nowhere = mock();
        when(nowhere.executor()).thenReturn(executor);
        when(nowhere.tickTimer()).thenReturn(new TickTimer(executor));
        when(nowhere.isOnExecutor()).thenAnswer(call -> executor.isCurrent());
        when(nowhere.connectFailure(2)).thenReturn(Optional.of("Connection refused"));
        try (PbftClient client = PbftClient.connect(config, nowhere)) {
            assertThatThrownBy(() -> PbftClient.await(client.submit(OP, SOON)))
                    .isInstanceOf(NotSentException.class)
                    .hasMessageContainingAll(
                            "only 0 of 4 replicas",
                            "(replica 0, replica 1, replica 3: not connected; replica 2: Connection refused)");
            assertThatThrownBy(() -> PbftClient.await(client.read(OP, ReadMode.FAST, SOON)))
                    .isInstanceOf(ReadTimeoutException.class)
                    .hasMessageContaining("replica 2: Connection refused");
        } finally {
            executor.shutdown();
        }
    }

    @Test
    void callOverTheOutstandingLimitFailsOrWaitsAsConfigured() {
        network.executing(false);
        ClientConfig two = config.withOutstandingMax(2, 1 << 20);
        try (PbftClient client = PbftClient.connect(two.withWhenFull(ClientConfig.WhenFull.FAIL_FAST), network)) {
            CompletableFuture<Reply> one = client.submit(OP);
            CompletableFuture<Reply> other = client.submit(OP);
            assertThatThrownBy(() -> client.call(OP)).isInstanceOf(OverloadedException.class);
            network.executing(true);
            assertThat(one.join().result()).isEqualTo(other.join().result());
        }
        network.executing(true);
        FakeNetwork fresh = new FakeNetwork(cluster);
        try (PbftClient client = PbftClient.connect(two, fresh)) {
            List<CompletableFuture<Reply>> all = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                all.add(client.submit(OP));
            }
            assertThat(all).allSatisfy(one -> assertThat(one.join().result()).isEqualTo(RESULT));
        }
    }

    @Test
    void timedOutWriteHoldsBackWritesButNoReads() {
        ClientConfig one = config.withOutstandingMax(1, 1 << 20);
        try (PbftClient client = PbftClient.connect(one, network)) {
            client.call(OP);
            network.executing(false);
            var unknown = catchThrowableOfType(
                    OutcomeUnknownException.class, () -> PbftClient.await(client.submit(OP, SOON)));

            assertThatThrownBy(() -> PbftClient.await(client.submit(OP, SOON)))
                    .isInstanceOf(OverloadedException.class)
                    .hasMessageContainingAll("unknown outcome", "not sent");
            assertThat(client.query(OP, ReadMode.FAST).result()).isEqualTo(RESULT);

            network.executing(true);
            network.reconnect(0);
            assertThat(client.call(OP).result()).isEqualTo(RESULT);
            assertThat(unknown.later().join().result()).isEqualTo(RESULT);
        }
    }

    @Test
    void outstandingBytesAreLimited() {
        network.executing(false);
        ClientConfig small = config.withOutstandingMax(100, Limits.OPERATION_BYTES_MAX)
                .withWhenFull(ClientConfig.WhenFull.FAIL_FAST)
                .withCloseTimeout(SOON);
        try (PbftClient client = PbftClient.connect(small, network)) {
            CompletableFuture<Reply> big = client.submit(TestCluster.large(Limits.OPERATION_BYTES_MAX, 1));
            assertThatThrownBy(() -> client.call(OP)).isInstanceOf(OverloadedException.class);
            assertThat(big).isNotDone();
            assertThatThrownBy(() -> client.submit(TestCluster.large(Limits.OPERATION_BYTES_MAX + 1, 1)))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void cancelledOperationReleasesItsCapacityWithItsOutcome() throws Exception {
        ClientConfig one = config.withOutstandingMax(1, 1 << 20).withCloseTimeout(SOON);
        try (PbftClient client = PbftClient.connect(one, network)) {
            client.call(OP);
            network.executing(false);
            CompletableFuture<Reply> future = client.submit(OP);
            assertThat(client.report().get().pending()).as("it is sent").isEqualTo(1);
            assertThat(future.cancel(true)).isTrue();
            assertThatThrownBy(future::join).isInstanceOf(CancellationException.class);
            network.executing(true);
            assertThat(client.call(OP).result()).isEqualTo(RESULT);
            assertThat(client.report().get().next())
                    .as("no number is used twice")
                    .isEqualTo(4);
        }
    }

    @Test
    void closeReportsOperationsThatDidNotCompleteInTime() {
        network.executing(false);
        PbftClient client = PbftClient.connect(config, network);
        CompletableFuture<Reply> sent = client.submit(OP);
        client.report().join();

        assertThat(client.close(SOON)).isEqualTo(1);

        assertThatThrownBy(() -> PbftClient.await(sent)).isInstanceOf(OutcomeUnknownException.class);
        assertThatThrownBy(() -> client.call(OP)).isInstanceOf(ClosedException.class);
        assertThat(client.close(SOON)).as("again").isEqualTo(1);
        client.close();
    }

    @Test
    void closeWaitsForOutstandingOperations() {
        PbftClient client = PbftClient.connect(config, network);
        List<CompletableFuture<Reply>> all = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            all.add(client.submit(OP));
        }
        assertThat(client.close(Duration.ofSeconds(30))).isZero();
        assertThat(all).allSatisfy(one -> assertThat(one.join().result()).isEqualTo(RESULT));
    }

    @Test
    void aCallbackMayBlockAndCallAgain() throws Exception {
        ExecutorService callbacks = Executors.newCachedThreadPool();
        CountDownLatch release = new CountDownLatch(1);
        try (PbftClient client = PbftClient.connect(config.withCallbacks(callbacks), network)) {
            // Delay the replies, because a stage added to a completed future would run on this thread.
            network.executing(false);
            CompletableFuture<Void> blocked = client.submit(OP).thenAccept(reply -> {
                try {
                    release.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            CompletableFuture<Bytes> nested = client.submit(OP)
                    .thenApply(reply -> client.call(reply.result()).result());
            network.executing(true);
            assertThat(nested.get()).isEqualTo(OP);
            release.countDown();
            blocked.get();
        } finally {
            callbacks.shutdownNow();
        }
    }

    @Test
    void aCallbackOnTheClientsOwnThreadCannotWaitButMaySubmitAndClose() {
        PbftClient client = PbftClient.connect(config.withCallbacks(Runnable::run), network);
        CompletableFuture<Reply> gate = new CompletableFuture<>();
        CompletableFuture<Reply> nested = new CompletableFuture<>();
        CompletableFuture<Throwable> refused = new CompletableFuture<>();
        List<CompletableFuture<Void>> chained = new ArrayList<>();
        network.executing(false);
        CompletableFuture<Reply> first = client.submit(OP).whenComplete((reply, error) -> {
            try {
                client.call(OP);
            } catch (IllegalStateException e) {
                refused.complete(e);
            }
            chained.add(client.submit(OP).thenAccept(again -> {
                client.close();
                nested.complete(again);
            }));
            gate.complete(reply);
        });
        network.executing(true);

        assertThat(first.join().result()).isEqualTo(RESULT);
        assertThat(gate.join().result()).isEqualTo(RESULT);
        assertThat(refused.join()).hasMessageContaining("own thread");
        assertThat(nested.join().result()).isEqualTo(RESULT);
        assertThat(chained).hasSize(1);
        assertThatThrownBy(() -> client.call(OP)).isInstanceOf(ClosedException.class);
    }

    @Test
    void floodOfInvalidMessagesIsCountedAndIgnored() throws Exception {
        try (PbftClient client = PbftClient.connect(config, network)) {
            for (int i = 0; i < 1_000; i++) {
                network.inject(1, Bytes.wrap(new byte[] {99, 1, 2, 3}));
                network.inject(2, Bytes.wrap(Codec.encode(new io.pbft.protocol.message.Status(0, false, 0, 0, true))));
            }
            assertThat(client.call(OP).result()).isEqualTo(RESULT);
            assertThat(client.report().get().ignored()).containsEntry(Ignored.WRONG_TYPE, 1_000L);
        }
    }

    @Test
    void onlyFloodingReplicasArePaused() throws Exception {
        Bytes small = Bytes.wrap(new byte[] {99});
        Bytes large = Bytes.wrap(new byte[1 << 20]);
        try (PbftClient client = PbftClient.connect(config.withReceiveBytesMax(48 << 20), network)) {
            client.call(OP);
            CountDownLatch held = new CountDownLatch(1);
            CountDownLatch busy = new CountDownLatch(1);
            Future<?> holding = network.executor().submit(() -> {
                held.countDown();
                busy.await();
                return null;
            });
            held.await();
            try {
                assertThat(framesUntilPaused(1, small)).isEqualTo(FrameBacklog.FRAMES_MAX);
                assertThat(framesUntilPaused(2, large))
                        .as("a sixth of the budget, for four replicas")
                        .isEqualTo(2);
                assertThat(network.isPaused(0) || network.isPaused(3)).isFalse();
            } finally {
                busy.countDown();
            }
            holding.get();

            assertThat(client.call(OP).result()).isEqualTo(RESULT);
            assertThat(network.isPaused(1) || network.isPaused(2))
                    .as("paused after the backlog was processed")
                    .isFalse();
        }
    }

    private int framesUntilPaused(int replica, Bytes frame) {
        int frames = 0;
        while (!network.isPaused(replica) && frames <= 2 * FrameBacklog.FRAMES_MAX) {
            network.inject(replica, frame);
            frames++;
        }
        return frames;
    }

    @Test
    void invalidIdentityOrSettingIsRejected() {
        assertThatThrownBy(() -> ClientConfig.of(cluster.config(), 2, TestCluster.clientKey(0)))
                .isInstanceOf(NotAuthorisedException.class)
                .hasMessageContaining("client 2");
        assertThatThrownBy(() -> ClientConfig.of(cluster.config(), 1, TestCluster.clientKey(0)))
                .isInstanceOf(NotAuthorisedException.class)
                .hasMessageContaining("does not match that client's public key");
        assertThatThrownBy(() -> ClientConfig.of(cluster.config(), 0, Bytes.EMPTY))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("privateKey");
        assertThatThrownBy(() -> config.withDeadline(Duration.ZERO))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("deadline");
        assertThatThrownBy(() -> config.withReceiveBytesMax(ClientConfig.RECEIVE_BYTES_MIN - 1))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("receiveBytesMax", "6 MiB");
    }

    @Test
    void fromDirectoryReadsTheKeyAndNamesTheFileInErrors(@TempDir Path dir) throws Exception {
        assertThatThrownBy(() -> ClientConfig.fromDirectory(dir.resolve("none"), 0))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("none");
        assertThatThrownBy(() -> ClientConfig.fromDirectory(dir, 0))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("cluster.json");
        ClusterConfig written = cluster.config();
        written.write(dir.resolve("cluster.json"));
        assertThatThrownBy(() -> ClientConfig.fromDirectory(dir, 0))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("key.pem");
        Files.createDirectory(dir.resolve("client-0"));
        KeyFiles.writePrivate(dir.resolve("client-0").resolve("key.pem"), TestCluster.clientKey(0));

        ClientConfig read = ClientConfig.fromDirectory(dir, 0);

        assertThat(read.cluster()).isEqualTo(written);
        assertThat(read.toString()).doesNotContain(TestCluster.clientKey(0).toHex());
        assertThatThrownBy(() -> ClientConfig.fromDirectory(dir, 7)).isInstanceOf(NotAuthorisedException.class);
    }

    @Test
    void exceptionLeadsToTheApplicationsCall() {
        Bytes failing = Bytes.utf8("fail");
        Logger logger = (Logger) LoggerFactory.getLogger(PbftClient.class);
        Level level = logger.getLevel();
        try (PbftClient client = PbftClient.connect(config, network)) {
            assertThatThrownBy(() -> client.call(failing)).hasStackTraceContaining("exceptionLeadsTo");
            assertThatThrownBy(() -> PbftClient.await(client.submit(failing)))
                    .hasStackTraceContaining("exceptionLeadsTo");

            logger.setLevel(Level.DEBUG);
            assertThat(client.submit(failing)
                            .handle((reply, failure) -> failure)
                            .join())
                    .hasStackTraceContaining("exceptionLeadsTo");
        } finally {
            logger.setLevel(level);
        }
    }

    @Test
    void privateKeyIsAcceptedAsPemTextWithAnyLineBreaks() {
        String pem = KeyFiles.privatePem(TestCluster.clientKey(0));
        for (String lineBreak : List.of("\n", "\r\n", " ", "", "\\n", "\\r\\n")) {
            assertThat(ClientConfig.fromPem(cluster.config(), 0, pem.replace("\n", lineBreak)))
                    .isEqualTo(config);
        }
        String secret = pem.lines().toList().get(1);
        assertThatThrownBy(() -> ClientConfig.fromPem(cluster.config(), 0, secret))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("the PEM text of client 0", "BEGIN PRIVATE KEY")
                .hasMessageNotContaining(secret);
    }

    @Test
    void deadlineHoldsWhileTheCommonPoolAndOtherCallbacksAreBlocked() throws Exception {
        CountDownLatch release = new CountDownLatch(1);
        Runnable block = () -> {
            try {
                release.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        };
        network.executing(false);
        try (PbftClient client = PbftClient.connect(config.withCloseTimeout(SOON), network)) {
            // On the client's thread, no future can complete before it has its dependent stage.
            network.executor()
                    .submit(() -> {
                        for (int i = 0; i <= Runtime.getRuntime().availableProcessors(); i++) {
                            ForkJoinPool.commonPool().execute(block);
                            var unusedCall = client.submit(OP, SOON).whenComplete((reply, failure) -> block.run());
                            var unusedStatus = client.status().thenRun(block);
                        }
                    })
                    .get();
            try {
                assertThatThrownBy(client.submit(OP, SOON)::get).hasCauseInstanceOf(PbftException.class);
            } finally {
                release.countDown();
            }
        }
    }

    @Test
    void interruptedCallDeliversItsOutcomeAlthoughTheExecutorRejectsIt() throws Exception {
        Executor full = mock();
        doThrow(new RejectedExecutionException()).when(full).execute(any());
        network.executing(false);
        try (PbftClient client = PbftClient.connect(config.withCallbacks(full), network)) {
            CompletableFuture<OutcomeUnknownException> unknown = new CompletableFuture<>();
            Thread caller = new Thread(
                    () -> unknown.complete(catchThrowableOfType(OutcomeUnknownException.class, () -> client.call(OP))));
            caller.start();
            while (client.status().get().outstanding() == 0) {
                Thread.onSpinWait();
            }
            caller.interrupt();
            CompletableFuture<Reply> later = unknown.get().later();
            network.executing(true);
            network.reconnect(0);
            assertThat(later.get().result()).isEqualTo(RESULT);
        }
    }

    @Test
    void interruptedWaitDeliversAnOutcomeThatArrivesAfterTheDeadline() {
        try (PbftClient client = PbftClient.connect(config.withCallbacks(Runnable::run), network)) {
            client.call(OP);
            network.executing(false);
            CompletableFuture<Reply> call = client.submit(OP, Duration.ofMillis(300));
            Thread.currentThread().interrupt();
            var unknown = catchThrowableOfType(OutcomeUnknownException.class, () -> PbftClient.await(call));
            assertThat(Thread.interrupted()).isTrue();
            assertThatThrownBy(call::join).hasCauseInstanceOf(OutcomeUnknownException.class);

            network.executing(true);
            network.reconnect(0);
            assertThat(unknown.later().join().result()).isEqualTo(RESULT);
        }
    }

    @Test
    void subscriptionBeyondTheLimitEndsWithAnErrorUntilOneIsClosed() {
        try (PbftClient client = PbftClient.connect(config.withCallbacks(Runnable::run), network)) {
            List<PbftException> ends = new CopyOnWriteArrayList<>();
            Follower<Emitted> follower = new Follower<>() {
                @Override
                public void onEvents(List<Emitted> events) {}

                @Override
                public void onEnd(PbftException cause) {
                    ends.add(cause);
                }
            };
            Following first = client.follow(Bytes.EMPTY, Place.NOW, follower);
            for (int i = 0; i < 4_096; i++) {
                client.follow(Bytes.EMPTY, Place.NOW, follower);
            }
            first.close();
            client.follow(Bytes.EMPTY, Place.NOW, follower);
            client.status().join();

            assertThat(ends).singleElement().isInstanceOf(OverloadedException.class);
            assertThat(ends.get(0)).hasMessageContaining("4096");
        }
    }

    /** Replica 3 replies last, after f + 1 replies have completed the operation. */
    @Test
    void statusNamesOnlyTheReplicaWhoseLateRepliesWereOutvoted() {
        network.withLiar(3);
        try (PbftClient client = PbftClient.connect(config, network)) {
            for (int i = 0; i < 5; i++) {
                client.call(OP);
            }
            assertThat(client.status().join().outvoted()).isEqualTo(Map.of(3, 5L));
        }
    }
}

package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.state.LogSize;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests which delays the backups charge to the primary (rule: slow primary). The slack is 4 ticks, the delay budget 100 ticks
 * and the request timeout 50 ticks.
 */
class SlowPrimaryDetectorTest {
    private CoreHarness world = new CoreHarness(4, CoreHarness.withResultBytesMax(64 << 20));
    private final long[] numbers = new long[8];
    private long lastSeq;

    private Signed<Request> next(int client) {
        return next(client, 1, 10);
    }

    private Signed<Request> next(int client, int operations, int bytes) {
        long first = numbers[client] + 1;
        numbers[client] += operations;
        List<Bytes> payloads = Collections.nCopies(operations, Bytes.utf8("x".repeat(bytes)));
        return world.request(new Request(client, CoreHarness.EPOCH, Math.max(1, first - 60), first, -1, payloads));
    }

    private void send(Signed<Request> request, int... replicas) {
        for (int replica : replicas) {
            world.inFlight.add(
                    new CoreHarness.Envelope(NodeId.client(request.statement().client()), replica, request));
        }
        world.deliver();
    }

    private void delayPrePrepares(int ticks) {
        world.delay = letter ->
                letter.message() instanceof ProposedBatch && letter.from().index() == 0 ? ticks : 0;
    }

    /** Sends requests to all replicas, one every {@code pause} ticks. */
    private void sendRequests(int count, int pause) {
        for (int i = 0; i < count; i++) {
            send(next(0), world.all());
            world.tick(pause);
        }
    }

    private long view() {
        return world.node(1).report().view();
    }

    private void assertNoComplaint() {
        assertThat(world.sent)
                .noneMatch(letter -> letter.message() instanceof Status status && status.isSlowPrimaryReport());
        assertThat(view()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"5, 32, 8", "9, 11, 3", "24, 4, 3", "44, 2, 2"})
    void primaryIsReplacedOnceItsDelaysExceedTheBudget(int delayTicks, int tolerated, int further) {
        delayPrePrepares(delayTicks);
        sendRequests(tolerated, 46);
        assertNoComplaint();

        sendRequests(further, 46);
        assertThat(view()).isEqualTo(1);
        sendRequests(50, 46);
        assertThat(view()).isEqualTo(1);
    }

    @Test
    void delayWithinTheSlackIsTolerated() {
        delayPrePrepares(4);
        sendRequests(300, 6);
        assertNoComplaint();
    }

    @Test
    void promptRequestsDoNotHideLateOnes() {
        for (int i = 0; i < 4; i++) {
            delayPrePrepares(44);
            sendRequests(1, 46);
            delayPrePrepares(0);
            sendRequests(30, 1);
        }
        assertThat(view()).isEqualTo(1);
    }

    @Test
    void concurrentRequestsAreChargedOnceForOneStall() {
        delayPrePrepares(44);
        for (int client = 0; client < 8; client++) {
            send(next(client), world.all());
        }
        world.tick(40);
        delayPrePrepares(0);
        world.tick(100);
        assertThat(world.node(1).executed).hasSize(8);
        assertNoComplaint();
    }

    @Test
    void budgetRefillsOverTime() {
        delayPrePrepares(44);
        sendRequests(2, 46);
        world.tick(35 * SlowPrimaryDetector.REFILL_DIVISOR);
        sendRequests(1, 60);
        assertNoComplaint();
    }

    @Test
    void replicaGetsNoNewBudgetInItsNextView() {
        delayPrePrepares(44);
        sendRequests(2, 46);
        // The wait for a NEW-VIEW must not count as a pause of the backups, which would refill the budget.
        CoreHarness.Delay prePrepares = world.delay;
        world.delay = letter -> letter.message().type() == MessageType.NEW_VIEW ? 40 : prePrepares.ticks(letter);
        for (int primary = 0; primary < 4; primary++) {
            world.step(primary, new Input.ShutdownRequested());
            world.tick(50);
            if (primary < 3) {
                sendRequests(1, 1);
            }
        }
        assertThat(view()).isEqualTo(4);
        sendRequests(1, 60);
        assertThat(view()).isEqualTo(5);
    }

    /** Replica 1 receives the PRE-PREPAREs late, and replica 2 the COMMIT that it needs instead of replica 1's. */
    @Test
    void delayThatLooksLikeSlowAgreementIsCharged() {
        world.link = letter -> letter.message().type() != MessageType.DECISION;
        world.delay = letter -> letter.from().equals(NodeId.replica(0))
                        && (letter.to() == 1
                                || (letter.to() == 2 && letter.message().type() == MessageType.COMMIT))
                ? 24
                : 0;
        sendRequests(8, 46);
        assertThat(view()).isEqualTo(1);
    }

    // The following tests play a Byzantine primary.

    private void propose(Batch batch) {
        propose(++lastSeq, batch);
    }

    private void propose(long seq, Batch batch) {
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, world.proposedBatch(0, seq, batch));
        }
        world.deliver();
    }

    private Batch batch(Signed<Request> request, String keySeed) {
        return new Batch(
                world.wallMillis(), List.of(request), List.of(signer(keySeed).publicKey()));
    }

    private Batch batch(Signed<Request> request) {
        return batch(request, "client " + request.statement().client());
    }

    private Signer signer(String seed) {
        return world.scheme.signer(Digest.of(Bytes.utf8(seed)).toBytes());
    }

    /** Delays requests of client 0 by 40 ticks each, and proposes a batch on every tick in between. */
    private long viewAfterDelaysBehind(IntFunction<Batch> cover) {
        return viewAfterDelaysBehind(40, cover);
    }

    private long viewAfterDelaysBehind(int delayTicks, IntFunction<Batch> cover) {
        world.node(0).up = false;
        for (int i = 0; i < 5 && view() == 0; i++) {
            Signed<Request> request = next(0);
            send(request, 1, 2, 3);
            for (int tick = 0; tick < delayTicks; tick++) {
                propose(cover.apply(tick));
                world.tick(1);
            }
            propose(batch(request));
            world.tick(10);
        }
        return view();
    }

    private void assertDelayIsNotHiddenBy(Supplier<Batch> cover) {
        assertThat(viewAfterDelaysBehind(tick -> cover.get())).isEqualTo(1);
    }

    @Test
    void colludingClientDoesNotHideTheDelay() {
        assertDelayIsNotHiddenBy(() -> batch(next(1, 1, 45_000)));
    }

    @Test
    void smallRequestsOfManyClientsDoNotHideTheDelay() {
        world = new CoreHarness(
                4, CoreHarness.PARAMETERS.toBuilder().batchBytesMax(16 << 10).build());
        assertThat(viewAfterDelaysBehind(tick -> batch(next(1 + tick % 7, 1, 1_000))))
                .isEqualTo(1);
    }

    @Test
    void laterRequestsOfTheSameClientDoNotHideTheDelay() {
        assertDelayIsNotHiddenBy(() -> batch(next(0)));
    }

    /** Without a limit on the client's own turns, each replay would start a round in which the colluding client earns time. */
    @Test
    void replayedRejectionStartsOnlyAFewRounds() {
        Signed<Request> rejected = world.request(0, 1_000_000, "beyond the window");
        world = new CoreHarness(
                4, CoreHarness.PARAMETERS.toBuilder().batchBytesMax(16 << 10).build());
        assertDelayIsNotHiddenBy(() -> world.batch(world.wallMillis(), List.of(rejected, next(1, 1, 1_025))));
    }

    /** Release 0.6.0 serves a client in arrival order. Here, 14 processes with four requests each share a key. */
    @Test
    void orderOfAnEarlierReleaseIsNotChargedForCorrectClients() {
        world.node(0).up = false;
        for (int i = 0; i < 8; i++) {
            List<Signed<Request>> backlog =
                    IntStream.range(0, 56).mapToObj(unused -> next(0)).toList();
            send(backlog.get(55), 1, 2, 3);
            for (int first = 0; first < 56; first += 8) {
                world.tick(4);
                propose(world.batch(world.wallMillis(), backlog.subList(first, first + 8)));
            }
        }
        assertThat(world.node(1).executed).hasSize(8 * 56);
        assertNoComplaint();
    }

    @Test
    void nullRequestsDoNotHideTheDelay() {
        assertDelayIsNotHiddenBy(() -> Batch.NULL);
    }

    @Test
    void replayedRequestsDoNotHideTheDelay() {
        world.node(0).up = false;
        Batch old = batch(next(0));
        propose(old);
        assertDelayIsNotHiddenBy(() -> old);
    }

    @Test
    void forgedRequestsDoNotHideTheDelay() {
        Request statement = new Request(0, CoreHarness.EPOCH + 1, 1, 1, -1, List.of(Bytes.utf8("forged")));
        Signed<Request> forged = new Sealer(CoreHarness.CLUSTER, statement.signer(), signer("the primary's own"))
                .seal(statement)
                .message();
        assertDelayIsNotHiddenBy(() -> batch(forged, "the primary's own"));
        assertThat(world.node(1).executed).isNotEmpty().doesNotContain("forged");
    }

    @Test
    void loadOnTheBackupsExcusesOnlyBatchesThatAreInTurn() {
        assertDelayIsNotHiddenBy(() -> {
            world.wallMillis += 2L * world.parameters.tickMillis();
            return batch(next(1));
        });
    }

    /** Each of the seven clients sends enough bytes for six ticks of transit. */
    @Test
    void roundOfOtherClientsIsNotCharged() {
        viewAfterDelaysBehind(tick -> tick < 7 ? batch(next(1 + tick, 1, 250_000)) : Batch.NULL);
        assertNoComplaint();
    }

    /** The primary delays each request by one slack for every earlier process of the client, in addition to its own. */
    @ParameterizedTest
    @ValueSource(ints = {1, 8})
    void replayedProbesDoNotHideTheDelay(int restarts) {
        world = new CoreHarness(
                4, CoreHarness.PARAMETERS.toBuilder().sessionsPerClient(16).build());
        world.featureLevel = FeatureLevel.NEWEST;
        world.node(0).up = false;
        IntFunction<Batch> probe = tick -> batch(world.probe(0, CoreHarness.EPOCH - 1 - tick % restarts));
        IntStream.range(0, restarts).mapToObj(probe).forEach(this::propose);
        for (int i = 0; i < 4 && view() == 0; i++) {
            viewAfterDelaysBehind(4 * (restarts + 1), probe);
        }
        assertThat(view()).isEqualTo(1);
    }

    /** A probe is not settled below feature level 4, or while its session is in the future. */
    @ParameterizedTest
    @CsvSource({"3, -1", "4, 3600000"})
    void replayedUnsettledProbeDoesNotHideTheDelay(int featureLevel, long aheadMillis) {
        world.featureLevel = featureLevel;
        Signed<Request> probe = world.probe(0, CoreHarness.EPOCH + (aheadMillis << ClientTable.EPOCH_RANDOM_BITS));
        assertDelayIsNotHiddenBy(() -> batch(probe));
    }

    @Test
    void delayOfAProbeIsCharged() {
        world.featureLevel = FeatureLevel.NEWEST;
        delayPrePrepares(44);
        for (int session = 0; session < 4; session++) {
            send(world.probe(0, CoreHarness.EPOCH + session), world.all());
            world.tick(46);
        }
        assertThat(view()).isEqualTo(1);
    }

    /** A client of release 0.4.0 sends only a sample of its requests to the backups. */
    @Test
    void earlierRequestThatTheBackupsDoNotKnowDoesNotHideTheDelay() {
        world.node(0).up = false;
        for (int i = 0; i < 5 && view() == 0; i++) {
            Signed<Request> unknown = next(0);
            Signed<Request> sampled = next(0);
            send(sampled, 1, 2, 3);
            world.tick(40);
            propose(batch(unknown));
            propose(batch(sampled));
            world.tick(10);
        }
        assertThat(view()).isEqualTo(1);
    }

    @Test
    void closingTheConnectionsBrieflyDoesNotHideTheDelay() {
        world.node(0).up = false;
        for (int i = 0; i < 10 && view() == 0; i++) {
            Signed<Request> request = next(0);
            IntStream.range(1, 4).forEach(backup -> world.step(backup, new Input.ConnectionChanged(0, false)));
            send(request, 1, 2, 3);
            IntStream.range(1, 4).forEach(backup -> world.step(backup, new Input.ConnectionChanged(0, true)));
            world.tick(19);
            propose(batch(request));
            world.tick(10);
        }
        assertThat(view()).isEqualTo(1);
    }

    /** Thirty batches behind a gap each spend one tick in the COMMIT phase. */
    @Test
    void batchesBehindAGapDoNotLengthenTheDeadline() {
        world = new CoreHarness(
                4,
                CoreHarness.PARAMETERS.toBuilder()
                        .checkpointInterval(64)
                        .window(256)
                        .build());
        world.node(0).up = false;
        world.delay = letter -> letter.message().type() == MessageType.COMMIT ? 2 : 0;
        for (int i = 0; i < 8 && view() == 0; i++) {
            Signed<Request> request = next(0);
            send(request, 1, 2, 3);
            world.tick(30);
            long own = lastSeq + 1;
            lastSeq += 2;
            IntStream.range(0, 30).forEach(unused -> propose(Batch.NULL));
            world.tick(3);
            propose(own, batch(request));
            world.tick(3);
            propose(own + 1, Batch.NULL);
            world.tick(10);
        }
        assertThat(view()).isEqualTo(1);
    }

    private void startWithFourIntervals(boolean afterExtraCheckpoint) {
        world = new CoreHarness(
                4,
                CoreHarness.PARAMETERS.toBuilder()
                        .checkpointInterval(16)
                        .window(64)
                        .build());
        if (afterExtraCheckpoint) {
            sendRequests(16, 1);
            CoreHarness.Snapshot snapshot = world.node(1).snapshots.get(16L);
            world.node(1).snapshots.put(24L, snapshot);
            for (int to : world.all()) {
                world.receive(to, (to + 1) % 4, new StableProof(world.checkpointCertificate(24, snapshot.root())));
            }
            world.tick(60);
            assertThat(world.nodes).allMatch(node -> node.report().stableCheckpoint() == 24);
        }
    }

    @Test
    void throttleInAWindowThatStartsBetweenCheckpointsIsNotBlamedOnPrimary() {
        startWithFourIntervals(true);
        world.link = letter -> letter.message().type() != MessageType.CHECKPOINT;
        sendRequests(24, 1);
        delayPrePrepares(30);
        sendRequests(6, 46);
        assertNoComplaint();
    }

    /** Replica 3 receives only STATUS messages, and the primary signs no checkpoint or a false one. */
    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "false, true"})
    void checkpointThatThePrimaryBlocksDoesNotExcuseIt(boolean afterExtraCheckpoint, boolean signsFalseState) {
        startWithFourIntervals(afterExtraCheckpoint);
        if (signsFalseState) {
            List.of(1, 2).forEach(to -> world.receive(to, 0, world.signed(0, new Checkpoint(16, Digest.ZERO, 0))));
        }
        world.link = letter -> letter.to() == 3
                ? letter.message() instanceof Status
                : !(letter.from().equals(NodeId.replica(0)) && letter.message().type() == MessageType.CHECKPOINT)
                        && letter.message().type() != MessageType.STABLE_PROOF;
        sendRequests(32, 1);
        delayPrePrepares(30);
        sendRequests(6, 46);
        assertThat(world.sent)
                .anyMatch(letter -> letter.message() instanceof Status status && status.isSlowPrimaryReport());
    }

    @Test
    void relayingARequestDoesNotHideItFromTheBackups() {
        world.node(0).up = false;
        for (int i = 0; i < 10 && view() == 0; i++) {
            Signed<Request> request = next(0);
            for (int backup = 1; backup < 4; backup++) {
                world.receive(backup, 0, request);
            }
            send(request, 1, 2, 3);
            world.tick(19);
            propose(batch(request));
            world.tick(10);
        }
        assertThat(view()).isEqualTo(1);
    }

    @Test
    void proposedRequestIsTimedButNotForwarded() {
        world.node(0).up = false;
        for (int i = 0; i < 5 && view() == 0; i++) {
            Signed<Request> request = next(0);
            long gap = ++lastSeq;
            propose(batch(request));
            send(request, 1, 2, 3);
            world.tick(40);
            propose(gap, Batch.NULL);
            world.tick(10);
        }
        assertThat(view()).isEqualTo(1);
        assertThat(world.sent).noneMatch(letter -> letter.to() == 0 && CoreHarness.carries(letter, Request.class));
    }

    // The following tests have a correct primary.

    @Test
    void slowNetworkIsNotBlamedOnPrimary() {
        world.delay = letter -> letter.from().isReplica() ? 8 : 0;
        sendRequests(60, 30);
        assertNoComplaint();
    }

    /** Every primary needs half the request timeout to send a full batch. */
    @Test
    void slowLinksWithSmallRequestsCostOneViewChange() {
        world = new CoreHarness(
                4, CoreHarness.PARAMETERS.toBuilder().batchBytesMax(16 << 10).build());
        world.delay = letter -> letter.message() instanceof ProposedBatch proposed
                ? (int) (25 * LogSize.batchBytes(proposed.batch()) / (16 << 10))
                : 0;
        for (int round = 0; round < 40; round++) {
            for (int i = 0; i < 14; i++) {
                send(next(1 + i % 7, 1, 1_000), (int) view() % 4);
            }
            send(next(0), world.all());
            world.tick(30);
        }
        assertThat(view()).isEqualTo(1);
    }

    @Test
    void waitForCheckpointIsNotBlamedOnPrimary() {
        world = new CoreHarness(
                4,
                CoreHarness.PARAMETERS.toBuilder()
                        .checkpointInterval(1)
                        .window(2)
                        .pipelineDepth(1)
                        .build());
        world.delay = letter -> letter.message().type() == MessageType.CHECKPOINT ? 15 : 0;
        sendRequests(1, 3);
        sendRequests(60, 15);
        assertNoComplaint();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void primaryMayBeAsBusyAsTheBackups(boolean atTheSameTime) {
        delayPrePrepares(24);
        for (int i = 0; i < 20; i++) {
            send(next(0), world.all());
            world.tick(atTheSameTime ? 1 : 30);
            world.wallMillis += atTheSameTime ? 110 : 140;
            world.tick(1);
            world.wallMillis += atTheSameTime ? 110 : 0;
            world.tick(30);
        }
        assertNoComplaint();
    }

    /** The backups receive only the first or only the last request of a backlog that takes 48 ticks. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void backlogOfAClientIsNotBlamedOnPrimary(boolean lowestArrivesLast) {
        world = new CoreHarness(
                4,
                CoreHarness.unbatchedParameters().toBuilder().pipelineDepth(1).build());
        delayPrePrepares(1);
        for (int i = 0; i < 10; i++) {
            List<Signed<Request>> backlog = new ArrayList<>();
            for (int j = 0; j < 48; j++) {
                backlog.add(next(0));
            }
            Signed<Request> last = backlog.remove(lowestArrivesLast ? 0 : 47);
            backlog.forEach(request -> send(request, 0));
            send(last, 1, 2, 3);
            world.tick(60);
        }
        assertThat(world.node(1).executed).hasSize(480);
        assertNoComplaint();
    }

    /**
     * Only the primary receives 40 probes before each request. At the base level, it orders the repeated ones too, as releases
     * up to 0.5.0 do.
     */
    @ParameterizedTest
    @CsvSource({"3, true, 410", "4, true, 50", "4, false, 410"})
    void backlogOfProbesIsNotBlamedOnPrimary(int featureLevel, boolean areRepeated, int batches) {
        world = new CoreHarness(
                4,
                CoreHarness.unbatchedParameters().toBuilder()
                        .pipelineDepth(1)
                        .sessionsPerClient(64)
                        .build());
        world.featureLevel = featureLevel;
        delayPrePrepares(1);
        for (int i = 0; i < 10; i++) {
            long firstEpoch = CoreHarness.EPOCH - 1_000 + (areRepeated ? 0 : 40 * i);
            IntStream.range(0, 40).forEach(session -> send(world.probe(0, firstEpoch + session), 0));
            send(next(0), 1, 2, 3);
            world.tick(60);
        }
        assertThat(world.node(1).executed).hasSize(10);
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(batches);
        assertNoComplaint();
    }

    /** The client keeps resending three requests beyond its window. */
    @Test
    void repeatedRejectionsAreNotBlamedOnPrimary() {
        world = new CoreHarness(
                4,
                CoreHarness.unbatchedParameters().toBuilder().pipelineDepth(1).build());
        world.featureLevel = FeatureLevel.NEWEST;
        delayPrePrepares(1);
        List<Bytes> operations = List.of(Bytes.utf8("op"));
        for (long number = 1_000; number <= 8_000; number += 1_000) {
            for (int tick = 0; tick < 40; tick++) {
                for (int below = 1; below <= 3; below++) {
                    send(world.request(new Request(0, CoreHarness.EPOCH, 1, number - below, -1, operations)), 0);
                }
                if (tick == 0) {
                    send(world.request(new Request(0, CoreHarness.EPOCH, number, number, -1, operations)), 1, 2, 3);
                }
                world.tick(1);
            }
            world.tick(10);
        }
        assertThat(world.node(1).executed).hasSize(8);
        assertNoComplaint();
    }

    /** The primary promptly rejects every copy of a request beyond the window, until a later request settles it. */
    @Test
    void requestThatIsQueuedAgainGetsANewDeadline() {
        delayPrePrepares(1);
        List<Bytes> operations = List.of(Bytes.utf8("op"));
        for (long lowest = 1; lowest < 50_000; lowest += 5_001) {
            Signed<Request> early =
                    world.request(new Request(1, CoreHarness.EPOCH, lowest, lowest + 5_000, -1, operations));
            for (int tick = 0; tick < 34; tick++) {
                if (tick == 30) {
                    send(
                            world.request(
                                    new Request(1, CoreHarness.EPOCH, lowest + 5_001, lowest + 5_001, -1, operations)),
                            0);
                }
                send(early, 1, 2, 3);
                world.tick(1);
            }
        }
        assertThat(world.node(1).executed).hasSize(10);
        assertNoComplaint();
    }

    @Test
    void byzantineBackupCannotMakePrimaryLookSlow() {
        // Replica 3 colludes with a client and forwards its requests to the backups, but not to the primary.
        world.node(3).up = false;
        for (int i = 0; i < 24; i++) {
            Signed<Request> request = next(1);
            world.receive(1, 3, request);
            world.receive(2, 3, request);
            world.tick(46);
        }
        assertThat(world.node(1).executed).hasSizeGreaterThan(20);
        assertNoComplaint();
    }
}

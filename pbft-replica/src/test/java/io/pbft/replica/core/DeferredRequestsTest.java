package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how cores order deferred requests and pace their clients. Each request has its own batch. */
class DeferredRequestsTest {
    private final CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters());

    private static List<String> heavy(int first, int count) {
        return IntStream.range(first, first + count).mapToObj(i -> "heavy " + i).toList();
    }

    private void burst(int first, int count, int... replicas) {
        Signed<Request> request = world.request(0, first, heavy(first, count).toArray(String[]::new));
        for (int replica : replicas) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), replica, request));
        }
    }

    private void write(long number) {
        world.submit(1, number, "put", world.all());
        world.deliver();
    }

    private void assertFirstView() {
        assertThat(world.nodes).allMatch(node -> node.report().view() == 0);
    }

    @Test
    void sessionsOfOneKeyTakeTurns() {
        write(1);
        burst(1, 20, world.all());
        world.deliver();
        submitInSession(1, heavy(101, 3));
        submitInSession(2, List.of("light"));
        world.tick(300);
        assertThat(world.node(1).executed)
                .containsSubsequence("light", "heavy 6")
                .containsSubsequence("heavy 101", "heavy 102", "heavy 103", "heavy 10")
                .containsSubsequence(heavy(1, 20));
        assertFirstView();
    }

    private void submitInSession(int session, List<String> operations) {
        List<Bytes> payloads = operations.stream().map(Bytes::utf8).toList();
        Signed<Request> request = world.request(new Request(0, CoreHarness.EPOCH + session, 1, 1, -1, payloads));
        for (int replica : world.all()) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), replica, request));
        }
    }

    @Test
    void laggingNewPrimaryStartsNoPauseForAnEarlierView() {
        CoreHarness.Node next = world.node(1);
        write(1);
        world.link = letter -> {
            next.heavySteps = next.executed.contains("heavy 1") ? 2_000_000 : 400_000_000;
            return letter.to() != 1 || next.report().view() > 0 || CoreHarness.carries(letter, ViewChange.class);
        };
        burst(1, 4, world.all());
        world.deliver();
        world.crash(0);
        for (int tick = 0; tick < 1_000 && !next.executed.contains("heavy 1"); tick++) {
            world.tick(1);
        }
        world.wallMillis += 3_000;
        world.tick(30);
        assertThat(next.executed).endsWith("heavy 4");
        assertThat(next.report().view()).isEqualTo(1);
    }

    @Test
    void requestsInFlightDoNotOvertakeDeferredOperations() {
        for (int first = 1; first < 18; first += 3) {
            burst(first, 3, 0);
        }
        world.deliver();
        assertThat(world.nodes).allSatisfy(node -> assertThat(node.executed).isEqualTo(heavy(1, 18)));
    }

    @Test
    void restartedReplicaDefersTheSameRequests() {
        IntStream.rangeClosed(1, 3).forEach(this::write);
        // The first request is cut at a checkpoint, and the second one follows it.
        burst(1, 2, 0);
        burst(3, 1, 0);
        world.deliver();
        world.crash(3);
        world.restart(3);
        world.tick(100);
        assertThat(world.node(3).executed).endsWith("heavy 1", "heavy 2", "heavy 3");
    }

    @Test
    void writesPassALongBurstWithoutAViewChange() {
        write(1);
        burst(1, 30, world.all());
        burst(31, 30, world.all());
        for (int number = 2; number < 60; number++) {
            int before = world.node(0).executed.size();
            write(number);
            assertThat(world.node(0).executed).endsWith("put").hasSizeLessThanOrEqualTo(before + 2);
            world.tick(3);
        }
        world.tick(100);
        assertThat(world.node(1).executed).containsSubsequence(heavy(1, 60));
        assertFirstView();
    }

    @Test
    void backupsThatMeasureHalfTheWorkExcuseALongPause() {
        world.nodes.forEach(node -> node.heavySteps = node.id == 0 ? 400_000_000 : 200_000_000);
        write(1);
        burst(1, 2, world.all());
        world.deliver();
        world.wallMillis += 3_000;
        write(2);
        world.tick(250);
        write(3);
        assertThat(world.node(0).executed).containsExactly("put", "heavy 1", "put", "put");
        world.tick(100);
        assertThat(world.node(0).executed).endsWith("heavy 2");
        assertFirstView();
    }

    @Test
    void primaryThatWithholdsADeferredRequestIsReplaced() {
        world.node(0).heavySteps = Long.MAX_VALUE / 4;
        write(1);
        burst(1, 3, world.all());
        world.deliver();
        world.wallMillis += 60_000;
        for (int number = 2; number < 30; number++) {
            world.tick(10);
            write(number);
        }
        assertThat(world.node(1).executed).containsSubsequence(heavy(1, 3));
    }

    @Test
    void primaryThatDelaysEachTurnIsReplaced() {
        // Each pause takes about 300 ms, which is below the request timeout.
        world.nodes.forEach(node -> node.heavySteps = node.id == 0 ? 47_000_000 : 2_000_000);
        write(1);
        world.tick(30);
        burst(1, 60, world.all());
        world.deliver();
        for (int turn = 0; turn < 20; turn++) {
            // Only the primary's clock shows a long turn.
            world.step(0, new Input.Tick(world.wallMillis + 1_000));
            world.tick(29);
        }
        assertThat(world.node(1).report().view()).isEqualTo(1);
    }

    /** The primary's pause starts only when its own execution ends. */
    @Test
    void pauseOfASlowerPrimaryIsExcusedAfterItsExecution() {
        world.nodes.forEach(node -> node.heavySteps = 400_000_000);
        write(1);
        burst(1, 2, world.all());
        world.deliver();
        world.nodes.forEach(node -> world.step(node.id, new Input.LongExecution(2, 5_000)));
        world.node(0).up = false;
        world.tick(world.ticks(9_900));
        world.node(0).up = true;
        world.tick(world.ticks(5_000));
        assertThat(world.node(1).executed).endsWith("heavy 2");
        assertFirstView();
    }

    @Test
    void seriesOfLongExecutionsDoesNotStopTheRequestTimer() {
        world.node(0).up = false;
        write(1);
        for (int batch = 0; batch < 2 * world.ticks(world.parameters.requestTimeoutMillis()); batch++) {
            IntStream.of(1, 2, 3).forEach(id -> world.step(id, new Input.LongExecution(0, 100)));
            world.tick(2);
        }
        assertThat(world.node(1).executed).containsExactly("put");
    }

    @Test
    void graceEndsAPipelineAfterTheLongBatch() {
        write(1);
        world.nodes.forEach(node -> world.step(node.id, new Input.LongExecution(1, 3_600_000)));
        int last = 1 + world.parameters.pipelineDepth();
        IntStream.rangeClosed(2, last).forEach(this::write);
        world.crash(0);
        write(last + 1);
        world.tick(300);
        assertThat(world.node(1).executed).hasSize(last + 1);
    }

    @Test
    void oldTimestampIsAcceptedOnlyDuringTheGrace() {
        write(1);
        world.step(1, new Input.LongExecution(1, 100));
        world.tick(30);
        world.step(2, new Input.LongExecution(1, 100));
        ProposedBatch old = world.proposedBatch(0, 2, world.batch("late"));
        for (int backup : new int[] {1, 2}) {
            world.step(backup, new Input.WallTime(old.batch().timeMillis() + world.parameters.clockSkewMillis() + 250));
            world.receive(backup, 0, old);
        }
        assertThat(world.inFlight.stream()
                        .filter(letter -> CoreHarness.carries(letter, Prepare.class))
                        .map(CoreHarness.Envelope::from))
                .containsOnly(NodeId.replica(2));
    }

    @Test
    void startOfAJarAddsToTheGraceOfItsActivation() {
        write(1);
        for (int millis : new int[] {1_000, 900}) {
            world.nodes.forEach(node -> world.step(node.id, new Input.LongExecution(1, millis)));
        }
        world.node(0).up = false;
        write(2);
        world.tick(world.ticks(3_700));
        assertFirstView();
    }

    @ParameterizedTest
    @CsvSource({"100, 1", "4000, 0"})
    void closedConnectionIsExcusedOnlyIfTheBatchesCanHaveClosedIt(int millis, int view) {
        for (int seq = 1; seq <= 3; seq++) {
            write(seq);
            Input timed = new Input.LongExecution(seq, millis);
            world.nodes.forEach(node -> world.step(node.id, timed));
        }
        world.crash(0);
        IntStream.of(1, 2, 3).forEach(id -> world.step(id, new Input.ConnectionChanged(0, false)));
        write(4);
        world.tick(world.ticks(2 * world.parameters.disconnectedTimeoutMillis()));
        assertThat(world.node(1).report().view()).isEqualTo(view);
    }

    @Test
    void graceExpiresDuringAViewChange() {
        world.link = letter -> !CoreHarness.carries(letter, ViewChange.class);
        world.crash(0);
        write(1);
        world.tick(world.ticks(1_000));
        IntStream.of(1, 2, 3).forEach(id -> world.step(id, new Input.LongExecution(0, 5_000)));
        world.tick(world.ticks(10_000));
        long view = world.node(2).report().view();
        world.link = letter -> !CoreHarness.carries(letter, Prepare.class);
        world.tick(world.ticks(9_000));
        assertThat(world.node(2).report().view()).isGreaterThan(view);
    }
}

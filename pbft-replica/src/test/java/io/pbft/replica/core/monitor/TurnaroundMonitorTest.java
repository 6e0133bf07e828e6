package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import java.util.List;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a primary is replaced only if it takes much longer to propose than agreement takes (rule: turnaround). */
class TurnaroundMonitorTest {
    /** The fairness timeout, in ticks. */
    private static final int PERIOD = 200;

    private CoreHarness world = new CoreHarness(4);
    private int number;

    private void delayProposals(int ticks, IntPredicate from, IntPredicate to) {
        world.delay = letter ->
                letter.message() instanceof Proposal && from.test(letter.from().index()) && to.test(letter.to())
                        ? ticks
                        : 0;
    }

    /** Delays the messages from the lower replicas to replica {@code first} and above. */
    private void moveAway(int first) {
        world.delay =
                letter -> letter.from().isReplica() && letter.from().index() < first && letter.to() >= first ? 10 : 0;
    }

    private void send(Request request, int... replicas) {
        Signed<Request> signed = world.request(request);
        for (int replica : replicas) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(request.client()), replica, signed));
        }
        world.deliver();
    }

    private void submit() {
        number++;
        world.submit(number % 4, 1 + number / 4, "op" + number, world.all());
        world.deliver();
    }

    /** Sends a request to all replicas every {@code pause} ticks. */
    private void ask(int ticks, int pause) {
        for (int passed = 0; passed < ticks; passed += pause) {
            submit();
            world.tick(pause);
        }
    }

    private List<Long> views() {
        return world.nodes.stream().map(node -> node.report().view()).toList();
    }

    private static Status complaint(long view) {
        return new Status(view, false, 0, 0, true).asSlowPrimaryReport();
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 10, 22})
    void primaryIsReplacedForDelayFarBelowTimeout(int ticks) {
        delayProposals(ticks, primary -> primary == 0, backup -> true);
        ask(PERIOD, 25);
        assertThat(views()).containsOnly(0L);

        ask(PERIOD / 2, 25);
        assertThat(views()).containsOnly(1L);
        assertThat(world.nodes)
                .filteredOn(node -> node.report().concerns().contains(new Concern(Concern.Kind.SLOW, 0, 0)))
                .hasSizeGreaterThan(1);

        ask(5 * PERIOD, 25);
        assertThat(views()).containsOnly(1L);
    }

    @Test
    void delayOfTwoTicksIsTolerated() {
        delayProposals(2, primary -> true, backup -> true);
        ask(3 * PERIOD, 25);
        assertThat(views()).containsOnly(0L);
    }

    @Test
    void slowNetworkIsNotBlamedOnPrimary() {
        world.delay = letter -> letter.from().isReplica() ? 8 : 0;
        ask(3 * PERIOD, 30);
        assertThat(views()).containsOnly(0L);
    }

    @ParameterizedTest
    @CsvSource({"4, 1", "6, 2", "7, 2"})
    void tooFewComplainingBackupsStayInTheirView(int replicas, int far) {
        world = new CoreHarness(replicas);
        moveAway(replicas - far);
        ask(3 * PERIOD, 25);
        assertThat(views()).containsOnly(0L);
    }

    @ParameterizedTest
    @CsvSource({"4, 2", "6, 3", "7, 3"})
    void complaintsInEveryQuorumReplacePrimary(int replicas, int far) {
        world = new CoreHarness(replicas);
        delayProposals(10, primary -> primary == 0, backup -> backup >= replicas - far);
        ask(3 * PERIOD, 25);
        assertThat(views()).containsOnly(1L);
    }

    @Test
    void oneStallIsOneSampleRegardlessOfQueuedRequests() {
        delayProposals(20, primary -> true, backup -> true);
        for (int i = 0; i < 20; i++) {
            submit();
        }
        world.delay = letter -> 0;
        world.tick(3 * PERIOD);
        assertThat(views()).containsOnly(0L);
    }

    @Test
    void primaryThatSendsManyBytesCountsAsBusy() {
        world = new CoreHarness(4, CoreHarness.withResultBytesMax(64 << 20));
        delayProposals(5, primary -> true, backup -> true);
        Bytes large = Bytes.utf8("x".repeat(200_000));
        for (long first = 1; first < 70; first += 2) {
            send(new Request(0, CoreHarness.EPOCH, first, first, -1, List.of(large, large)), world.all());
            world.tick(8);
        }
        assertThat(world.node(1).executed).hasSize(70);
        assertThat(views()).containsOnly(0L);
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
        submit();
        world.tick(3);
        ask(3 * PERIOD, 15);
        assertThat(views()).containsOnly(0L);
    }

    @Test
    void backupWithoutOwnComplaintStaysInView() {
        for (int i = 0; i < 30; i++) {
            world.receive(1, 2, complaint(0));
            world.receive(1, 3, complaint(0));
            ask(20, 20);
        }
        assertThat(views()).containsOnly(0L);
    }

    @Test
    void complaintAppliesOnlyToItsViewAndExpires() {
        world.receive(3, 2, complaint(0));
        moveAway(3);
        ask(2 * PERIOD, 25);
        world.receive(3, 2, complaint(4));
        world.receive(3, 0, complaint(0));
        world.tick(1);
        assertThat(views()).containsOnly(0L);

        world.receive(3, 2, complaint(0));
        world.tick(1);
        assertThat(world.node(3).report().view()).isEqualTo(1);
    }

    @Test
    void replicaThatLeftViewCountsEvenIfItsComplaintsWereLost() {
        world.link = letter ->
                !(letter.message() instanceof Status status && status.isSlowPrimaryReport() && letter.to() != 3);
        delayProposals(10, primary -> primary == 0, backup -> true);
        ask(3 * PERIOD / 2, 25);
        assertThat(views()).containsOnly(1L);
    }

    @Test
    void viewChangesAreLimitedIfAllPrimariesAreSlow() {
        int remembered = Complaints.SLOW_VIEW_RETENTION_TIMEOUTS
                * CoreHarness.PARAMETERS.viewChangeTimeoutMaxMillis()
                / CoreHarness.PARAMETERS.tickMillis();
        delayProposals(10, primary -> true, backup -> true);
        ask(remembered, 40);
        long view = views().get(0);
        assertThat(view).isBetween(1L, 2L);
        assertThat(views()).containsOnly(view);

        ask(5 * PERIOD, 40);
        assertThat(views()).allMatch(later -> later > view);
    }

    @Test
    void requestSettledByItsClientIsNotBlamedOnPrimary() {
        Bytes op = Bytes.utf8("op");
        delayProposals(1, primary -> true, backup -> true);
        world.link = letter -> letter.from().isClient() || letter.message().type() != MessageType.REQUEST;
        for (long first = 1; first < 30; first += 2) {
            send(new Request(0, CoreHarness.EPOCH, first, first, -1, List.of(op, op)), 0);
            send(new Request(0, CoreHarness.EPOCH, first, first + 1, -1, List.of(op)), 1, 2, 3);
            world.tick(60);
        }
        assertThat(world.node(1).executed).hasSize(30);
        assertThat(views()).containsOnly(0L);
    }

    @Test
    void slowPrimaryIsReplacedAgainOnItsNextTurn() {
        delayProposals(10, primary -> primary == 0, backup -> backup > 1);
        ask(2 * PERIOD, 25);
        for (int primary = 1; primary < 4; primary++) {
            world.step(primary, new Input.ShutdownRequested());
            ask(25, 25);
        }
        assertThat(views()).containsOnly(4L);

        ask(2 * PERIOD, 25);
        assertThat(views()).containsOnly(5L);
    }

    @Test
    void slowPrimaryFindingExpiresWithoutNewSamples() {
        moveAway(3);
        ask(PERIOD, 25);
        world.tick(3 * PERIOD);
        world.receive(3, 2, complaint(0));
        world.tick(1);
        assertThat(views()).containsOnly(0L);
    }
}

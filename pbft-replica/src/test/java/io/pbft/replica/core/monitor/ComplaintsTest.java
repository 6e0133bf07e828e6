package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import java.util.List;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a slow primary is replaced only if enough backups complain (rule: complaints). */
class ComplaintsTest {
    /** The fairness timeout, in ticks. */
    private static final int PERIOD = 200;

    private CoreHarness world = new CoreHarness(4);
    private int number;

    private void delayPrePrepares(int ticks, IntPredicate from, IntPredicate to) {
        world.delay = letter -> letter.message() instanceof ProposedBatch
                        && from.test(letter.from().index())
                        && to.test(letter.to())
                ? ticks
                : 0;
    }

    /** Delays the messages from the lower replicas to replica {@code first} and above. */
    private void moveAway(int first) {
        world.delay =
                letter -> letter.from().isReplica() && letter.from().index() < first && letter.to() >= first ? 20 : 0;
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
        delayPrePrepares(20, primary -> primary == 0, backup -> backup >= replicas - far);
        ask(3 * PERIOD, 25);
        assertThat(views()).containsOnly(1L);
        assertThat(world.node(replicas - 1).report().concerns()).contains(new Concern(Concern.Kind.SLOW, 0, 0));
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
        delayPrePrepares(20, primary -> primary == 0, backup -> true);
        ask(3 * PERIOD / 2, 25);
        assertThat(views()).containsOnly(1L);
    }

    @Test
    void viewChangesBecomeRarerIfAllPrimariesAreSlow() {
        delayPrePrepares(20, primary -> true, backup -> true);
        // Each request is charged 20 ticks, and the budget is 100 ticks. A replica does not count its own view, so the
        // views
        // last for one, four, four and sixteen budgets.
        ask(100 * 40, 40);
        assertThat(views()).containsOnly(3L);
    }

    @Test
    void slowPrimaryIsReplacedAgainOnItsNextTurn() {
        delayPrePrepares(20, primary -> primary == 0, backup -> backup > 1);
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
    void findingExpiresWithoutFurtherLateRequests() {
        moveAway(3);
        ask(PERIOD, 25);
        world.tick(3 * PERIOD);
        world.receive(3, 2, complaint(0));
        world.tick(1);
        assertThat(views()).containsOnly(0L);
    }
}

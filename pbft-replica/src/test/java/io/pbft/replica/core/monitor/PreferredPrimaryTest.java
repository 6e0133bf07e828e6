package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests a cluster that prefers replica 3 as its primary. */
class PreferredPrimaryTest {
    private final CoreHarness world = new CoreHarness(
            4, CoreHarness.PARAMETERS.toBuilder().preferredPrimary(3).build());
    private final int handoverTicks =
            world.ticks(world.parameters.fairnessTimeoutMillis() + 3 * world.parameters.statusIntervalMillis());

    private int requests;

    private long view() {
        assertThat(world.node(0).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        return world.node(0).report().view();
    }

    @Test
    void roleMovesToThePreferredReplicaAndStays() {
        world.tick(3 * handoverTicks);
        assertThat(view()).isEqualTo(3);
        world.tick(2 * handoverTicks);
        assertThat(view()).isEqualTo(3);
    }

    @Test
    void primaryStaysWhileAReplicaOnTheWayIsDown() {
        world.crash(2);
        world.tick(2 * handoverTicks);
        assertThat(view()).isZero();
        world.restart(2);
        world.tick(3 * handoverTicks);
        assertThat(view()).isEqualTo(3);
    }

    @Test
    void primaryStaysWhileThePreferredReplicaCannotVote() {
        world.crash(3);
        for (int tick = 0; tick < 2 * handoverTicks; tick++) {
            world.step(0, new Input.ConnectionChanged(3, true));
            world.receive(0, 3, new Status(0, false, 0, 0, true, 1L << 30));
            world.tick(1);
        }
        assertThat(view()).isZero();
    }

    @Test
    void flappingPreferredReplicaReturnsAtDoublingIntervals() {
        int holdDownTicks = world.ticks(world.parameters.viewChangeTimeoutMaxMillis());
        List<Integer> returns = new ArrayList<>();
        for (int tick = 0; tick < 9 * holdDownTicks; tick++) {
            world.tick(1);
            if (world.node(3).report().view() % 4 == 3) {
                returns.add(tick);
                world.step(3, new Input.ShutdownRequested());
                world.deliver();
            }
        }
        assertThat(returns).hasSize(4);
        for (int i = 0; i < 3; i++) {
            assertThat(returns.get(i + 1) - returns.get(i)).isGreaterThanOrEqualTo(holdDownTicks << i);
        }
    }

    @Test
    void slowPrimaryIsReplacedAfterIdleHandovers() {
        world.tick(2 * handoverTicks);
        assertThat(view()).isEqualTo(2);
        // Replica 2 keeps the role, because it receives no STATUS.
        world.link = letter -> letter.to() != 2 || !(letter.message() instanceof Status);
        delayPrePreparesOf(2);
        assertThat(view()).isEqualTo(3);
        assertThat(world.node(0).notes(CoreEvent.REQUEST_TIMED_OUT))
                .extracting(Effect.ReportEvent::detail)
                .containsExactly(Complaints.VIEW_CHANGE_REASON);
    }

    @Test
    void slowPreferredPrimaryIsReplacedAgainAfterItReturns() {
        world.tick(3 * handoverTicks);
        delayPrePreparesOf(3);
        assertThat(view()).isEqualTo(4);
        // The primary exceeded its budget by at least 10 ticks and at most 100.
        world.tick(10 * SlowPrimaryDetector.REFILL_DIVISOR);
        assertThat(view()).isEqualTo(4);
        for (int i = 0; i < 90 && view() < 7; i++) {
            world.tick(SlowPrimaryDetector.REFILL_DIVISOR);
        }
        assertThat(view()).isEqualTo(7);
        delayPrePreparesOf(3);
        assertThat(view()).isEqualTo(8);
    }

    @Test
    void preferredReplicaThatUsedUpItsBudgetDoesNotReturn() {
        world.tick(3 * handoverTicks);
        // The primary serves only client 1, until the fairness timeout ends its view without a complaint.
        world.link = letter -> letter.to() != 3
                || !(letter.message() instanceof Signed<?> signed
                        && signed.statement() instanceof Request request
                        && request.client() == 0);
        world.submit(0, 1, "censored", world.all());
        for (int number = 1; world.node(0).report().view() == 3; number++) {
            world.submit(1, number, "served", 3);
            world.tick(20);
        }
        world.tick(5 * world.ticks(world.parameters.viewChangeTimeoutMaxMillis()));
        assertThat(world.node(0).report().concerns()).isEmpty();
        assertThat(view()).isEqualTo(4);
    }

    /** Sends requests that the primary proposes just within the timeout. */
    private void delayPrePreparesOf(int primary) {
        world.delay = letter ->
                letter.message() instanceof ProposedBatch && letter.from().index() == primary ? 45 : 0;
        for (int i = 0; i < 10 && view() % 4 == primary; i++) {
            requests++;
            world.submit(0, requests, "op" + requests, world.all());
            world.deliver();
            world.tick(46);
        }
    }

    @Test
    void silentPreferredPrimaryIsReplacedAfterTheUsualTimeout() {
        world.tick(3 * handoverTicks);
        assertThat(view()).isEqualTo(3);
        world.link = letter -> letter.to() != 3;
        world.submit(0, 1, "a", world.all());
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
        assertThat(world.node(0).executed).containsExactly("a");
    }
}

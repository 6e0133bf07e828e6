package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.AwaitedField;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Tests that incorrect clocks and clock corrections do not stop the service (rule: agreed time). */
class ClockEstimatorTest {
    private static final long HOUR = 3_600_000;

    /** Ticks each replica with its own clock offset from {@code ahead}. */
    private static void tick(CoreHarness world, int times, long... ahead) {
        for (int i = 0; i < times; i++) {
            world.wallMillis += world.parameters.tickMillis();
            for (CoreHarness.Node node : world.nodes) {
                if (node.up) {
                    world.step(node.id, new Input.Tick(world.wallMillis + ahead[node.id]));
                }
            }
            world.deliver();
        }
    }

    /** Returns the ticks needed for enough readings of every clock. */
    private static int rounds(CoreHarness world) {
        return 6 * world.ticks(world.parameters.statusIntervalMillis());
    }

    private static long lastTimeMillis(CoreHarness world, int replica) {
        var executed = world.node(replica).effects(Effect.Execute.class);
        return executed.get(executed.size() - 1).timeMillis();
    }

    private static void assertServed(CoreHarness world, String operation) {
        for (CoreHarness.Node node : world.nodes) {
            if (node.up) {
                assertThat(node.executed).as("replica %d", node.id).endsWith(operation);
                assertThat(node.report().view()).as("replica %d", node.id).isZero();
            }
        }
    }

    @Test
    void agreedTimeAdvancesBetweenTicks() {
        CoreHarness world = new CoreHarness(4);
        for (int millis = 1; millis <= 3; millis++) {
            world.step(0, new Input.WallTime(world.wallMillis + millis));
            world.submit(0, millis, "op" + millis, world.all());
            world.deliver();
            assertServed(world, "op" + millis);
            assertThat(lastTimeMillis(world, 3)).isEqualTo(world.wallMillis + millis);
        }
    }

    @Test
    void agreedTimePausesAndServiceContinuesAfterClocksAreSetBack() {
        CoreHarness world = new CoreHarness(4);
        world.submit(0, 1, "before", world.all());
        world.tick(2);
        long agreed = lastTimeMillis(world, 0);
        world.wallMillis -= HOUR;
        world.submit(0, 2, "after", world.all());
        world.tick(2);
        assertServed(world, "after");
        assertThat(lastTimeMillis(world, 0)).isEqualTo(agreed);
    }

    @Test
    void primaryWithIncorrectClockIsReportedAndProposesCorrectTime() {
        for (long off : new long[] {HOUR, -HOUR}) {
            CoreHarness world = new CoreHarness(4);
            tick(world, rounds(world), off, 0, 0, 0);
            world.submit(0, 1, "op", world.all());
            tick(world, 2, off, 0, 0, 0);
            assertServed(world, "op");
            assertThat(lastTimeMillis(world, 1)).isBetween(world.wallMillis - 100, world.wallMillis);
            for (CoreHarness.Node node : world.nodes) {
                assertThat(node.report().concerns()).containsExactly(new Concern(Concern.Kind.CLOCK, 0, off));
                assertThat(node.notes(CoreEvent.CLOCK_WRONG)).hasSize(1);
            }
            assertThat(new Concern(Concern.Kind.CLOCK, 0, off).text())
                    .isEqualTo(
                            "the clock of replica 0 is 3600.0 s " + (off > 0 ? "ahead of" : "behind") + " the others'");

            tick(world, rounds(world), 0, 0, 0, 0);
            assertThat(world.node(1).report().concerns())
                    .as("after the correction")
                    .isEmpty();
        }
    }

    @Test
    void backupWithIncorrectClockStillVotes() {
        CoreHarness world = new CoreHarness(4);
        tick(world, rounds(world), 0, 0, HOUR, 0);
        world.crash(3);
        world.submit(0, 1, "op", world.all());
        tick(world, 2, 0, 0, HOUR, 0);
        assertServed(world, "op");
    }

    @Test
    void serviceContinuesIfHalfOfTheClocksAreIncorrect() {
        CoreHarness world = new CoreHarness(4);
        tick(world, rounds(world), HOUR, HOUR, 0, 0);
        world.submit(0, 1, "op", world.all());
        tick(world, 2, HOUR, HOUR, 0, 0);
        assertServed(world, "op");
    }

    @Test
    void singleFalseClockReportDoesNotAffectTime() {
        CoreHarness world = new CoreHarness(4);
        ClockEstimator clocks = clocks(world, 0, 0, HOUR);
        long skew = world.parameters.clockSkewMillis();
        assertThat(clocks.batchTimeMillis()).isEqualTo(CoreHarness.START_MILLIS);
        assertThat(clocks.isAcceptableTime(CoreHarness.START_MILLIS + skew)).isTrue();
        assertThat(clocks.isAcceptableTime(CoreHarness.START_MILLIS + skew + 1)).isFalse();
        assertThat(clocks.isAcceptableTime(CoreHarness.START_MILLIS - skew)).isTrue();
        assertThat(clocks.isAcceptableTime(CoreHarness.START_MILLIS - skew - 1)).isFalse();
    }

    private static void advance(ReplicaState state, int ticks) {
        for (int i = 0; i < ticks; i++) {
            state.advanceTick();
        }
    }

    /** Returns the clocks of replica 0 after it has received one reading from each peer. */
    private static ClockEstimator clocks(CoreHarness world, long... ahead) {
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        state.setWallClock(CoreHarness.START_MILLIS);
        ClockEstimator clocks = new ClockEstimator(state);
        for (int replica = 1; replica <= ahead.length; replica++) {
            clocks.onClockReading(replica, CoreHarness.START_MILLIS + ahead[replica - 1], new Effects());
            assertThat(clocks.awaitedSeq(replica)).isZero();
        }
        return clocks;
    }

    @Test
    void unchangedAgreedTimeIsAcceptedUnlessTooFarBehind() {
        CoreHarness world = new CoreHarness(4);
        long skew = world.parameters.clockSkewMillis();
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        state.setWallClock(CoreHarness.START_MILLIS);
        ClockEstimator clocks = new ClockEstimator(state);
        state.resumeFromCheckpoint(0, CoreHarness.START_MILLIS + HOUR);
        assertThat(clocks.isAcceptableTime(state.agreedTimeMillis())).isTrue();
        assertThat(clocks.isAcceptableTime(state.agreedTimeMillis() + 1)).isFalse();
        state.resumeFromCheckpoint(0, CoreHarness.START_MILLIS - skew);
        assertThat(clocks.isAcceptableTime(1)).isTrue();
        state.resumeFromCheckpoint(0, state.agreedTimeMillis() - 1);
        assertThat(clocks.isAcceptableTime(1)).isFalse();
    }

    @Test
    void longBatchesExcuseALagOfAtMostFourTimesTheSkew() {
        ReplicaState state = CoreHarness.newState(new CoreHarness(4).config(1), Recovered.nothing());
        state.setWallClock(CoreHarness.START_MILLIS);
        ClockEstimator clocks = new ClockEstimator(state);
        clocks.setExcusedLagMillis(HOUR);

        long oldest = state.wallMillis() - 4L * state.parameters.clockSkewMillis();
        assertThat(clocks.isAcceptableTime(oldest)).isTrue();
        assertThat(clocks.isAcceptableTime(oldest - 1)).isFalse();
    }

    @Test
    void statusAlternatesBetweenClockAndAwaitedCheckpoint() {
        CoreHarness world = new CoreHarness(4);
        int interval = world.parameters.statusIntervalMillis() / world.parameters.tickMillis();
        ReplicaState waiting = CoreHarness.newState(world.config(0), Recovered.nothing());
        ReplicaState state = CoreHarness.newState(world.config(1), Recovered.nothing());
        ClockEstimator said = new ClockEstimator(waiting);
        ClockEstimator heard = new ClockEstimator(state);
        state.setWallClock(CoreHarness.START_MILLIS);
        for (int replica = 2; replica < 4; replica++) {
            heard.onClockReading(replica, state.wallMillis(), new Effects());
        }
        List<Long> awaited = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            advance(waiting, interval);
            advance(state, interval);
            waiting.setWallClock(CoreHarness.START_MILLIS + HOUR);
            state.setWallClock(CoreHarness.START_MILLIS);
            switch (said.nextAwaitedField(i < 6 ? 8 : 0)) {
                case AwaitedField.ClockReading(long millis) -> heard.onClockReading(0, millis, new Effects());
                case AwaitedField.Checkpoint(long seq) -> heard.onAwaitedCheckpoint(0, seq);
                case AwaitedField.SlowPrimaryReport report -> throw new AssertionError(report);
            }
            awaited.add(heard.awaitedSeq(0));
            if (i == 5) {
                assertThat(heard.clockSkewConcerns())
                        .as("its clock is known")
                        .extracting(Concern::replica)
                        .containsExactly(0);
            }
        }
        assertThat(awaited.subList(0, 6)).containsOnly(8L);
        assertThat(awaited.subList(8, 12)).as("once it reports only its clock").containsOnly(0L);
    }

    @Test
    @DisplayName("Version 1 reads a clock as an unreachable checkpoint and orders no null requests for it")
    void clockReadAsCheckpointTriggersNoNullRequests() {
        CoreHarness world = new CoreHarness(4);
        ReplicaState state = CoreHarness.newState(world.config(0), Recovered.nothing());
        state.setWallClock(CoreHarness.START_MILLIS);
        ClockEstimator clocks = new ClockEstimator(state);
        IdleCheckpointTrigger padding = new IdleCheckpointTrigger(state);
        advance(state, 1_000_000);
        padding.setAwaitedSeq(1, 8);
        assertThat(padding.tryGrantNullRequest(1)).isTrue();
        long reading = clocks.nextAwaitedField(0).encode();
        padding.setAwaitedSeq(1, reading);
        assertThat(padding.tryGrantNullRequest(1)).isFalse();
        // The STATUS is also a valid message.
        world.verified(io.pbft.protocol.NodeId.replica(1), new Status(0, false, 0, 0, true, reading));
    }
}

package io.pbft.replica.core.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests a catch-up in which Byzantine replica 1 supplies lagging replica 3 just fast enough that execution never stalls
 * for a status interval (rule: slow progress). Each test compares the ticks with those of a catch-up in
 * which replica 1 is silent.
 */
class DrippingPeerTest {
    private static final int FAULTY = 1;
    private static final int LAGGING = 3;
    private static final int DRIP_TICKS = 15;

    enum Drip {
        NOTHING,
        DECISION,
        /** Enough copies of one decision to resemble a full response. */
        REPEATED_DECISION,
        /** A full response, which earns the next request. */
        FULL_RESPONSE,
        /** The lagging replica already has the commit certificates. */
        BATCH
    }

    private static final class Scenario {
        final CoreHarness world;
        final TreeMap<Long, Batch> batches = new TreeMap<>();

        /** The messages that the correct peers can deliver to the lagging replica. */
        CoreHarness.DeliveryFilter available = letter -> true;

        /** Orders {@code count} batches, of which the lagging replica receives only the {@code received} messages. */
        Scenario(int count, int checkpointInterval, CoreHarness.DeliveryFilter received) {
            world = new CoreHarness(
                    4,
                    ProtocolParameters.DEFAULT.toBuilder()
                            .checkpointInterval(checkpointInterval)
                            .window(4 * checkpointInterval)
                            .build());
            world.link = letter -> letter.to() != LAGGING || received.delivers(letter);
            for (int number = 1; number <= count; number++) {
                world.submit(0, number, "op", 0);
                world.deliver();
            }
            for (CoreHarness.Envelope letter : world.sent) {
                if (letter.message() instanceof ProposedBatch proposed) {
                    batches.put(proposed.prePrepare().statement().seq(), proposed.batch());
                }
            }
            assertThat(batches).hasSize(count);
        }

        long executed() {
            return world.node(LAGGING).report().lastExecuted();
        }

        int ticksToReach(long seq, Drip drip, int oneWayTicks) {
            world.link = letter -> letter.to() != LAGGING
                    || (letter.from().index() == FAULTY
                            ? drip != Drip.NOTHING && letter.message() instanceof Status
                            : available.delivers(letter));
            world.delay = letter -> oneWayTicks;
            for (int peer = 0; peer < LAGGING; peer++) {
                world.step(LAGGING, new Input.PeerHeard(peer, oneWayTicks == 1 ? 1 : 20 * oneWayTicks));
            }
            int ticks = 0;
            for (; executed() < seq && ticks < 10_000; ticks++) {
                if (ticks % DRIP_TICKS == 0) {
                    send(drip);
                }
                world.tick(1);
            }
            assertThat(executed()).isGreaterThanOrEqualTo(seq);
            return ticks;
        }

        private void send(Drip drip) {
            long next = executed() + 1;
            int count =
                    drip == Drip.REPEATED_DECISION || drip == Drip.FULL_RESPONSE ? CatchUp.DECISIONS_PER_RESPONSE : 1;
            for (int i = 0; i < count && drip != Drip.NOTHING; i++) {
                long seq = drip == Drip.FULL_RESPONSE ? Math.min(next + i, batches.lastKey()) : next;
                Batch batch = batches.get(seq);
                world.receive(
                        LAGGING, FAULTY, drip == Drip.BATCH ? new BatchBody(batch) : world.decision(0, seq, batch));
            }
        }

        long requestsForDecisions() {
            return world.sent.stream()
                    .filter(letter -> letter.from().equals(NodeId.replica(LAGGING)))
                    .filter(letter -> letter.message() instanceof Status status && !status.isResponse())
                    .count();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "DECISION, 150, 1",
        "DECISION, 150, 5",
        "DECISION, 30, 1",
        "DECISION, 30, 5",
        "REPEATED_DECISION, 150, 1",
        "REPEATED_DECISION, 150, 5",
        "BATCH, 150, 1",
        "BATCH, 150, 5",
        "FULL_RESPONSE, 750, 1"
    })
    void correctPeersSupplyDecisionsDespiteDrip(Drip drip, int count, int oneWayTicks) {
        int interval = count > 192 ? 256 : 64;
        CoreHarness.DeliveryFilter received = letter -> drip == Drip.BATCH && CoreHarness.carries(letter, Commit.class);
        int alone = new Scenario(count, interval, received).ticksToReach(count, Drip.NOTHING, oneWayTicks);
        Scenario dripped = new Scenario(count, interval, received);
        int ticks = dripped.ticksToReach(count, drip, oneWayTicks);
        assertThat(ticks).isLessThanOrEqualTo(2 * alone);
        assertThat(dripped.world.node(LAGGING).effects(Effect.InstallState.class))
                .isEmpty();
    }

    /** The correct peers have lost their decisions in a restart. Without a certificate, they supply f + 1 votes. */
    @ParameterizedTest
    @CsvSource({"true, 1", "true, 5", "false, 1", "false, 5"})
    void stateIsFetchedIfOnlyTheDrippingPeerHasTheDecisions(boolean certified, int oneWayTicks) {
        int alone = ticksWithoutDecisions(Drip.NOTHING, certified, oneWayTicks);
        assertThat(ticksWithoutDecisions(Drip.DECISION, certified, oneWayTicks)).isLessThanOrEqualTo(4 * alone);
    }

    private static int ticksWithoutDecisions(Drip drip, boolean certified, int oneWayTicks) {
        CoreHarness.DeliveryFilter correctVotes = letter ->
                CoreHarness.carries(letter, Checkpoint.class) && letter.from().index() != FAULTY;
        Scenario scenario = new Scenario(192, 64, correctVotes);
        scenario.available =
                letter -> letter.message() instanceof Status || (certified && letter.message() instanceof StableProof);
        return scenario.ticksToReach(192, drip, oneWayTicks);
    }

    /** The replica trails the latest STATUS of its peers by a few batches, and a Byzantine peer claims to be far ahead. */
    @Test
    void replicaThatKeepsUpRequestsNoDecisionsFromCorrectPeers() {
        Scenario scenario = new Scenario(0, 64, letter -> true);
        CoreHarness world = scenario.world;
        world.delay = letter -> letter.to() == LAGGING && !(letter.message() instanceof Status) ? 25 : 0;
        world.link = letter -> letter.from().index() != FAULTY || !(letter.message() instanceof Status);
        world.receive(LAGGING, FAULTY, new Status(0, false, 1_000_000, 0, true));
        for (int number = 1; number <= 200; number++) {
            world.submit(0, number, "op", 0);
            world.tick(1);
        }
        assertThat(scenario.executed()).isGreaterThan(170);
        assertThat(world.sent)
                .noneMatch(letter -> letter.to() != FAULTY
                        && letter.message() instanceof Status status
                        && !status.isResponse()
                        && status.lastExecuted() > 0);
    }

    /** On a slow link, a second request would queue the same megabytes behind the first response. */
    @Test
    void noFurtherPeerIsAskedWhileTwoAreSendingDecisions() {
        Scenario scenario = new Scenario(50, 64, letter -> false);
        scenario.world.link = letter -> letter.to() != LAGGING || letter.message() instanceof Status;
        for (long seq = 1; seq <= 50; seq++) {
            Decision decision = scenario.world.decision(0, seq, scenario.batches.get(seq));
            scenario.world.receive(LAGGING, 0, decision);
            scenario.world.receive(LAGGING, 2, decision);
            scenario.world.tick(5);
        }
        assertThat(scenario.requestsForDecisions()).isZero();
    }
}

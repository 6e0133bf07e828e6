package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Statement;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Input;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the timers across distant sites (rule: distant sites). The request timeout is 50 ticks of 10 ms. */
class DistantSitesTest {
    private final CoreHarness world = new CoreHarness(4, CoreHarness.withResultBytesMax(64 << 20));
    private int primaryRoundTripMillis;
    private boolean primaryIsHeard = true;

    private void setRoundTrips(int toPrimary, int toBackups) {
        primaryRoundTripMillis = toPrimary;
        for (int id = 1; id < world.n; id++) {
            for (int peer : world.all()) {
                if (peer != id) {
                    world.step(id, new Input.PeerHeard(peer, peer == 0 ? toPrimary : toBackups));
                }
            }
        }
    }

    private void tick() {
        for (int id = 1; id < world.n && primaryIsHeard; id++) {
            world.step(id, new Input.PeerHeard(0, primaryRoundTripMillis));
        }
        world.tick(1);
    }

    private void tick(int times) {
        for (int i = 0; i < times; i++) {
            tick();
        }
    }

    /** Gives replica 1 a request that the primary never proposes, and returns the ticks until it leaves the view. */
    private int ticksUntilViewChange() {
        world.link = letter -> letter.from().isClient();
        world.submit(0, 1, "a", 1);
        world.deliver();
        int ticks = 0;
        while (world.node(1).report().view() == 0 && ticks < 1_000) {
            tick();
            ticks++;
        }
        return ticks;
    }

    @ParameterizedTest
    @CsvSource({"0, 50", "9, 50", "30, 122", "300, 200"})
    void requestTimeoutGrowsWithTheRoundTripUpToALimit(int millis, int ticks) {
        setRoundTrips(millis, millis);
        assertThat(ticksUntilViewChange()).isEqualTo(ticks);
    }

    @Test
    void primaryCannotExtendItsTimeoutByAcknowledgingLate() {
        setRoundTrips(300, 0);
        assertThat(ticksUntilViewChange()).isEqualTo(50);
    }

    @ParameterizedTest
    @CsvSource({"30, 30, 19", "30, 200, 10", "60, 30, 41", "0, 200, 50"})
    void silenceBeforeTheRequestCountsTowardTheTimeout(int millis, int silentTicks, int ticks) {
        setRoundTrips(millis, millis);
        tick();
        primaryIsHeard = false;
        tick(silentTicks);
        assertThat(ticksUntilViewChange()).isEqualTo(ticks);
    }

    @Test
    void backupThatAloneHearsNothingFromThePrimaryStaysInTheView() {
        setRoundTrips(30, 30);
        tick();
        primaryIsHeard = false;
        world.link = letter -> letter.from().isClient() || letter.to() != 1 || letter.message() instanceof Status;
        world.submit(0, 1, "a", 0);
        tick(100);
        world.submit(0, 2, "b", 1);
        tick(100);
        assertThat(world.node(1).report().view()).isZero();
    }

    /** Starts a view change whose NEW-VIEW does not reach replica 3. Replica 0 receives nothing. */
    private void changeViewWithoutReplica3(int millis) {
        setRoundTrips(millis, millis);
        world.link = letter -> letter.to() != 0 && (letter.to() != 3 || !CoreHarness.carries(letter, NewView.class));
        world.submit(0, 1, "a", 1, 2, 3);
        while (world.node(3).report().view() == 0) {
            tick();
        }
    }

    private long countSent(Class<? extends Statement> kind, int to) {
        return world.sent.stream()
                .filter(letter -> letter.to() == to && CoreHarness.carries(letter, kind))
                .count();
    }

    @Test
    void viewChangeMessagesAreResentOnlyAfterTheirTransitTime() {
        changeViewWithoutReplica3(50);
        // Otherwise, replica 2 would find the new primary silent.
        world.step(2, new Input.PeerHeard(1, 50));
        tick(38);
        assertThat(countSent(ViewChange.class, 1)).isEqualTo(2);
        assertThat(countSent(NewView.class, 3)).isEqualTo(1);
        tick(12);
        assertThat(countSent(ViewChange.class, 1)).isGreaterThan(2);
        assertThat(countSent(NewView.class, 3)).isGreaterThan(1);
    }

    @ParameterizedTest
    @CsvSource({"0, 50", "50, 90", "5000, 200"})
    void newViewTimeoutCoversTheTransitUpToALimit(int millis, int ticks) {
        changeViewWithoutReplica3(millis);
        tick(ticks - 1);
        assertThat(world.node(3).report().view()).isEqualTo(1);
        tick();
        assertThat(world.node(3).report().view()).isEqualTo(2);
    }

    /** A round trip of 50 ms allows 19 ticks for a request, and 21 more for the transit of 70,000 bytes ahead of it. */
    @ParameterizedTest
    @CsvSource({"100, 18, 50, 0", "100, 18, 0, 1", "70000, 40, 50, 0", "100, 40, 50, 1", "70000, 70, 50, 1"})
    void deadlineOfARequestGrowsWithTheRoundTripAndTheBytesAhead(int bytes, int delay, int millis, int view) {
        setRoundTrips(millis, millis);
        world.delay = letter -> letter.message() instanceof Outline
                        || (letter.message() instanceof ProposedBatch proposed
                                && proposed.batch()
                                                .requests()
                                                .get(0)
                                                .statement()
                                                .client()
                                        == 0)
                ? delay
                : 0;
        for (int number = 1; number <= 12 && world.node(1).report().view() == 0; number++) {
            world.submit(0, number, "x".repeat(bytes), 0);
            world.submit(1, number, "small", 1, 2, 3);
            world.deliver();
            tick(delay + 12);
        }
        assertThat(world.node(1).report().view()).isEqualTo(view);
    }
}

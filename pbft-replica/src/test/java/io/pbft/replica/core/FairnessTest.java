package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.state.RequestQueue;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that starving a client causes a view change and serving it does not (Aardvark, NSDI'09). */
class FairnessTest {
    private final CoreHarness world = new CoreHarness(4);
    private long seq;

    /** The test plays the primary, replica 0, and the real backups vote. */
    @BeforeEach
    void thePrimaryIsFaulty() {
        world.node(0).up = false;
    }

    /** Proposes and commits a batch as the faulty primary. */
    private void order(Batch batch) {
        seq++;
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, world.proposedBatch(0, seq, batch));
        }
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, world.commit(0, 0, seq, batch));
        }
        world.deliver();
    }

    private Batch of(Signed<Request> request) {
        return world.batch(world.wallMillis(), List.of(request));
    }

    private boolean viewChanged() {
        for (int backup = 1; backup < 4; backup++) {
            if (world.node(backup).report().view() > 0) {
                return true;
            }
        }
        return false;
    }

    private int fairnessTicks() {
        return world.ticks(world.parameters.fairnessTimeoutMillis());
    }

    @Test
    void starvedClientCausesViewChange() {
        world.submit(0, 1, "censored", 1, 2, 3);
        world.deliver();
        int ticks = 0;
        for (int i = 1; !viewChanged() && ticks < 2 * fairnessTicks(); i++) {
            order(of(world.request(1, i, "favoured " + i)));
            world.tick(20);
            ticks += 20;
        }
        assertThat(ticks).isBetween(fairnessTicks() - 20, fairnessTicks() + 40);
        world.tick(20);
        assertThat(world.node(1).executed).contains("censored");
    }

    /** The primary first relays the probe, so that the backups have it queued whenever it is rejected. */
    @Test
    void rejectingALaterRequestDoesNotServeTheClient() {
        Signed<Request> probe = world.probe(0, CoreHarness.EPOCH);
        world.submit(0, 1, "censored", 1, 2, 3);
        world.deliver();
        for (int ticks = 0; !viewChanged() && ticks < 2 * fairnessTicks(); ticks += 20) {
            for (int backup = 1; backup < 4; backup++) {
                world.receive(backup, 0, probe);
            }
            order(of(probe));
            world.tick(20);
        }
        assertThat(viewChanged()).isTrue();
    }

    @Test
    void nullRequestsDoNotCountAsProgress() {
        world.submit(0, 1, "censored", 1, 2, 3);
        world.deliver();
        int ticks = 0;
        while (!viewChanged() && ticks < 2 * fairnessTicks()) {
            order(Batch.NULL);
            world.tick(10);
            ticks += 10;
        }
        assertThat(viewChanged()).isTrue();
        assertThat(ticks).isLessThan(2 * world.ticks(world.parameters.requestTimeoutMillis()));
    }

    @Test
    void replayedRequestsDoNotCountAsProgress() {
        Batch old = world.batch(
                world.wallMillis(),
                List.of(world.request(0, 1, "long executed"), world.request(1, 1, "executed then too")));
        order(old);
        world.submit(0, 2, "censored", 1, 2, 3);
        world.submit(1, 2, "censored too", 1, 2, 3);
        world.deliver();
        int ticks = 0;
        while (!viewChanged() && ticks < 4 * fairnessTicks()) {
            order(old);
            world.tick(10);
            ticks += 10;
        }
        assertThat(viewChanged()).isTrue();
        assertThat(ticks).isLessThan(2 * world.ticks(world.parameters.requestTimeoutMillis()));
        world.tick(20);
        assertThat(world.node(1).executed).contains("censored", "censored too");
    }

    @Test
    void replayedOrRejectedRequestsDoNotHideStarvation() {
        Batch old = of(world.request(0, 1, "long executed"));
        Batch refused = of(world.request(0, 1_000_000, "beyond its window"));
        order(old);
        world.submit(0, 2, "censored", 1, 2, 3);
        world.deliver();
        int ticks = 0;
        for (int i = 1; !viewChanged() && ticks < 2 * fairnessTicks(); i++) {
            order(of(world.request(1, i, "favoured " + i)));
            order(old);
            order(refused);
            world.tick(20);
            ticks += 20;
        }
        assertThat(ticks).isBetween(fairnessTicks() - 20, fairnessTicks() + 40);
        world.tick(20);
        assertThat(world.node(1).executed).contains("censored");
    }

    @Test
    void oldRequestOfServedClientCausesNoViewChange() {
        world.submit(0, 50, "old and waiting", 1, 2, 3);
        world.deliver();
        for (int i = 1; i <= 25; i++) {
            world.submit(0, i, "op" + i, 1, 2, 3);
            world.deliver();
            order(of(world.request(0, i, "op" + i)));
            order(of(world.request(1, i, "other " + i)));
            world.tick(20);
        }
        assertThat(25 * 20).isGreaterThan(fairnessTicks());
        assertThat(viewChanged()).isFalse();
    }

    @Test
    void waitingBehindEarlierRequestsIsNotStarvation() {
        for (int i = 1; i <= 5; i++) {
            world.submit(1, i, "earlier " + i, 1, 2, 3);
        }
        world.deliver();
        world.submit(0, 1, "last", 1, 2, 3);
        world.deliver();
        // Requests are ordered by arrival, but agreement is slow and takes 460 ms for each.
        world.link = letter -> letter.from().isClient() || CoreHarness.carries(letter, Prepare.class);
        for (int i = 1; i <= 5; i++) {
            Batch batch = of(world.request(1, i, "earlier " + i));
            seq++;
            for (int backup = 1; backup < 4; backup++) {
                world.receive(backup, 0, world.proposedBatch(0, seq, batch));
            }
            world.tick(46);
            for (int backup = 1; backup < 4; backup++) {
                for (int voter = 0; voter < 4; voter++) {
                    world.receive(backup, voter, world.commit(voter, 0, seq, batch));
                }
            }
        }
        assertThat(5 * 46).isGreaterThan(fairnessTicks());
        assertThat(viewChanged()).isFalse();
        world.link = letter -> true;
        order(of(world.request(0, 1, "last")));
        // The CHECKPOINTs were lost too, so the write throttle delays the batch by up to a quarter of the timeout.
        world.tick(CoreHarness.PARAMETERS.requestTimeoutMillis() / CoreHarness.PARAMETERS.tickMillis() / 4);
        assertThat(viewChanged()).isFalse();
        assertThat(world.node(1).executed).endsWith("last");
    }

    @Test
    void conflictingRequestsCauseNoViewChange() {
        // The client sends different operations with the same numbers to the backups and to the primary.
        world.submit(0, 1, "to the backups", 1, 2, 3);
        world.inFlight.add(
                new CoreHarness.Envelope(io.pbft.protocol.NodeId.client(0), 1, world.request(0, 2, "two of a kind")));
        world.deliver();
        order(of(world.request(0, 1, "to the primary", "two under one signature")));
        world.tick(3 * world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(viewChanged()).isFalse();
        assertThat(world.node(1).report().queuedRequests()).isZero();
        assertThat(world.node(1).executed).containsExactly("to the primary", "two under one signature");
    }

    @Test
    void requestFarOutsideSessionWindowCausesNoViewChange() {
        Signed<Request> jump = world.submit(0, 1_000_000, "jump", 1, 2, 3);
        world.deliver();
        order(of(jump));
        world.tick(3 * world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(viewChanged()).isFalse();
        assertThat(world.node(1).executed).isEmpty();
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(1);
        assertThat(world.node(1)
                        .effects(Effect.SendReplies.class)
                        .get(0)
                        .replies()
                        .get(0)
                        .outcome())
                .isEqualTo(io.pbft.protocol.Outcome.OUT_OF_WINDOW);
        // The client is not locked out.
        order(of(world.request(0, 1, "next")));
        assertThat(world.node(1).executed).containsExactly("next");
    }

    @Test
    void rejectingQueuedRequestsCountsAsProgress() {
        Signed<Request> waits = world.submit(0, 1_000_000, "jump", 1, 2, 3);
        for (int i = 1; i <= 300; i++) {
            Signed<Request> next = world.submit(0, 1_000_000 + i, "jump", 1, 2, 3);
            world.deliver();
            order(of(waits));
            // A correct primary takes no longer than this to propose the next request.
            world.tick(2);
            waits = next;
        }
        assertThat(300 * 2).isGreaterThan(fairnessTicks());
        assertThat(viewChanged()).isFalse();
        assertThat(world.node(1).report().queuedRequests()).isEqualTo(1);
    }

    @Test
    void clientThatFillsItsQuotaOnPrimaryCausesNoViewChange() {
        world.node(0).up = true;
        world.link = letter -> letter.from().isClient();
        long beyond = 1_000_000;
        for (int i = 0; i < RequestQueue.CLIENT_REQUESTS_MAX; i++) {
            world.submit(0, beyond + i, "refused", 0);
        }
        world.deliver();
        world.submit(0, beyond - 1, "one too many", 0);
        world.deliver();
        assertThat(world.node(0).report().ignoredMessages()).containsEntry("request refused: OVERLOADED", 1L);

        // Only the backups receive the valid request.
        world.link = letter -> true;
        world.submit(0, 1, "waits", 1, 2, 3);
        world.deliver();
        assertThat(world.node(0).report().ignoredMessages()).containsEntry("request refused: OVERLOADED", 1L);
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()));
        assertThat(world.node(0).executed).containsExactly("waits");
        assertThat(viewChanged()).isFalse();
    }
}

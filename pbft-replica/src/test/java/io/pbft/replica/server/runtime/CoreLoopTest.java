package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.driver.DriverFixture;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.CountingFlow;
import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CoreLoopTest {
    private static final int TICK_MILLIS = 10;

    private final AtomicLong nanos = new AtomicLong();
    private final Inbox inbox = new Inbox();
    private final Admission admission = new Admission(ReplicaHeap.LARGEST.framesFromClients());
    private final List<Effect> effects = new ArrayList<>();
    private final DriverFixture bench = new DriverFixture(input -> List.copyOf(effects));
    private final List<NodeId> greedy = new ArrayList<>();
    private final CoreLoop loop = new CoreLoop(
            bench.driver,
            message -> {},
            inbox,
            admission,
            greedy::add,
            TICK_MILLIS,
            nanos::get,
            () -> 7_000 + millis());

    private long millis() {
        return TimeUnit.NANOSECONDS.toMillis(nanos.get());
    }

    private void pass(long advanceMillis) {
        nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(advanceMillis));
        inbox.execute(() -> {}); // so that the pass does not wait
        loop.runPass();
    }

    private void arrive(int messages) {
        for (int i = 0; i < messages; i++) {
            assertThat(admission.admit(NodeId.replica(1), 100, new CountingFlow()))
                    .isTrue();
            inbox.put(new Inbox.VerifiedFrame(
                    DriverFixture.sealer(NodeId.replica(1)).seal(new Commit(0, i + 1, Digest.ZERO, 1)), 100));
        }
    }

    @Test
    void ticksFollowTheConfiguredInterval() {
        pass(TICK_MILLIS - 1);
        assertThat(bench.core.inputs).isEmpty();
        pass(1);
        pass(TICK_MILLIS - 1);
        assertThat(bench.core.inputs).containsExactly(new Input.Tick(7_010));
        pass(1);
        assertThat(bench.core.inputs).containsExactly(new Input.Tick(7_010), new Input.Tick(7_020));
    }

    @Test
    void lateWakeUpsDoNotSlowDownTheTicks() {
        while (millis() < 100 * TICK_MILLIS) {
            pass(4);
        }
        assertThat(bench.core.inputs).hasSize(100);
    }

    @Test
    void longPauseProducesASingleTick() {
        pass(60_000);
        pass(0);
        assertThat(bench.core.inputs).containsExactly(new Input.Tick(67_000));
        pass(TICK_MILLIS);
        assertThat(bench.core.inputs).hasSize(2);
    }

    @Test
    void queuedMessagesPrecedeTheTick() {
        arrive(1);
        pass(TICK_MILLIS);
        assertThat(bench.core.inputs)
                .hasExactlyElementsOfTypes(Input.WallTime.class, Input.Received.class, Input.Tick.class);
    }

    @Test
    void coreLearnsTheCurrentTimeOnceBeforeMessagesBetweenTicks() {
        arrive(2);
        pass(3);
        assertThat(bench.core.inputs)
                .filteredOn(input -> !(input instanceof Input.Burst))
                .hasSize(3)
                .startsWith(new Input.WallTime(7_003));
    }

    @Test
    void burstEndsWithItsPassAlthoughMessagesRemain() {
        arrive(CoreLoop.MESSAGES_PER_PASS_MAX + 5);
        pass(0);
        assertThat(bench.core.inputs).startsWith(new Input.Burst(true)).endsWith(new Input.Burst(false));
    }

    /** The network threads can send a PRE-PREPARE while the core's own thread continues. */
    @Test
    void dedicatedThreadDoesNotDelayPrePrepares() {
        arrive(2);
        loop.waitAndRunPass();
        assertThat(bench.core.learned(Input.Received.class)).hasSize(2);
        assertThat(bench.core.learned(Input.Burst.class)).isEmpty();
    }

    /** Further requests would cost a verification and then wait too. */
    @Test
    void clientWithManyPendingRequestsIsPausedUntilHalfComplete() {
        CountingFlow flow = new CountingFlow();
        bench.core.waiting.put(1, CoreLoop.PENDING_REQUESTS_MAX - 1);
        ask(1, flow);
        ask(2, flow);
        assertThat(flow.paused).isZero();
        bench.core.waiting.put(1, CoreLoop.PENDING_REQUESTS_MAX);
        ask(3, flow);
        ask(4, flow);
        assertThat(flow.paused).isEqualTo(1);
        assertThat(greedy).containsExactly(NodeId.client(1));
        bench.core.waiting.put(1, CoreLoop.PENDING_REQUESTS_MAX / 2);
        pass(0);
        assertThat(flow.resumed).isZero();
        bench.core.waiting.put(1, CoreLoop.PENDING_REQUESTS_MAX / 2 - 1);
        pass(0);
        assertThat(flow.resumed).isEqualTo(1);
        assertThat(bench.core.inputs).hasSize(4);
    }

    @Test
    void clientWithManyDroppedReadsIsPaused() {
        CountingFlow flow = new CountingFlow();
        effects.addAll(Collections.nCopies(20_000, new Effect.RunQuery(1, 1, 0, 0, true, Bytes.utf8("k"))));
        ask(1, flow);
        effects.clear();
        ask(2, flow);
        assertThat(flow.paused).isEqualTo(1);
        assertThat(flow.resumed).isZero();
        for (int tick = 0; tick < 20; tick++) {
            pass(TICK_MILLIS);
        }
        assertThat(flow.resumed).isEqualTo(1);
    }

    private void ask(long number, CountingFlow flow) {
        NodeId client = NodeId.client(1);
        assertThat(admission.admit(client, 100, flow)).isTrue();
        Request request = new Request(1, 1, number, number, 0, List.of(Bytes.utf8("x")));
        inbox.put(new Inbox.VerifiedFrame(DriverFixture.sealer(client).seal(request), 100));
        pass(0);
    }

    @Test
    void floodDelaysATickByAtMostOnePass() {
        arrive(CoreLoop.MESSAGES_PER_PASS_MAX + 5);
        pass(TICK_MILLIS);
        assertThat(bench.core.learned(Input.Received.class)).hasSize(CoreLoop.MESSAGES_PER_PASS_MAX);
        assertThat(bench.core.learned(Input.Tick.class)).hasSize(1);
        assertThat(inbox.size()).isEqualTo(5);
        assertThat(admission.pendingMessageCount()).isEqualTo(5);
        pass(0);
        assertThat(admission.pendingMessageCount()).isZero();
    }

    /** A message that is slow to verify. */
    private record SlowFrame(NodeId from, Runnable work) implements Inbox.ReceivedFrame {
        @Override
        public int sizeBytes() {
            return 100;
        }

        @Override
        public Bytes frame() {
            return Bytes.EMPTY;
        }

        @Override
        public @Nullable Verified<?> message() {
            work.run();
            return null;
        }
    }

    /** A faulty replica can make each message cost milliseconds, with certificates whose last signature is invalid. */
    @Test
    void slowVerificationStarvesNeitherTicksNorOtherSenders() {
        for (int i = 0; i < 200; i++) {
            assertThat(admission.admit(NodeId.replica(3), 100, new CountingFlow()))
                    .isTrue();
            inbox.put(new SlowFrame(
                    NodeId.replica(3), () -> nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS))));
        }
        arrive(2);
        pass(0);
        assertThat(bench.core.learned(Input.Tick.class)).hasSize(1);
        assertThat(inbox.size()).isEqualTo(201);
        pass(0);
        pass(0);
        assertThat(bench.core.learned(Input.Received.class)).hasSize(2);
        assertThat(bench.core.learned(Input.Tick.class)).hasSize(3);
        assertThat(admission.pendingMessageCount()).isEqualTo(inbox.size());
    }

    @Test
    void completionsRunInOrderBeforeMessages() {
        List<String> order = new ArrayList<>();
        arrive(1);
        inbox.execute(() -> order.add("first, with " + bench.core.inputs.size() + " inputs taken"));
        inbox.execute(() -> order.add("second"));
        pass(0);
        assertThat(order).containsExactly("first, with 0 inputs taken", "second");
        assertThat(bench.core.inputs).hasSize(1);
    }

    @Test
    void reportIsRefreshedEveryHundredMilliseconds() {
        long before = loop.report().executedOperations();
        pass(TICK_MILLIS);
        assertThat(loop.report().executedOperations()).isEqualTo(before);
        pass(TimeUnit.NANOSECONDS.toMillis(CoreLoop.REPORT_INTERVAL_NANOS));
        assertThat(loop.report().executedOperations()).isEqualTo(2);
    }
}

package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.monitor.PrimaryMonitor;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the byte limit of the log, which is needed because a window of large batches would not fit into memory. */
class LogSizeTest {
    private static final int INTERVAL = 200;
    private static final ProtocolParameters PARAMETERS = parameters(8, 2 * INTERVAL);

    /** An operation whose request counts as exactly the maximum operation size in the log. */
    private static final String LARGE = "x".repeat(Limits.OPERATION_BYTES_MAX - LogSize.REQUEST_OVERHEAD_BYTES);

    private static final int FILL_THE_LOG = (int) (Limits.LOG_BYTES_MAX / Limits.OPERATION_BYTES_MAX);

    private final CoreHarness world = new CoreHarness(4, PARAMETERS);

    private static ProtocolParameters parameters(int pipeline, int window) {
        return new ProtocolParameters(
                INTERVAL,
                window,
                pipeline,
                100,
                1 << 20,
                10,
                500,
                100,
                2_000,
                500,
                8_000,
                100,
                5_000,
                4_096,
                4,
                1 << 30,
                0,
                0,
                ProtocolParameters.NO_PREFERRED_PRIMARY);
    }

    private List<Batch> proposed() {
        return proposedBy(0);
    }

    private List<Batch> proposedBy(int id) {
        return world.node(id).promises(Promise.SendPrePrepare.class).stream()
                .map(Promise.SendPrePrepare::batch)
                .toList();
    }

    private void submit(int from, int to) {
        for (int number = from; number <= to; number++) {
            world.submit(0, number, LARGE, 0);
            world.deliver();
        }
    }

    @Test
    @Tag("slow")
    void primaryPadsFullLogToNextCheckpoint() {
        submit(1, FILL_THE_LOG - 1);
        world.tick(1);
        assertThat(proposed()).hasSize(FILL_THE_LOG - 1).doesNotContain(Batch.NULL);

        submit(FILL_THE_LOG, FILL_THE_LOG);
        world.tick(1);
        assertThat(proposed().subList(FILL_THE_LOG, INTERVAL)).containsOnly(Batch.NULL);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(INTERVAL);

        submit(FILL_THE_LOG + 1, 2 * FILL_THE_LOG - 1);
        world.tick(1);
        assertThat(world.node(0).executed).hasSize(2 * FILL_THE_LOG - 1);
        assertThat(proposed()).hasSize(INTERVAL + FILL_THE_LOG - 1);
        assertThat(world.node(3).report().stableCheckpoint()).isEqualTo(INTERVAL);
    }

    /** While the checkpoint is not durable, nothing is ordered above it, not even null requests. */
    @Test
    @Tag("slow")
    void aFullLogWaitsForItsCheckpoint() {
        world.nodes.forEach(node -> node.store = false);
        submit(1, FILL_THE_LOG + 5);
        world.tick(5);
        assertThat(proposed()).hasSize(INTERVAL);
        world.nodes.forEach(node -> node.store = true);
        world.nodes.forEach(world::persistSnapshots);
        world.deliver();
        world.tick(5);
        assertThat(world.node(0).executed).hasSize(FILL_THE_LOG + 5);
    }

    @Test
    @Tag("slow")
    void slowCheckpointExtendsRequestTimeoutByBoundedTime() {
        int timeout = world.ticks(PARAMETERS.requestTimeoutMillis());
        world.nodes.forEach(node -> node.store = false);
        submit(1, FILL_THE_LOG);
        world.submit(1, 1, "waits", world.all());
        world.tick(PrimaryMonitor.LAGGING_TIMEOUT_FACTOR * timeout);
        assertThat(world.node(2).report().view()).isZero();
        world.tick(timeout + 1);
        assertThat(world.node(2).report().view()).isOne();
    }

    @Test
    void backupAcceptsAtMostTwiceTheLimitPerView() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int most = 2 * FILL_THE_LOG / 4;
        for (int seq = 1; seq <= most + 10; seq++) {
            world.receive(3, 0, world.proposedBatch(0, seq, large));
        }
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(most);
        assertThat(world.node(3).report().ignoredMessages())
                .containsEntry("PRE-PREPARE beyond what the log may hold", 10L);
        // A null request is still accepted, because it helps to free the log.
        world.receive(3, 0, world.proposedBatch(0, most + 11, Batch.NULL));
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(most + 1);

        // The batches of the Byzantine primary do not count against the next primary.
        List<Signed<ViewChange>> proof = List.of(
                world.viewChange(0, 1, CheckpointCertificate.GENESIS),
                world.viewChange(1, 1, CheckpointCertificate.GENESIS),
                world.viewChange(2, 1, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.newView(1, proof, 1));
        assertThat(world.node(3).report().view()).isEqualTo(1);
        world.receive(3, 1, world.proposedBatch(1, 1, world.batch("small")));
        world.receive(3, 1, world.proposedBatch(1, 2, large));
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(most + 3);
    }

    /** A request uses memory even if its operation is empty. */
    @Test
    void emptyOperationsFillTheLogToo() {
        Batch empty = world.batch("", "", "");
        assertThat(LogSize.batchBytes(empty)).isEqualTo(3L * LogSize.REQUEST_OVERHEAD_BYTES);
        assertThat(LogSize.batchBytes(Batch.NULL)).isZero();
    }

    /** On a slow network, the null requests take longer than a request timeout even with a correct primary. */
    @Test
    void nullRequestsThatFreeLogCountAsProgressForLimitedTime() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int full = FILL_THE_LOG / 4;
        for (int seq = 1; seq <= full; seq++) {
            world.receive(3, 0, world.decision(0, seq, large));
        }
        world.submit(1, 1, "waits", 3);
        world.deliver();
        int timeout = world.ticks(PARAMETERS.requestTimeoutMillis());
        int seq = full;
        for (int halves = 1; halves <= 2 * Execution.NULL_PROGRESS_TIMEOUTS; halves++) {
            world.receive(3, 0, world.decision(0, ++seq, Batch.NULL));
            world.tick(timeout / 2);
            assertThat(world.node(3).report().view()).isZero();
        }
        // The allowance for null requests is now used up.
        world.receive(3, 0, world.decision(0, ++seq, Batch.NULL));
        world.tick(timeout / 2);
        assertThat(world.node(3).report().view()).isEqualTo(1);
    }

    @Test
    void requestBetweenNullRequestsGivesPrimaryNoExtraTime() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int seq = FILL_THE_LOG / 4;
        for (int filled = 1; filled <= seq; filled++) {
            world.receive(3, 0, world.decision(0, filled, large));
        }
        Batch served = world.batch(world.wallMillis(), List.of(world.submit(1, 1, "served", 3)));
        world.submit(1, 2, "waits", 3);
        world.deliver();
        int timeout = world.ticks(PARAMETERS.requestTimeoutMillis());
        for (int halves = 1; halves <= 2 * Execution.NULL_PROGRESS_TIMEOUTS; halves++) {
            world.receive(
                    3, 0, world.decision(0, ++seq, halves == Execution.NULL_PROGRESS_TIMEOUTS ? served : Batch.NULL));
            world.tick(timeout / 2);
            assertThat(world.node(3).report().view()).isZero();
        }
        world.receive(3, 0, world.decision(0, ++seq, Batch.NULL));
        world.tick(timeout / 2);
        assertThat(world.node(3).report().view()).isEqualTo(1);
    }

    private List<Signed<ViewChange>> viewChanges(CheckpointCertificate stable) {
        return List.of(world.viewChange(0, 1, stable), world.viewChange(1, 1, stable), world.viewChange(2, 1, stable));
    }

    @Test
    void releasedBatchesOfEarlierViewDoNotRaiseLimit() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int most = 2 * FILL_THE_LOG / 4;
        for (int seq = 1; seq <= most; seq++) {
            world.receive(3, 0, world.proposedBatch(0, seq, large));
        }
        CheckpointCertificate stable = world.checkpointCertificate(INTERVAL, Digest.of(Bytes.utf8("state")));
        world.receive(3, 1, world.newView(1, viewChanges(stable), INTERVAL + 1));
        for (int seq = 1; seq <= most + 10; seq++) {
            world.receive(3, 1, world.proposedBatch(1, INTERVAL + seq, large));
        }
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(2 * most);
    }

    @Test
    void unpreparedPrePreparesAreReleasedWithTheirView() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int most = 2 * FILL_THE_LOG / 4;
        for (int seq = 1; seq <= most; seq++) {
            world.receive(3, 0, world.proposedBatch(0, seq, large));
        }
        world.receive(3, 0, world.viewChange(0, 3, CheckpointCertificate.GENESIS));
        world.receive(3, 1, world.viewChange(1, 3, CheckpointCertificate.GENESIS));
        assertThat(world.node(3).report().primary()).isTrue();
        world.submit(1, 1, "small", 3);
        world.tick(1);
        assertThat(proposedBy(3)).isNotEmpty().doesNotContain(Batch.NULL);

        world.crash(3);
        world.restart(3);
        world.submit(1, 2, "small too", 3);
        world.tick(1);
        assertThat(proposedBy(3)).isNotEmpty().doesNotContain(Batch.NULL);
    }

    @Test
    void recoveredBatchesDoNotCountAgainstNextPrimary() {
        world.link = letter -> letter.from().isClient();
        Batch large = world.batch(LARGE, LARGE, LARGE, LARGE);
        int most = 2 * FILL_THE_LOG / 4;
        for (int seq = 1; seq <= most; seq++) {
            world.receive(3, 0, world.proposedBatch(0, seq, large));
        }
        world.receive(3, 1, world.newView(1, viewChanges(CheckpointCertificate.GENESIS), 1));
        world.crash(3);
        world.restart(3);
        world.tick(1);
        int before = world.node(3).promises(Promise.SendPrepare.class).size();
        world.receive(3, 1, world.proposedBatch(1, 1, large));
        assertThat(world.node(3).report().view()).isEqualTo(1);
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(before + 1);
    }

    @Test
    @Tag("slow")
    void prePreparesThatAreNotYetDurableCountTowardLimit() {
        CoreHarness deep = new CoreHarness(4, parameters(2 * INTERVAL, 2 * INTERVAL));
        CoreHarness.Node primary = deep.node(0);
        // Build up throughput first, because the bytes in flight are limited to the bytes executed recently.
        int before = 3 * FILL_THE_LOG / 4;
        for (int number = 1; number <= before; number++) {
            deep.submit(7, number, LARGE, 0);
            deep.deliver();
        }
        primary.disk = false;
        int clients = 6;
        int each = 4 * RequestQueue.CLIENT_IN_FLIGHT_MAX;
        for (int number = 1; number <= each; number += 4) {
            for (int client = 0; client < clients; client++) {
                deep.inFlight.add(new CoreHarness.Envelope(
                        NodeId.client(client), 0, deep.request(client, number, LARGE, LARGE, LARGE, LARGE)));
                deep.deliver();
            }
        }
        deep.tick(1);
        long bytes = primary.promises(Promise.SendPrePrepare.class).stream()
                .mapToLong(propose -> LogSize.batchBytes(propose.batch()))
                .sum();
        assertThat(bytes).isBetween(Limits.LOG_BYTES_MAX, Limits.LOG_BYTES_MAX + PARAMETERS.batchBytesMax());
        primary.disk = true;
        while (!primary.pendingPromises.isEmpty()) {
            deep.persistNextPromise(primary);
        }
        deep.tick(5);
        assertThat(primary.executed).hasSize(before + clients * each);
        assertThat(deep.node(3).executed).hasSize(before + clients * each);
    }

    @Test
    @Tag("slow")
    void noNullRequestsAreOrderedWhileCheckpointIsPending() {
        CoreHarness wide = new CoreHarness(4, parameters(8, 3 * INTERVAL));
        wide.nodes.forEach(node -> node.store = false);
        for (int number = 1; number <= INTERVAL + 20; number++) {
            wide.submit(0, number, number <= 60 ? "small" : LARGE, 0);
            wide.deliver();
        }
        wide.tick(5);
        assertThat(wide.node(0).promises(Promise.SendPrePrepare.class)).hasSize(INTERVAL + 20);
        wide.submit(1, 1, "later", 0);
        wide.tick(5);
        assertThat(wide.node(0).promises(Promise.SendPrePrepare.class)).hasSize(INTERVAL + 20);
        wide.nodes.forEach(node -> node.store = true);
        wide.nodes.forEach(wide::persistSnapshots);
        wide.tick(5);
        assertThat(wide.node(3).executed).hasSize(INTERVAL + 21);
    }
}

package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.driver.DriverFixture;
import io.pbft.replica.driver.Stage;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Uses a manual clock. */
class StageTimerTest {
    private long now = 1_000;
    private final StageTimer timer = new StageTimer(() -> now);

    private void at(long nanos, long seq, Stage stage) {
        now = nanos;
        timer.onStageEntered(seq, stage);
    }

    private void answered(long nanos, long seq, int operations) {
        now = nanos;
        timer.onRepliesSent(seq, operations);
    }

    /** Returns the total time of each stage that has samples. */
    private Map<Stage, Double> spent() {
        Map<Stage, Double> spent = new EnumMap<>(Stage.class);
        for (Stage stage : Stage.values()) {
            if (timer.operationCount(stage) > 0) {
                spent.put(stage, timer.totalNanos(stage));
            }
        }
        return spent;
    }

    private static Map<Stage, Double> spent(
            double prepare, double journal, double commit, double execute, double reply) {
        return Map.of(
                Stage.PREPARE, prepare,
                Stage.JOURNAL, journal,
                Stage.COMMIT, commit,
                Stage.EXECUTE, execute,
                Stage.REPLY, reply);
    }

    private static Signed<Request> request(int client, long first, int operations) {
        return DriverFixture.signed(
                new Request(client, 1L << 20, 1, first, -1, Collections.nCopies(operations, Bytes.utf8("put"))));
    }

    private static ProposedBatch proposedBatch(List<Signed<Request>> requests) {
        Batch batch = new Batch(1_000, requests);
        return new ProposedBatch(DriverFixture.signed(new PrePrepare(0, 1, batch.digest(), 0)), batch);
    }

    @Test
    void overlappingBatchesAreTimedSeparatelyAndWeightedByOperations() {
        at(0, 1, Stage.PREPARE);
        at(10, 2, Stage.PREPARE);
        at(11, 1, Stage.JOURNAL);
        at(20, 2, Stage.JOURNAL);
        at(31, 1, Stage.COMMIT);
        at(32, 2, Stage.COMMIT);
        at(36, 1, Stage.EXECUTE);
        at(37, 1, Stage.REPLY);
        at(40, 2, Stage.EXECUTE);
        answered(41, 1, 1);
        assertThat(spent()).isEqualTo(spent(11, 20, 5, 1, 4));
        at(46, 2, Stage.REPLY);
        assertThat(spent()).isEqualTo(spent(11, 20, 5, 1, 4));
        answered(48, 2, 100);
        assertThat(spent()).isEqualTo(spent(1_011, 1_220, 805, 601, 204));
        for (Stage stage : Stage.values()) {
            assertThat(timer.operationCount(stage)).isEqualTo(stage == Stage.QUEUE ? 0 : 101);
        }
    }

    /** The peers' COMMITs form a quorum before the local one is durable, which ends the journal stage. */
    @Test
    void journalStageEndsWhenPeersCommitFirst() {
        at(0, 7, Stage.PREPARE);
        at(10, 7, Stage.JOURNAL);
        at(15, 7, Stage.EXECUTE);
        at(16, 7, Stage.REPLY);
        at(17, 7, Stage.COMMIT);
        answered(20, 7, 1);
        at(21, 7, Stage.COMMIT);
        assertThat(spent()).isEqualTo(spent(10, 5, 0, 1, 4));
    }

    @Test
    void reproposedBatchKeepsItsEarlierTime() {
        at(0, 3, Stage.PREPARE);
        at(10, 3, Stage.JOURNAL);
        at(12, 3, Stage.COMMIT);
        at(1_000, 3, Stage.PREPARE);
        at(1_005, 3, Stage.JOURNAL);
        at(1_006, 3, Stage.COMMIT);
        at(1_008, 3, Stage.EXECUTE);
        at(1_009, 3, Stage.REPLY);
        answered(1_010, 3, 1);
        assertThat(spent()).isEqualTo(spent(15, 3, 990, 1, 1));
    }

    /** Such batches come from catching up, journal replay or retransmitted requests. */
    @Test
    void partiallyObservedBatchesAreNotRecorded() {
        at(0, 1, Stage.EXECUTE);
        at(1, 1, Stage.REPLY);
        answered(2, 1, 5);
        at(3, 2, Stage.JOURNAL);
        at(4, 2, Stage.COMMIT);
        at(5, 2, Stage.EXECUTE);
        at(6, 2, Stage.REPLY);
        answered(7, 2, 5);
        at(8, 3, Stage.PREPARE);
        answered(9, 3, 5);
        assertThat(spent()).isEmpty();
        at(10, 3, Stage.EXECUTE);
        at(11, 3, Stage.REPLY);
        answered(12, 3, 1);
        answered(5_000, 3, 1);
        assertThat(spent()).isEqualTo(spent(2, 0, 0, 1, 1));
    }

    @Test
    void batchWithoutAReplyIsEvictedByALaterOne() {
        at(0, 1, Stage.PREPARE);
        at(5, 1 + 1_024, Stage.PREPARE);
        at(6, 1, Stage.EXECUTE);
        at(7, 1, Stage.REPLY);
        answered(8, 1, 1);
        assertThat(spent()).isEmpty();
        at(9, 1 + 1_024, Stage.EXECUTE);
        at(10, 1 + 1_024, Stage.REPLY);
        answered(11, 1 + 1_024, 1);
        assertThat(spent()).isEqualTo(spent(4, 0, 0, 1, 1));
    }

    @Test
    void requestsWaitUntilTheyAreProposed() {
        Signed<Request> first = request(0, 1, 3);
        Signed<Request> second = request(0, 4, 1);
        Signed<Request> unseen = request(0, 5, 7);
        now = 0;
        timer.onReceived(first);
        now = 8;
        // The client retransmits to all replicas, which forward the request.
        timer.onReceived(first);
        timer.onReceived(second);
        now = 10;
        timer.onSent(proposedBatch(List.of(first, second, unseen)));
        assertThat(timer.operationCount(Stage.QUEUE)).isEqualTo(4);
        assertThat(timer.totalNanos(Stage.QUEUE)).isEqualTo(32);
        now = 100;
        timer.onSent(proposedBatch(List.of(first, second, unseen)));
        assertThat(timer.operationCount(Stage.QUEUE)).isEqualTo(4);
    }

    /** During a stall, clients retransmit their requests and the primary repeats its PRE-PREPAREs. */
    @Test
    void retransmittedRequestIsCountedOnce() {
        Signed<Request> request = request(0, 1, 3);
        now = 0;
        timer.onReceived(request);
        now = 10;
        timer.onSent(proposedBatch(List.of(request)));
        now = 1_000;
        timer.onReceived(request);
        now = 1_001;
        timer.onSent(proposedBatch(List.of(request)));
        assertThat(timer.operationCount(Stage.QUEUE)).isEqualTo(3);
        assertThat(timer.totalNanos(Stage.QUEUE)).isEqualTo(30);
        Signed<Request> next = request(0, 1 + 4_096, 1);
        timer.onReceived(next);
        now = 1_006;
        timer.onSent(proposedBatch(List.of(next)));
        assertThat(timer.totalNanos(Stage.QUEUE)).isEqualTo(35);
    }

    /** Both requests map to the same slot, which the first keeps until it is proposed or expires. */
    @Test
    void collidingRequestDoesNotAffectTheMeasuredOne() {
        Signed<Request> one = request(0, 1, 1);
        Signed<Request> other = request(1, 1, 1);
        now = 0;
        timer.onReceived(one);
        now = 5;
        timer.onReceived(other);
        now = 7;
        timer.onSent(proposedBatch(List.of(other)));
        assertThat(timer.operationCount(Stage.QUEUE)).isZero();
        timer.onSent(proposedBatch(List.of(one)));
        assertThat(timer.totalNanos(Stage.QUEUE)).isEqualTo(7);

        timer.onReceived(one);
        now = TimeUnit.SECONDS.toNanos(11);
        timer.onReceived(other);
        now += 2;
        timer.onSent(proposedBatch(List.of(other)));
        assertThat(timer.totalNanos(Stage.QUEUE)).isEqualTo(9);
    }

    @Test
    void registryExposesATimerPerStage() {
        SimpleMeterRegistry registry = new SimpleMeterRegistry();
        timer.register(registry);
        at(0, 1, Stage.PREPARE);
        at(TimeUnit.MILLISECONDS.toNanos(2), 1, Stage.EXECUTE);
        at(TimeUnit.MILLISECONDS.toNanos(5), 1, Stage.REPLY);
        answered(TimeUnit.MILLISECONDS.toNanos(6), 1, 10);
        var executed = registry.get("pbft.stage").tag("stage", "execute").functionTimer();
        assertThat(executed.count()).isEqualTo(10);
        assertThat(executed.totalTime(TimeUnit.MILLISECONDS)).isEqualTo(30);
        assertThat(registry.get("pbft.stage").functionTimers()).hasSize(Stage.values().length);
    }
}

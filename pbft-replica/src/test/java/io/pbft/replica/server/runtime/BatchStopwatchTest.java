package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.service.Service;
import io.pbft.replica.host.limits.ServiceCallTracker.Call;
import io.pbft.replica.host.limits.ServiceCallTracker.Kind;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class BatchStopwatchTest {
    private long millis;
    private long calls;
    private int flushes;
    private final BatchStopwatch stopwatch = new BatchStopwatch(() -> millis * 1_000_000);

    private void call(Kind kind, int client, Bytes payload, long duration) {
        stopwatch.onCall(new Call(++calls, kind, client, 1, payload, payload));
        millis += duration;
    }

    @Test
    void addsUpTheCallsOfAClientOnlyWithinABatch() {
        Map<Integer, Duration> longTurns = new TreeMap<>();
        for (int batch = 0; batch < 2; batch++) {
            millis += 60_000;
            stopwatch.start(() -> {});
            for (int client : new int[] {1, 2, 1, 1, 3}) {
                call(Kind.OPERATION, client, Bytes.EMPTY, 600);
            }
            assertThat(stopwatch.stop(longTurns::put)).hasMillis(3_000);
        }
        assertThat(longTurns).isEqualTo(Map.of(1, Duration.ofMillis(1_800)));
    }

    @Test
    void clientIsNotBlamedForTheReplayOfAStateTransfer() {
        Map<Integer, Duration> longTurns = new TreeMap<>();
        call(Kind.OPERATION, 1, Bytes.EMPTY, 0);
        call(Kind.OPERATION, 1, Bytes.EMPTY, 5_000);
        stopwatch.start(() -> {});
        call(Kind.OPERATION, 1, Bytes.EMPTY, 1);
        stopwatch.stop(longTurns::put);
        assertThat(longTurns).isEmpty();
    }

    @Test
    void clientIsNotBlamedForLoadingTheJars() {
        Map<Integer, Duration> longTurns = new TreeMap<>();
        stopwatch.start(() -> {});
        call(Kind.OPERATION, 1, Bytes.EMPTY, 5_000);
        call(Kind.MIGRATION, Administrators.FIRST_ID, Bytes.EMPTY, 0);
        call(Kind.OPERATION, Administrators.FIRST_ID, Bytes.EMPTY, 0);
        call(Kind.OPERATION, 2, Bytes.EMPTY, 5_000);
        call(Kind.OPERATION, 3, Bytes.EMPTY, 5_000);
        stopwatch.stop(longTurns::put);
        assertThat(longTurns).containsOnlyKeys(3);
    }

    private int countFlushes(Kind kind, int client, Bytes payload, long duration) {
        flushes = 0;
        stopwatch.start(() -> flushes++);
        for (int i = 0; i < 3; i++) {
            call(kind, client, payload, duration);
        }
        return flushes;
    }

    @Test
    void flushesOnceUnlessTheBatchHasOnlyFastKeyValueCalls() {
        assertThat(countFlushes(Kind.OPERATION, 1, Bytes.utf8("put"), 1)).isZero();
        assertThat(countFlushes(Kind.OPERATION, 1, Service.prefix("etcd"), 1)).isZero();
        assertThat(countFlushes(Kind.OPERATION, 1, Bytes.utf8("put"), 20)).isOne();
        assertThat(countFlushes(Kind.OPERATION, 1, Service.prefix("bank"), 0)).isOne();
        assertThat(countFlushes(Kind.TIMER, 1, Bytes.EMPTY, 0)).isOne();
        assertThat(countFlushes(Kind.OPERATION, Administrators.FIRST_ID, Bytes.EMPTY, 0))
                .isOne();
    }
}

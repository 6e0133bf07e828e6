package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class BatchStopwatchTest {
    private long millis;
    private final BatchStopwatch stopwatch = new BatchStopwatch(() -> millis * 1_000_000);

    @Test
    void addsUpTheCallsOfAClientOnlyWithinABatch() {
        Map<Integer, Duration> longTurns = new TreeMap<>();
        for (int batch = 0; batch < 2; batch++) {
            millis += 60_000;
            stopwatch.start();
            for (int client : new int[] {1, 2, 1, 1, 3}) {
                stopwatch.onCall(client);
                millis += 600;
            }
            assertThat(stopwatch.stop(longTurns::put)).hasMillis(3_000);
        }
        assertThat(longTurns).isEqualTo(Map.of(1, Duration.ofMillis(1_800)));
    }
}

package io.pbft.client.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SessionEpochsTest {
    private long wallMillis = 1_700_000_000_000L;
    private long nanos;
    private final SessionEpochs epochs =
            new SessionEpochs(new ClientClock(() -> nanos, () -> wallMillis, new Random(1)));

    private void pass(long millis) {
        wallMillis += millis;
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
    }

    @Test
    void epochsIncreaseEvenIfTheClockGoesBack() {
        long first = epochs.next();
        assertThat(first >>> 20).isEqualTo(wallMillis);
        wallMillis -= 60_000;
        assertThat(epochs.next()).isGreaterThan(first);
    }

    @Test
    void acceptedClockOffsetIsRetained() {
        long refused = epochs.next();
        assertThat(epochs.nextAt(wallMillis - 3_600_000)).isLessThan(refused);
        pass(5_000);
        assertThat(epochs.next() >>> 20).isEqualTo(wallMillis - 3_600_000);
    }

    @Test
    void clockStepIsDetectedOnce() {
        pass(3_600_000);
        assertThat(epochs.hasClockStepped()).as("time passes").isFalse();
        wallMillis -= 2_000;
        assertThat(epochs.hasClockStepped()).isTrue();
        assertThat(epochs.hasClockStepped()).isFalse();
    }
}

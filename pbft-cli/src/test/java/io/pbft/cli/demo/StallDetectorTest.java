package io.pbft.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class StallDetectorTest {
    private long nanos;
    private final StallDetector detector = new StallDetector(Duration.ofSeconds(60), () -> nanos);

    private boolean isStalledAfter(int seconds, long progress) {
        nanos += Duration.ofSeconds(seconds).toNanos();
        return detector.isStalled(progress);
    }

    @Test
    void slowProgressNeverTimesOut() {
        for (long progress = 0; progress < 100; progress++) {
            assertThat(isStalledAfter(59, progress)).isFalse();
            assertThat(isStalledAfter(59, progress)).isFalse();
        }
    }

    @Test
    void constantCounterTimesOut() {
        assertThat(isStalledAfter(0, 7)).isFalse();
        assertThat(isStalledAfter(60, 7)).isFalse();
        assertThat(isStalledAfter(1, 7)).isTrue();
    }

    @Test
    void recoveringToAnEarlierValueIsNotProgress() {
        assertThat(isStalledAfter(0, 7)).isFalse();
        assertThat(isStalledAfter(30, 0)).isFalse();
        assertThat(isStalledAfter(31, 7)).isTrue();
    }
}

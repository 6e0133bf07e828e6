package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Outcome;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that the search finds an acceptable session timestamp for any client clock. */
class SessionTimestampSearchTest {
    private static final long AGREED = 1_700_000_000_000L;
    private static final long SKEW = 10_000;

    /** Models the replicas' check. {@code forgotten} is the last evicted session's offset from the agreed time. */
    @ParameterizedTest
    @CsvSource({
        "0, -5000",
        "-9000, -1000",
        "-3600000, -1000",
        "-3600000, 19990",
        "3600000, -1000",
        "3600000, 19990",
        "-31536000000, 0",
        "31536000000, 19999",
        "15000, 15001",
    })
    void aSessionIsFoundInFewSteps(long clock, long forgotten) {
        SessionTimestampSearch time = new SessionTimestampSearch();
        long millis = AGREED + clock;
        int steps = 0;
        while (millis <= AGREED + forgotten || millis > AGREED + 2 * SKEW) {
            boolean future = millis > AGREED + 2 * SKEW;
            // An unordered rejection carries no agreed time.
            millis = future
                    ? time.nextAfterRejection(Outcome.SESSION_IN_FUTURE, millis, AGREED)
                    : time.nextAfterRejection(Outcome.SESSION_EXPIRED, millis, 0);
            steps++;
            assertThat(steps).isLessThan(60);
        }
        assertThat(time.reset()).isEqualTo(steps == 0);
        assertThat(time.reset()).as("the next search").isTrue();
    }

    /** Other processes with the same key have clocks that are ahead, and ordered rejections report the agreed time. */
    @Test
    void searchDoesNotWaitForTheAgreedTimeToCatchUp() {
        SessionTimestampSearch time = new SessionTimestampSearch();
        long agreed = AGREED;
        long millis = AGREED + 3_600_000;
        int steps = 0;
        while (millis <= AGREED + 15_000 || millis > agreed + 2 * SKEW) {
            boolean future = millis > agreed + 2 * SKEW;
            millis = time.nextAfterRejection(
                    future ? Outcome.SESSION_IN_FUTURE : Outcome.SESSION_EXPIRED, millis, agreed);
            agreed += 10;
            assertThat(++steps).isLessThan(60);
        }
    }
}

package io.pbft.protocol.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.AwaitedField.ClockReading;
import io.pbft.protocol.message.AwaitedField.SlowPrimaryReport;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class AwaitedFieldTest {
    private static final long REPORT = 1L << 61;
    private static final long CLOCK = 1L << 62;

    /** Returns the ends of each range, with their meaning and whether the sender counts as waiting. */
    static Stream<Arguments> values() {
        return Stream.of(
                arguments(0L, new AwaitedField.Checkpoint(0), false),
                arguments(1L, new AwaitedField.Checkpoint(1), true),
                arguments(REPORT - 1, new AwaitedField.Checkpoint(REPORT - 1), true),
                arguments(REPORT, new SlowPrimaryReport(), false),
                arguments(REPORT + 1, new AwaitedField.Checkpoint(REPORT + 1), false),
                arguments(CLOCK - 1, new AwaitedField.Checkpoint(CLOCK - 1), false),
                arguments(CLOCK, new ClockReading(0), false),
                arguments(CLOCK + 1_800_000_000_000L, new ClockReading(1_800_000_000_000L), false),
                arguments(CLOCK + REPORT, new ClockReading(REPORT), false),
                arguments(Long.MAX_VALUE, new ClockReading(CLOCK - 1), false));
    }

    @ParameterizedTest
    @MethodSource("values")
    void valueKeepsItsMeaningAcrossTheWire(long value, AwaitedField meaning, boolean isWaiting) {
        assertThat(meaning.encode()).isEqualTo(value);

        Status received = (Status) Codec.decode(Codec.encode(status(value)));

        assertThat(received.awaited()).isEqualTo(meaning);
        assertThat(received.awaitsCheckpoint()).isEqualTo(isWaiting);
        assertThat(received.isSlowPrimaryReport()).isEqualTo(value == REPORT);
    }

    /** The verifier rejects these values, but a status is also observed before it is verified. */
    @ParameterizedTest
    @ValueSource(longs = {-1, -REPORT, -CLOCK, -CLOCK - 1, Long.MIN_VALUE + REPORT, Long.MIN_VALUE})
    void negativeValueRoundTripsAndIsNeitherAWaitNorAReport(long value) {
        Status status = status(value);

        assertThat(status.awaited().encode()).isEqualTo(value);
        assertThat(status.awaitsCheckpoint()).isFalse();
        assertThat(status.isSlowPrimaryReport()).isFalse();
    }

    @Test
    void slowPrimaryReportReplacesOnlyTheAwaitedField() {
        assertThat(status(768).asSlowPrimaryReport()).isEqualTo(status(REPORT));
    }

    private static Status status(long awaitedSeq) {
        return new Status(5, true, 300, 256, false, awaitedSeq);
    }
}

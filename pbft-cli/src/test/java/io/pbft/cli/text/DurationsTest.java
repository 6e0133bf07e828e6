package io.pbft.cli.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DurationsTest {
    @ParameterizedTest
    @CsvSource({"0, 0", "0s, 0", "5s, 5", "30m, 1800", "024h, 86400", "7d, 604800", "99999d, 8639913600"})
    void parsesEachUnit(String text, long seconds) {
        assertThat(Durations.parse("--time", text, "0", "99999d")).isEqualTo(Duration.ofSeconds(seconds));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "5", "0", "59s", "8d", "-1h", "1.5h", "5ms", "1M", "999999999d", "99999999999999999999s"})
    void invalidValueNamesTheOptionAndItsRange(String text) {
        assertThatThrownBy(() -> Durations.parse("--time", text, "1m", "7d"))
                .hasMessageStartingWith("--time: expected a duration from 1m to 7d")
                .hasMessageEndingWith("found \"" + text + "\"");
    }
}

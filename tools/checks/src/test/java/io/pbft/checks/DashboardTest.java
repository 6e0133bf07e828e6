package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class DashboardTest {
    private static final Duration DEFAULT_SCRAPE_INTERVAL = Duration.ofMinutes(1);
    private static final Pattern RANGE = Pattern.compile("\\[([^]]+)]");

    /** A rate needs two samples; four intervals also tolerate a missed scrape. */
    @Test
    void rangesSpanFourScrapesAtTheDefaultIntervalOfPrometheus() throws IOException {
        List<Duration> ranges = new ObjectMapper()
                        .readTree(Repository.open()
                                .root()
                                .resolve("docs/monitoring/dashboard.json")
                                .toFile())
                        .findValuesAsText("expr")
                        .stream()
                        .flatMap(query -> RANGE.matcher(query).results())
                        .map(range -> Duration.parse("PT" + range.group(1).toUpperCase(Locale.ROOT)))
                        .toList();
        assertThat(ranges)
                .isNotEmpty()
                .allSatisfy(range -> assertThat(range).isGreaterThanOrEqualTo(DEFAULT_SCRAPE_INTERVAL.multipliedBy(4)));
    }
}

package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Generates the metrics reference from a running replica, and fails if the committed page is stale. A metric that a new
 * replica may not export yet has a handwritten row above the marker.
 */
class MetricsReferenceTest {
    private static final Path PAGE = Path.of("..", "docs", "reference", "metrics.md");
    private static final String MARKER = "<!-- MetricsReferenceTest generates the rest of this page. -->\n";
    private static final String HEADER = "\n| Metric | Type | Description |\n|---|---|---|\n";

    /** Captures a metric's name, description and type, and the labels of its first series. */
    private static final Pattern METRIC =
            Pattern.compile("(?m)^# HELP (pbft_\\w+) (.+)\n# TYPE \\1 (\\w+)\n\\w+(\\S*\\{.*})?");

    /** Matches all labels except the bucket bound of a histogram. */
    private static final Pattern LABEL = Pattern.compile("[{,](?!le=)(\\w+)=\"");

    @Test
    void pageMatchesTheExportedMetrics(@TempDir Path directory) throws Exception {
        String page = Files.readString(PAGE);
        assertThat(page).contains(MARKER);
        String handwritten = page.substring(0, page.indexOf(MARKER));
        String generated = METRIC.matcher(scrape(directory))
                .results()
                .filter(metric -> !handwritten.contains("| `" + name(metric) + "` |"))
                .sorted(Comparator.comparing(metric -> metric.group(1)))
                .map(metric -> "| `" + name(metric) + "` | " + metric.group(3) + " | " + metric.group(2) + ". |\n")
                .collect(Collectors.joining("", handwritten + MARKER + HEADER, ""));
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(PAGE, generated);
        }
        assertThat(generated).contains("`pbft_journal_writes_total`", "`pbft_state{state}`");
        assertThat(Files.readString(PAGE))
                .as("%s is stale; run this test with -Ddocs.rewrite", PAGE)
                .isEqualTo(generated);
    }

    private static String name(MatchResult metric) {
        String labels = LABEL.matcher(metric.group(4) == null ? "" : metric.group(4))
                .results()
                .map(label -> label.group(1))
                .collect(Collectors.joining(","));
        return metric.group(1) + (labels.isEmpty() ? "" : "{" + labels + "}");
    }

    private static String scrape(Path directory) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true, Duration.ZERO, 0);
                InputStream body = URI.create(
                                "http://127.0.0.1:" + cluster.servers.get(0).adminPort() + "/metrics")
                        .toURL()
                        .openConnection(Proxy.NO_PROXY)
                        .getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}

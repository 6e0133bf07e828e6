package io.pbft.simulator.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.pbft.simulator.SimResult;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Verifies in a real browser that the report loads, draws and filters. Skipped with a notice if Chromium is missing.
 */
@Tag("slow")
class BrowserTest {
    private static final long BROWSER_SECONDS_MAX = 60;

    /** Runs last on the page and stores its measurements in attributes of the body. */
    private static final String PROBE = """
            <script>
            const b = document.body.dataset, c = document.getElementById('canvas');
            try {
              const inked = () => {
                const p = c.getContext('2d').getImageData(0, 0, c.width, c.height).data, seen = new Set();
                for (let i = 0; i < p.length; i += 4) seen.add(p[i] << 16 | p[i + 1] << 8 | p[i + 2]);
                return seen.size;
              };
              b.probeColours = inked();
              // Redraws the diagram, and records the area of each text inside it.
              const pen = c.getContext('2d'), fill = pen.fillText, areas = [], texts = [];
              pen.fillText = (s, x, y) => {
                const m = pen.measureText(s);
                texts.push(s);
                if (x > 96) areas.push([x - m.actualBoundingBoxLeft, y - m.actualBoundingBoxAscent,
                  x + m.actualBoundingBoxRight, y + m.actualBoundingBoxDescent]);
                fill.call(pen, s, x, y);
              };
              window.pbftReport.seq('');
              pen.fillText = fill;
              b.probeTexts = texts.join('|');
              b.probeLabels = areas.length;
              b.probeOverlaps = areas.filter((p, i) => areas.slice(0, i)
                .some(q => p[0] < q[2] && p[2] > q[0] && p[1] < q[3] && p[3] > q[1])).length;
              b.probeHidden = Math.max(0, Math.floor(c.getBoundingClientRect().bottom - innerHeight));
              b.probeFarSlot = window.pbftReport.seq('FAR');
              window.pbftReport.seq('');
              b.probeWhole = window.pbftReport.whole();
              document.getElementById('fold').value = 'never';
              b.probeUnfolded = window.pbftReport.seq('all');
              b.probeOneSlot = window.pbftReport.seq('1');
              b.probeNoSlot = window.pbftReport.seq('999999');
              document.querySelector('#legend button[data-type=PREPARE]').click();
              b.probeNoPrepare = window.pbftReport.seq('all');
              const grep = document.getElementById('grep');
              grep.value = 'execute r1';
              grep.dispatchEvent(new Event('input'));
              b.probeLines = b.lines;
              const search = document.getElementById('search');
              search.value = search.placeholder;
              search.dispatchEvent(new Event('input'));
              b.probeHits = parseInt(document.getElementById('hits').textContent);
              window.pbftReport.select(10);
              b.probeDetailsHidden = Math.max(0,
                Math.floor(document.getElementById('selected').getBoundingClientRect().bottom - innerHeight));
              b.probeCovered = Math.max(0, Math.floor(
                c.getBoundingClientRect().bottom - document.getElementById('selection').getBoundingClientRect().top));
              b.probeAbove = Math.max(0, Math.floor(-c.getBoundingClientRect().top));
              b.probeLadder = b.ladder;
              document.querySelector('.copy').click();
              b.probeSelected = document.getElementById('selected').textContent.length;
            } catch (e) { b.error = String(e); }
            </script></body>""";

    /** Runs first and stores any script error in an attribute of the body. */
    private static final String WATCH =
            "<body><script>window.onerror = (m, s, l) => { document.body.dataset.error = m + ' in"
                    + " line ' + l; };</script>";

    @TempDir
    Path directory;

    /** The sequence number that the probe filters for first. */
    private String far = "1";

    private int windowWidth = 1400;

    private static Optional<Path> chromium() {
        String path = System.getenv().getOrDefault("PATH", "");
        return Stream.of(path.split(File.pathSeparator))
                .flatMap(folder -> Stream.of("chromium", "chromium-browser", "google-chrome")
                        .map(name -> Path.of(folder, name)))
                .filter(Files::isExecutable)
                .findFirst();
    }

    private String dom(String page) throws IOException, InterruptedException {
        return dom(page, "");
    }

    private String dom(String page, String fragment) throws IOException, InterruptedException {
        Optional<Path> chromium = chromium();
        assumeThat(chromium)
                .as("SKIPPED: no Chromium on the PATH, so the report was not tested in a browser"
                        + " (Debian: apt-get install chromium)")
                .isPresent();
        Path file = directory.resolve("report.html");
        Files.writeString(
                file,
                page.replaceFirst("<body>", WATCH)
                        .replaceFirst("</body>", Matcher.quoteReplacement(PROBE.replace("FAR", far))));
        Path out = directory.resolve("dom.html");
        List<String> command = new ArrayList<>(List.of(
                chromium.get().toString(),
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--window-size=" + windowWidth + ",900",
                "--user-data-dir=" + Files.createDirectory(directory.resolve("profile" + fragment)),
                "--dump-dom",
                file.toUri() + fragment));
        if (System.getProperty("user.name").equals("root")) {
            command.add(1, "--no-sandbox");
        }
        Path log = directory.resolve("browser.log");
        Process process = new ProcessBuilder(command)
                .redirectOutput(out.toFile())
                .redirectError(log.toFile())
                .start();
        try {
            assertThat(process.waitFor(BROWSER_SECONDS_MAX, TimeUnit.SECONDS))
                    .as("the browser exited")
                    .isTrue();
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
            // Child processes write to the profile until they exit, and the directory is deleted after the test.
            process.waitFor(BROWSER_SECONDS_MAX, TimeUnit.SECONDS);
        }
        assertThat(process.exitValue())
                .as(Files.readString(log, StandardCharsets.ISO_8859_1))
                .isZero();
        return Files.readString(out, StandardCharsets.UTF_8);
    }

    private static int number(String dom, String attribute) {
        Matcher matcher = Pattern.compile("data-" + attribute + "=\"([0-9]+)\"").matcher(dom);
        assertThat(matcher.find())
                .as("%s in %.1500s", attribute, dom.substring(dom.indexOf("<body")))
                .isTrue();
        return Integer.parseInt(matcher.group(1));
    }

    @Test
    void aRunIsDrawnFilteredAndSearched() throws Exception {
        SimResult run = HtmlReportTest.run("--seed 3 --ops 12");
        ReportModel model = ReportModel.of(run);
        far = Pattern.compile("\"m\":\"PROPOSAL\",\"view\":0,\"seq\":([0-9]+)")
                .matcher(run.trace())
                .results()
                .map(found -> found.group(1))
                .reduce("1", (first, later) -> later);
        String dom = dom(HtmlReport.render(HtmlReportTest.run("--seed 3 --ops 12")));
        assertThat(dom).contains("data-ready=\"yes\"").doesNotContain("data-error");
        assertThat(number(dom, "messages")).isEqualTo(model.messages().size());
        assertThat(number(dom, "probe-colours")).isGreaterThan(20);
        // Filtering scrolls an off-screen match into view.
        assertThat(Integer.parseInt(far)).isGreaterThan(5);
        assertThat(number(dom, "probe-far-slot")).isPositive();
        int unfolded = number(dom, "probe-unfolded");
        int oneSlot = number(dom, "probe-one-slot");
        assertThat(oneSlot).isPositive().isLessThan(unfolded);
        assertThat(number(dom, "probe-no-slot")).isZero();
        assertThat(number(dom, "probe-no-prepare")).isLessThan(unfolded);
        long executed = model.eventLines().stream()
                .filter(line -> line.contains("execute") && line.contains("r1"))
                .count();
        assertThat(number(dom, "probe-lines")).isEqualTo((int) executed);
        long commits = model.eventLines().stream()
                .filter(line -> line.contains(" r2 ") && line.contains(" COMMIT ") && line.contains(" seq 7 "))
                .count();
        assertThat(number(dom, "probe-hits")).isPositive().isEqualTo((int) commits);
        assertThat(number(dom, "probe-selected")).isPositive();
        assertThat(number(dom, "probe-ladder")).isPositive();
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 7})
    void everyReplicaIsVisibleAndNoLabelsOverlap(int replicas) throws Exception {
        String dom =
                dom(HtmlReport.render(HtmlReportTest.run("--seed 7 --byzantine 0=equivocate --replicas " + replicas)));
        assertThat(number(dom, "probe-hidden")).as("pixels below the window").isZero();
        assertThat(number(dom, "probe-labels")).isGreaterThan(20);
        assertThat(number(dom, "probe-overlaps")).isZero();
    }

    @Test
    void urlFragmentSelectsTheRun() throws Exception {
        SimResult whole = HtmlReportTest.run(HtmlReportTest.UNSAFE);
        SimResult smallest = HtmlReportTest.run(HtmlReportTest.UNSAFE_SHORTER);
        assertThat(smallest.messageCount()).isNotEqualTo(whole.messageCount());
        String page = HtmlReport.render(whole, smallest);
        assertThat(number(dom(page), "messages")).isEqualTo((int) smallest.messageCount());
        String other = dom(page, "#whole");
        assertThat(number(other, "messages")).isEqualTo((int) whole.messageCount());
        assertThat(other).doesNotContain("data-error").doesNotContain("This is the smallest run");
    }

    @Test
    void aViolationWithTwinsAndLiesIsDrawn() throws Exception {
        windowWidth = 700;
        String dom = dom(HtmlReport.render(HtmlReportTest.run(HtmlReportTest.UNSAFE)));
        assertThat(dom).containsPattern("data-probe-texts=\"[^\"]*agreement violated");
        assertThat(number(dom, "probe-details-hidden"))
                .as("pixels below the window")
                .isZero();
        assertThat(number(dom, "probe-covered"))
                .as("pixels of the diagram behind the details")
                .isZero();
        assertThat(number(dom, "probe-above")).as("pixels above the window").isZero();
        assertThat(dom).contains("data-ready=\"yes\"", "data-folded").doesNotContain("data-error");
        assertThat(number(dom, "arrows")).isNotNegative();
    }
}

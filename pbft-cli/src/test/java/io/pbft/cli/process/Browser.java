package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Drives a headless Chromium through the WebDriver protocol. */
final class Browser implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Process driver;
    private String base;

    /** Starts the browser, or skips the test if it is not installed. */
    Browser(Path directory) throws IOException {
        Path chromium = findOrSkip("chromium");
        Path log = directory.resolve("chromedriver.log");
        int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        driver = new ProcessBuilder(findOrSkip("chromedriver").toString(), "--port=" + port)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        base = "http://127.0.0.1:" + port + "/session";
        List<String> arguments = new ArrayList<>(List.of(
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--window-size=1100,1250",
                "--user-data-dir=" + directory.resolve("profile")));
        if (System.getProperty("user.name").equals("root")) {
            arguments.add("--no-sandbox");
        }
        try {
            Eventually.holds("chromedriver has started", () -> read(log).contains("started successfully"));
            Map<String, ?> options = Map.of("binary", chromium.toString(), "args", arguments);
            Map<String, ?> capabilities = Map.of("alwaysMatch", Map.of("goog:chromeOptions", options));
            base += "/"
                    + post("", Map.of("capabilities", capabilities))
                            .get("sessionId")
                            .asText();
        } catch (RuntimeException | AssertionError e) {
            close();
            throw e;
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Path findOrSkip(String program) {
        Optional<Path> found = Stream.of(
                        System.getenv().getOrDefault("PATH", "").split(File.pathSeparator))
                .map(folder -> Path.of(folder, program))
                .filter(Files::isExecutable)
                .findFirst();
        assumeThat(found)
                .as("SKIPPED: no %s on the PATH (Debian: apt-get install chromium chromium-driver)", program)
                .isPresent();
        return found.orElseThrow();
    }

    void open(String url) {
        post("/url", Map.of("url", url));
    }

    /** Replaces the text of an input, or selects the file of a file input. */
    void type(String id, String text) {
        post(element(id) + "/clear", Map.of());
        post(element(id) + "/value", Map.of("text", text));
    }

    void resize(int width, int height) {
        post("/window/rect", Map.of("width", width, "height", height));
    }

    void click(String id) {
        post(element(id) + "/click", Map.of());
    }

    void awaitText(String id, String text) {
        Eventually.holds(
                id + " shows " + text,
                () -> evaluate("document.getElementById('" + id + "').innerText")
                        .contains(text));
    }

    String evaluate(String expression) {
        return post("/execute/sync", Map.of("script", "return " + expression, "args", List.of()))
                .asText();
    }

    void saveScreenshot(Path file) throws IOException {
        String png =
                send(HttpRequest.newBuilder(URI.create(base + "/screenshot"))).asText();
        Files.write(file, Base64.getDecoder().decode(png));
    }

    private String element(String id) {
        JsonNode reference = post("/element", Map.of("using", "css selector", "value", "#" + id));
        return "/element/" + reference.elements().next().asText();
    }

    private JsonNode post(String path, Map<String, ?> body) {
        String json = JSON.valueToTree(body).toString();
        return send(HttpRequest.newBuilder(URI.create(base + path)).POST(HttpRequest.BodyPublishers.ofString(json)));
    }

    private JsonNode send(HttpRequest.Builder request) {
        HttpResponse<String> response = http.sendAsync(
                        request.timeout(Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS))
                                .build(),
                        HttpResponse.BodyHandlers.ofString())
                .join();
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return Json.parse(response.body()).get("value");
    }

    @Override
    public void close() {
        // The browser writes to its profile until it exits, and the test then deletes that directory.
        try {
            if (!base.endsWith("/session")) {
                send(HttpRequest.newBuilder(URI.create(base)).DELETE());
            }
        } finally {
            driver.descendants().forEach(ProcessHandle::destroyForcibly);
            driver.destroyForcibly().onExit().join();
        }
    }
}

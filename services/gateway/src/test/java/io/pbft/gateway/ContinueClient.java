package io.pbft.gateway;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Real HTTP clients that send a body only after "100 Continue". */
enum ContinueClient {
    /** On Java 17, a call never completes if a different response arrives first. */
    JDK {
        @Override
        CompletableFuture<String> send(String method, String url, Map<String, String> headers, InputStream body) {
            HttpRequest.Builder request =
                    HttpRequest.newBuilder(URI.create(url)).expectContinue(true);
            headers.forEach((name, value) -> {
                if (!name.equals(LENGTH)) {
                    request.header(name, value);
                }
            });
            HttpRequest.BodyPublisher content = HttpRequest.BodyPublishers.ofInputStream(() -> body);
            if (headers.containsKey(LENGTH)) {
                content = HttpRequest.BodyPublishers.fromPublisher(content, Long.parseLong(headers.get(LENGTH)));
            }
            return HTTP.sendAsync(request.method(method, content).build(), HttpResponse.BodyHandlers.ofString())
                    .thenApply(response -> response.body() + response.statusCode());
        }
    },

    CURL {
        @Override
        CompletableFuture<String> send(String method, String url, Map<String, String> headers, InputStream body) {
            List<String> command = new ArrayList<>(List.of("curl", "-sS", "--noproxy", "*", "-w", "%{http_code}"));
            command.addAll(List.of("-m", "100", "--expect100-timeout", "100", "-H", "Expect: 100-continue"));
            command.addAll(headers.containsKey(LENGTH) ? List.of("--data-binary", "@-") : List.of("-T", "-"));
            command.addAll(List.of("-X", method, url));
            headers.forEach((name, value) -> command.addAll(List.of("-H", name + ": " + value)));
            return CompletableFuture.supplyAsync(() -> run(command, body), task -> new Thread(task).start());
        }
    };

    /** A request without this header is chunked. */
    static final String LENGTH = "Content-Length";

    private static final HttpClient HTTP =
            HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build();

    /** Returns the body of the response, followed by its status. */
    abstract CompletableFuture<String> send(String method, String url, Map<String, String> headers, InputStream body);

    private static String run(List<String> command, InputStream body) {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            try (OutputStream input = process.getOutputStream()) {
                body.transferTo(input);
            } catch (IOException ignored) {
                // curl stops reading its input when it receives a refusal.
            }
            return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

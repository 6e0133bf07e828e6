package io.pbft.cli.released;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.Eventually;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/** Runs {@code pbft observer}. */
public final class ObserverProcess extends ServerProcess {
    /** Starts the observer, and waits until it has reproduced the state of a head. */
    public void start(Path data, Path genesis, Object... options) throws IOException {
        List<String> command = List.of("observer", "--data=" + data, "--genesis=" + genesis, "--http=" + address);
        launch(data.resolveSibling("observer.log"), "serves on", command, options);
        Eventually.holds("the observer has replayed", () -> get("/status").has("replayedSeq"));
    }

    public JsonNode get(String route) {
        try {
            URLConnection connection = URI.create(url() + route).toURL().openConnection();
            connection.setRequestProperty("Authorization", bearer());
            try (InputStream in = connection.getInputStream()) {
                return Json.parse(new String(in.readAllBytes(), StandardCharsets.UTF_8));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Watches one key and requires a leader. Like etcd's Go client, it resumes after any error except "no leader".
 * Thread-safe.
 */
final class RequireLeaderWatch implements AutoCloseable {
    private static final int RECONNECT_MILLIS = 50;

    private final String url;
    private final String key;
    private volatile long lastEventRevision;
    private volatile boolean ended;

    /** @param key the key in base64 */
    RequireLeaderWatch(String url, String key) {
        this.url = url;
        this.key = key;
    }

    void start() {
        Thread thread = new Thread(this::run, "leader-watch");
        thread.setDaemon(true);
        thread.start();
    }

    /** Returns the revision of the last event. */
    long lastEventRevision() {
        return lastEventRevision;
    }

    boolean hasEnded() {
        return ended;
    }

    private void run() {
        while (!ended) {
            try {
                read();
            } catch (IOException serverIsDown) {
                // The next attempt resumes after the last event.
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RECONNECT_MILLIS));
        }
    }

    private void read() throws IOException {
        String request =
                "{\"create_request\":{\"key\":\"" + key + "\",\"start_revision\":" + (lastEventRevision + 1) + "}}";
        HttpURLConnection connection =
                Http.startPost(url + "/v3/watch", request, Map.of("Grpc-Metadata-hasleader", "true"));
        try (var lines = new BufferedReader(new InputStreamReader(Http.body(connection), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (line.contains("etcdserver: no leader")) {
                    ended = true;
                }
                for (JsonNode changed : Http.JSON.readTree(line).findValues("mod_revision")) {
                    lastEventRevision = changed.asLong();
                }
            }
        }
    }

    @Override
    public void close() {
        ended = true;
    }
}

package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Instant;

/**
 * The sequential load on the gateway. It increments a counter with the idempotency keys 1, 2, 3 and so on, so every answer
 * must equal its key. A lower answer reveals a write that the cluster lost, and a higher one a key that the gateway lost.
 */
final class GatewayLoad {
    static final String ADDRESS = "127.0.0.1:8700";
    static final Bytes COUNTER = Bytes.utf8("gateway");

    private final HttpClient http;
    private final String token;
    private volatile long acknowledged;

    GatewayLoad(HttpClient http, String token) {
        this.token = token;
        this.http = http;
    }

    long acknowledged() {
        return acknowledged;
    }

    /** Repeats the last acknowledged request, and sends the next one. Returns whether both have an answer. */
    boolean step() {
        try {
            if (acknowledged > 0) {
                increment(acknowledged);
            }
            long next = acknowledged + 1;
            increment(next);
            acknowledged = next;
            return true;
        } catch (IOException e) {
            System.err.println(Instant.now() + " gateway: " + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private void increment(long key) throws IOException, InterruptedException {
        byte[] operation = new KvOperation.Increment(COUNTER, 1).encode().toByteArray();
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + ADDRESS + "/v1/operations?encoding=hex"))
                .timeout(Store.DEADLINE)
                .header("Authorization", "Bearer " + token)
                .header("Content-Type", "application/octet-stream")
                .header("Idempotency-Key", Long.toString(key))
                .POST(HttpRequest.BodyPublishers.ofByteArray(operation))
                .build();
        HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() == 503 || response.statusCode() == 504) {
            throw new IOException(response.body());
        }
        String result =
                new ObjectMapper().readTree(response.body()).path("resultHex").asText();
        if (!result.equals(new KvResult.Incremented(key).encode().toHex())) {
            throw new Violation(
                    Violation.Check.LINEARIZABILITY,
                    "The gateway answered increment " + key + " with "
                            + (result.isEmpty() ? response.body() : KvResult.decode(Bytes.fromHex(result))));
        }
    }
}

package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.Optional;

/** Calls the JSON gateway of the etcd front end. {@link HttpClient} never repeats a POST, so each call is one operation. */
record EtcdStore(HttpClient http) implements Store {
    static final String ADDRESS = "127.0.0.1:2379";

    private static final ObjectMapper JSON = new ObjectMapper();

    @Override
    public Optional<String> execute(String key, Call call) throws InterruptedException {
        ObjectNode target = JSON.createObjectNode().put("key", encode(key));
        ObjectNode put = target.deepCopy().put("value", encode(call.value()));
        return switch (call.kind()) {
            case ORDERED_READ, FAST_READ ->
                post("range", target)
                        .map(reply -> decode(reply.at("/kvs/0/value").asText()));
            case PUT -> post("put", put).map(reply -> "");
            case DELETE ->
                post("deleterange", target)
                        .map(reply -> Boolean.toString(reply.path("deleted").asLong() > 0));
            case COMPARE_AND_SET -> {
                ObjectNode transaction = JSON.createObjectNode();
                target.put("result", "EQUAL");
                transaction
                        .putArray("compare")
                        .add(
                                call.expected().isEmpty()
                                        ? target.put("target", "VERSION").put("version", "0")
                                        : target.put("target", "VALUE").put("value", encode(call.expected())));
                transaction.putArray("success").addObject().set("request_put", put);
                yield post("txn", transaction)
                        .map(reply -> Boolean.toString(reply.path("succeeded").asBoolean()));
            }
            case INCREMENT -> throw new IllegalArgumentException("etcd has no counters");
        };
    }

    private Optional<JsonNode> post(String method, ObjectNode body) throws InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + ADDRESS + "/v3/kv/" + method))
                .timeout(DEADLINE)
                .POST(HttpRequest.BodyPublishers.ofString(body.toString()))
                .build();
        try {
            HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new IOException(response.body());
            }
            return Optional.of(JSON.readTree(response.body()));
        } catch (IOException e) {
            System.err.println(Instant.now() + " etcd " + method + " " + body + ": " + e);
            return Optional.empty();
        }
    }

    private static String encode(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    private static String decode(String base64) {
        return new String(Base64.getDecoder().decode(base64), StandardCharsets.UTF_8);
    }
}

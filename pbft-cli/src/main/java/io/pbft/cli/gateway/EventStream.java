package io.pbft.cli.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import io.pbft.cli.support.Json;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Writes one subscription as server-sent events. The client's callbacks wait for the request's thread, so the events for
 * a slow reader stay at the replicas.
 */
final class EventStream implements Follower<Emitted> {
    private static final long HEARTBEAT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A part of the response, or the reason for its end. */
    private record Chunk(String text, @Nullable PbftException end) {}

    private final BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(1);
    private final boolean alwaysHex;
    private long lastHeartbeatNanos = System.nanoTime() - HEARTBEAT_NANOS;

    EventStream(boolean alwaysHex) {
        this.alwaysHex = alwaysHex;
    }

    Following subscribe(PbftClient client, String service, Bytes prefix, Place after) {
        Service<Bytes, Bytes> raw = Service.of(Format.bytes(), Format.bytes());
        return new ServiceClient<>(client, service.isEmpty() ? raw : raw.named(service)).follow(prefix, after, this);
    }

    /**
     * Writes the response, and ends the subscription when the reader disconnects. The status is sent only after the
     * replicas have accepted or refused the subscription.
     *
     * @param onProgress runs after each write
     */
    void serve(Following following, HttpExchange exchange, Duration timeout, Runnable onProgress)
            throws IOException, InterruptedException {
        try {
            Chunk chunk = chunks.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
            if (chunk == null) {
                throw new RequestException(503, "too few replicas answered the subscription. Retry later");
            }
            if (chunk.end() != null) {
                Routes.send(exchange, status(chunk.end()), describe(chunk.end()));
                return;
            }
            exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
            exchange.sendResponseHeaders(200, 0);
            while (chunk == null || chunk.end() == null) {
                write(exchange, chunk == null ? ": waiting for the cluster\n\n" : chunk.text());
                onProgress.run();
                chunk = chunks.poll(2 * HEARTBEAT_NANOS, TimeUnit.NANOSECONDS);
            }
            String type = status(chunk.end()) == 410 ? "gap" : "end";
            write(exchange, "event: " + type + "\ndata: " + Payloads.toLine(describe(chunk.end())) + "\n\n");
        } finally {
            following.close();
            // At most one callback is still running, and it must not block on a full queue.
            chunks.clear();
        }
    }

    private static void write(HttpExchange exchange, String text) throws IOException {
        exchange.getResponseBody().write(text.getBytes(StandardCharsets.UTF_8));
        exchange.getResponseBody().flush();
    }

    private static int status(PbftException end) {
        if (!(end instanceof EventsEndedException ended)) {
            return 503;
        }
        return switch (ended.reason()) {
            case GONE -> 410;
            case NOT_ALLOWED -> 403;
            case NOT_KEPT -> 501;
        };
    }

    private static ObjectNode describe(PbftException end) {
        ObjectNode document = new Answer(Answer.Kind.REJECTED, String.valueOf(end.getMessage())).toJson(false);
        if (end instanceof EventsEndedException ended && ended.reason() == EventsEndedException.Reason.GONE) {
            document.put("resumeAfter", ended.place().toString());
        }
        return document;
    }

    @Override
    public void onEvents(List<Emitted> events) {
        StringBuilder text = new StringBuilder();
        for (Emitted event : events) {
            ObjectNode document = Json.object()
                    .put("place", event.place().toString())
                    .put("timeMillis", event.timeMillis())
                    .put("client", event.client());
            Json.putTextOrHex(document, "key", event.key());
            Payloads.put(document, "body", event.body(), alwaysHex);
            text.append("id: " + event.place() + "\ndata: " + Payloads.toLine(document) + "\n\n");
        }
        offer(new Chunk(text.toString(), null));
    }

    /** An ID without data advances the reader's position, so that a quiet stream can resume after others' events expire. */
    @Override
    public void onQuiet(Place place, Instant asOf) {
        if (System.nanoTime() - lastHeartbeatNanos >= HEARTBEAT_NANOS) {
            lastHeartbeatNanos = System.nanoTime();
            offer(new Chunk("id: " + place + "\n\n", null));
        }
    }

    @Override
    public void onEnd(PbftException cause) {
        offer(new Chunk("", cause));
    }

    private void offer(Chunk chunk) {
        try {
            chunks.put(chunk);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while delivering events", e);
        }
    }
}

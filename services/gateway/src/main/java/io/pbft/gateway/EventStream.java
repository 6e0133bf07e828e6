package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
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
import io.pbft.support.cluster.ServiceProbe;
import io.pbft.support.text.Json;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Writes one subscription as server-sent events. The client's callbacks wait for each write, so the events for a slow
 * reader stay at the replicas. If a write stalls, the stream closes its subscription, whose events occupy the memory that all
 * streams share. It subscribes again when the write ends.
 */
final class EventStream implements Follower<Emitted> {
    private static final long HEARTBEAT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long STALL_MILLIS = 1_000;

    /** A write ends with the event that reaches this size, so that a stalled stream holds little of a large batch. */
    private static final int WRITE_BYTES = 32 << 10;

    private static final int EVENT_OVERHEAD_BYTES = 100;

    /** All streams can receive an event at once, and the budget counts their texts only when they are written. */
    private static final int FORMATTING_BYTES_MAX = 512 << 10;

    private static final Semaphore FORMATTING_BYTES = new Semaphore(FORMATTING_BYTES_MAX, true);

    private final Exchange exchange;
    private final Payloads.Style style;
    private final BooleanSupplier serviceIsMissing;
    private final ServiceClient<Bytes, Bytes> client;
    private final Bytes prefix;
    private volatile CompletableFuture<Following> subscription = new CompletableFuture<>();
    private volatile boolean accepted;
    private volatile boolean syncing;
    private volatile long lastHeartbeatNanos = System.nanoTime() - HEARTBEAT_NANOS;

    /** @param serviceIsMissing waits for the cluster, and is called only if the stream would start without an event */
    EventStream(
            Exchange exchange,
            Payloads.Style style,
            BooleanSupplier serviceIsMissing,
            PbftClient client,
            String service,
            Bytes prefix) {
        Service<Bytes, Bytes> raw = Service.of(Format.bytes(), Format.bytes());
        this.client = new ServiceClient<>(client, service.isEmpty() ? raw : raw.named(service));
        this.prefix = prefix;
        this.exchange = exchange;
        this.style = style;
        this.serviceIsMissing = serviceIsMissing;
    }

    Following subscribe(Place after) {
        return client.follow(prefix, after, this);
    }

    /**
     * Ends the subscription when the exchange finishes. The status is sent only after the replicas have accepted or refused
     * the subscription. Runs on the event loop.
     */
    void serve(Following following, Duration timeout) {
        subscription.complete(following);
        Runnable refuse = () ->
                exchange.refuse(new RequestException(503, "too few replicas answered the subscription. Retry later"));
        Future<?> refusal = exchange.eventLoop().schedule(refuse, timeout.toNanos(), TimeUnit.NANOSECONDS);
        Future<?> comments = exchange.eventLoop()
                .scheduleWithFixedDelay(this::commentIfSilent, HEARTBEAT_NANOS, HEARTBEAT_NANOS, TimeUnit.NANOSECONDS);
        var unused = exchange.finished.thenRun(() -> {
            refusal.cancel(false);
            comments.cancel(false);
            var _ = subscription.thenAccept(Following::close);
        });
    }

    /** Keeps the connection open during an outage of the cluster. */
    private void commentIfSilent() {
        if (exchange.status.isDone() && System.nanoTime() - lastHeartbeatNanos >= 2 * HEARTBEAT_NANOS) {
            var unused = exchange.sendEvents(": waiting for the cluster\n\n", false);
        }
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
        ObjectNode document =
                new Answer(Answer.Kind.REJECTED, String.valueOf(end.getMessage())).toJson(Payloads.Style.JSON);
        if (end instanceof EventsEndedException ended && ended.reason() == EventsEndedException.Reason.GONE) {
            document.put("resumeAfter", ended.place().toString());
        }
        return document;
    }

    @Override
    public void onEvents(List<Emitted> events) {
        int start = 0;
        long bytes = 0;
        for (int end = 1; end <= events.size(); end++) {
            Emitted event = events.get(end - 1);
            bytes += (long) EVENT_OVERHEAD_BYTES
                    + event.key().size()
                    + event.body().size();
            if (bytes >= WRITE_BYTES || end == events.size()) {
                int permits = (int) Math.min(bytes, FORMATTING_BYTES_MAX);
                if (!awaitOrSuspend(write(events.subList(start, end), permits), event.place())) {
                    return;
                }
                start = end;
                bytes = 0;
            }
        }
    }

    /** Returns false if the write stalls. The subscription has then ended, and a new one will continue after {@code last}. */
    private boolean awaitOrSuspend(CompletableFuture<Void> written, Place last) {
        if (written.thenApply(_ -> true)
                .completeOnTimeout(false, STALL_MILLIS, TimeUnit.MILLISECONDS)
                .join()) {
            return true;
        }
        accepted = true;
        subscription.join().close();
        subscription = new CompletableFuture<>();
        var unused = written.thenRun(() -> resume(last));
        return false;
    }

    private void resume(Place after) {
        Following following = subscribe(after);
        subscription.complete(following);
        // The exchange may have finished while the previous subscription was the current one.
        if (exchange.finished.isDone()) {
            following.close();
        }
    }

    private CompletableFuture<Void> write(List<Emitted> events, int bytes) {
        FORMATTING_BYTES.acquireUninterruptibly(bytes);
        try {
            return exchange.finished.isDone() ? exchange.finished : exchange.sendEvents(format(events), false);
        } finally {
            exchange.afterRequestedWrites(() -> FORMATTING_BYTES.release(bytes));
        }
    }

    private String format(List<Emitted> events) {
        StringBuilder text = new StringBuilder();
        for (Emitted event : events) {
            ObjectNode document = Json.object()
                    .put("place", event.place().toString())
                    .put("timeMillis", event.timeMillis())
                    .put("client", event.client());
            if (event.isFromTimer()) {
                document.put("timer", true);
            }
            Json.putTextOrHex(document, "key", event.key());
            Payloads.put(document, "body", event.body(), style);
            text.append("id: " + event.place() + "\ndata: " + Payloads.toLine(document) + "\n\n");
        }
        return text.toString();
    }

    /**
     * Advances the reader's position, so that a quiet stream can resume after others' events expire. Some libraries drop
     * an ID that has no data field. The field is empty and the event has a type, so that readers of messages ignore it.
     */
    @Override
    public void onQuiet(Place place, Instant asOf) {
        if (accepted) {
            sendPosition(place);
        } else if (!syncing) {
            // The first position can precede the replicas' check of the permissions. A further round trip follows it.
            syncing = true;
            var unused = subscription.join().sync().thenAccept(this::sendPosition);
        }
    }

    private void sendPosition(Place place) {
        accepted = true;
        if (!exchange.status.isDone() && serviceIsMissing.getAsBoolean()) {
            exchange.refuse(new RequestException(404, ServiceProbe.MISSING));
        } else if (System.nanoTime() - lastHeartbeatNanos >= HEARTBEAT_NANOS) {
            lastHeartbeatNanos = System.nanoTime();
            awaitOrSuspend(exchange.sendEvents("id: " + place + "\nevent: position\ndata:\n\n", false), place);
        }
    }

    @Override
    public void onEnd(PbftException cause) {
        // The document takes effect only if the stream has not started, and the event only if it has.
        exchange.send(status(cause), describe(cause));
        String type = status(cause) == 410 ? "gap" : "end";
        exchange.sendEvents("event: " + type + "\ndata: " + Payloads.toLine(describe(cause)) + "\n\n", true)
                .join();
    }
}

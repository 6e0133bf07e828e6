package io.pbft.client.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Manages the queued and in-flight unordered reads. A read that cannot get enough matching replies in time is handed
 * back for ordering. Not thread-safe.
 */
final class Reads {
    /** Receives the reads that fall back to ordering. */
    interface Order {
        void order(long ticket, Bytes operation);
    }

    private record Waiting(Bytes operation, boolean upToDate) {}

    private final Supplier<Config> config;
    private final Replicas replicas;
    private final HeldBytes held;
    private final Order order;

    private final TreeMap<Long, Waiting> queue = new TreeMap<>();
    private final TreeMap<Long, ReadInFlight> inFlight = new TreeMap<>();
    private final TreeMap<Long, Long> nonceOfTicket = new TreeMap<>();
    private long nonce;
    private long fallbacks;

    Reads(Supplier<Config> config, long nonceBefore, Replicas replicas, HeldBytes held, Order order) {
        this.config = config;
        this.nonce = nonceBefore;
        this.replicas = replicas;
        this.held = held;
        this.order = order;
    }

    int queued() {
        return queue.size();
    }

    int inFlight() {
        return inFlight.size();
    }

    long fallbacks() {
        return fallbacks;
    }

    void submit(long ticket, Bytes operation, boolean upToDate) {
        queue.put(ticket, new Waiting(operation, upToDate));
    }

    /** Abandons a read, and returns whether the ticket belonged to one. */
    boolean abandon(long ticket) {
        Long sent = nonceOfTicket.get(ticket);
        if (sent != null) {
            forget(sent);
        }
        return queue.remove(ticket) != null || sent != null;
    }

    void sendWhatWaits(long tick, Effects out) {
        int reachable = replicas.allUp().size();
        while (!queue.isEmpty() && inFlight.size() < config.get().readsMax()) {
            Map.Entry<Long, Waiting> entry = queue.pollFirstEntry();
            Waiting read = entry.getValue();
            int needed = read.upToDate()
                    ? replicas.quorum().quorum()
                    : replicas.quorum().weak();
            if (reachable < needed) {
                fallbacks++;
                order.order(entry.getKey(), read.operation());
                continue;
            }
            nonce++;
            ReadInFlight flight = new ReadInFlight(
                    nonce,
                    entry.getKey(),
                    read.operation(),
                    read.upToDate(),
                    replicas.nextReplier(),
                    tick,
                    replicas.members(),
                    held);
            inFlight.put(nonce, flight);
            nonceOfTicket.put(flight.ticket, nonce);
            for (int replica : replicas.allUp()) {
                send(flight, replica, out);
            }
        }
    }

    private void send(ReadInFlight read, int replica, Effects out) {
        out.add(new Effect.Send(
                replica,
                new ReadRequest(read.nonce, read.upToDate, read.full(replica), read.operation, replicas.era())));
    }

    /** Processes a replica's reply, and returns the reason if it was ignored. */
    Optional<Ignored> onReply(int from, ReadReply answer, Effects out) {
        ReadInFlight read = inFlight.get(answer.nonce());
        if (read == null) {
            return Optional.of(Ignored.UNKNOWN_READ);
        }
        Optional<Ignored> ignored = read.offer(from, answer);
        Optional<AgreedRead> agreed = read.answer(replicas.quorum());
        if (agreed.isPresent()) {
            forget(read.nonce);
            replicas.answered(agreed.get().result().size());
            out.add(new Effect.CompleteRead(read.ticket, agreed.get()));
        } else if (read.hopeless(replicas.up)) {
            orderInstead(read);
        }
        return ignored;
    }

    /** Reads are sent in nonce order and have the same timeout, so the scan stops at the first unexpired one. */
    void tick(long tick) {
        while (!inFlight.isEmpty()
                && inFlight.firstEntry().getValue().sentAtTick + config.get().readTicks() <= tick) {
            orderInstead(inFlight.firstEntry().getValue());
        }
    }

    void onUp(int replica, Effects out) {
        for (ReadInFlight read : inFlight.values()) {
            if (!read.heardFrom(replica)) {
                send(read, replica, out);
            }
        }
    }

    void onDown() {
        for (ReadInFlight read : List.copyOf(inFlight.values())) {
            if (read.hopeless(replicas.up)) {
                orderInstead(read);
            }
        }
    }

    /** Orders all reads in flight, because replies from different memberships must not be combined. */
    void regroup() {
        List.copyOf(inFlight.values()).forEach(this::orderInstead);
    }

    private void orderInstead(ReadInFlight read) {
        forget(read.nonce);
        fallbacks++;
        order.order(read.ticket, read.operation);
    }

    private void forget(long readNonce) {
        ReadInFlight read = inFlight.remove(readNonce);
        if (read != null) {
            read.releaseHeld();
            nonceOfTicket.remove(read.ticket);
        }
    }

    /** Returns whether every read in flight has a ticket and their number is within the limit. */
    boolean isWhole() {
        return inFlight.size() == nonceOfTicket.size()
                && inFlight.size() <= config.get().readsMax();
    }
}

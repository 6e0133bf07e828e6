package io.pbft.simulator.world;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import io.pbft.simulator.SimOptions;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The simulated network. An endpoint is a replica, a client, or the second of a pair of twins, which has the same
 * {@link NodeId} as the first.
 *
 * <p>Links deliver in order, like TCP connections, unless the {@code reorder} option applies. Before the global
 * stabilization time (Dwork, Lynch and Stockmeyer, JACM 1988), messages may be lost, delayed or blocked as the options
 * specify. Afterwards every message arrives within the configured latency. Not thread-safe.
 */
public final class SimNetwork {
    /** The maximum factor by which a tail-latency message is slowed down. */
    private static final int TAIL_FACTOR_MAX = 40;

    /** The maximum extra delay of a reordered message, in multiples of its latency. */
    private static final int REORDER_FACTOR_MAX = 8;

    /** A receiver of messages. */
    public interface Endpoint {
        NodeId node();

        /** Returns the name used in traces, such as r0, c1, or r0' for a second twin. */
        String name();

        /**
         * Returns whether messages from {@code from} currently reach this endpoint, which may share its {@link NodeId}.
         */
        boolean reachableFrom(int from, long now);

        void deliver(Parcel parcel);

        /** Verifies and then discards a message that was corrupted in transit. */
        void deliverSpoilt(Parcel parcel);

        boolean faulty();

        /**
         * Returns the key that the endpoint presents when connecting, or empty if keys never change and need no check.
         */
        default Optional<PublicKey> connectsWith() {
            return Optional.empty();
        }

        /** Returns whether the endpoint accepts a connection from {@code node} with this key. */
        default boolean takes(NodeId node, PublicKey key) {
            return true;
        }
    }

    private final EventQueue events;
    private final Keyed keyed;
    private final Trace trace;
    private final SimOptions.Net options;
    private final boolean codec;
    private final double flip;
    private final List<Endpoint> endpoints = new ArrayList<>();

    /** The endpoints of each node, in the order in which they were added. Twins have two. */
    private final Map<NodeId, List<Integer>> places = new HashMap<>();

    /** The message and byte counts by type. */
    private final Map<MessageType, long[]> counts = new EnumMap<>(MessageType.class);

    private final Occurrences occurrences = new Occurrences();
    private long[] lastArrival = new long[0];
    private long sent;
    private @Nullable Parcel lastParcel;

    public SimNetwork(EventQueue events, Keyed keyed, Trace trace, SimOptions options) {
        this.events = events;
        this.keyed = keyed;
        this.trace = trace;
        this.options = options.net();
        this.codec = options.codec();
        this.flip = options.flip();
    }

    /** Adds an endpoint and returns the number that identifies it as a sender. */
    public int add(Endpoint endpoint) {
        endpoints.add(endpoint);
        places.computeIfAbsent(endpoint.node(), node -> new ArrayList<>()).add(endpoints.size() - 1);
        lastArrival = new long[endpoints.size() * endpoints.size()];
        return endpoints.size() - 1;
    }

    /** Returns the number of messages sent, counted once per receiver. */
    public long sent() {
        return sent;
    }

    /** Returns the traffic by message type. Bytes are counted only with the {@code codec} option. */
    public SortedMap<MessageType, Traffic> traffic() {
        SortedMap<MessageType, Traffic> traffic = new TreeMap<>();
        counts.forEach((type, count) -> traffic.put(type, new Traffic(count[0], count[1])));
        return traffic;
    }

    private long[] count(MessageType type) {
        return counts.computeIfAbsent(type, first -> new long[2]);
    }

    /** Sends a message to every endpoint of {@code to}, with an additional delay of {@code extraMicros}. */
    public void send(int from, NodeId to, Message message, long extraMicros) {
        Parcel parcel = parcel(from, message);
        for (int place : places.getOrDefault(to, List.of())) {
            if (place != from && endpoints.get(place).reachableFrom(from, events.now())) {
                send(from, place, parcel, extraMicros);
            }
        }
    }

    /** Reuses one parcel for all receivers of a broadcast, so that the message is hashed and verified only once. */
    private Parcel parcel(int from, Message message) {
        NodeId sender = endpoints.get(from).node();
        Parcel last = lastParcel;
        if (last == null || last.message() != message || !last.from().equals(sender)) {
            last = new Parcel(sender, message, MessageKey.of(message));
            lastParcel = last;
        }
        return last;
    }

    private void send(int from, int to, Parcel parcel, long extraMicros) {
        Message message = parcel.message();
        long contentKey = parcel.key();
        long id = ++sent;
        count(message.type())[0]++;
        String fromName = endpoints.get(from).name();
        String toName = endpoints.get(to).name();
        long key = Mix.mix(contentKey, (long) from << 32 | to);
        long occurrence = occurrences.next(key);
        long now = events.now();
        trace.message("send", fromName, toName, contentKey, id, message);
        if (isCut(endpoints.get(from).node(), endpoints.get(to).node(), now)) {
            trace.message("cut", fromName, toName, contentKey, id, message);
            return;
        }
        boolean stable = now >= options.gstMicros();
        if (!stable && keyed.fires(Fault.DROP, lossOf(message.type()), key, occurrence, now)) {
            trace.message("drop", fromName, toName, contentKey, id, message);
            return;
        }
        long latency = latency(from, to, key, occurrence);
        if (!stable && keyed.fires(Fault.TAIL, options.tail(), key, occurrence, now)) {
            latency *= keyed.between(Fault.TAIL, key, ~occurrence, 2, TAIL_FACTOR_MAX);
        }
        long arrival = now + extraMicros + latency;
        int link = from * endpoints.size() + to;
        if (!stable && keyed.fires(Fault.REORDER, options.reorder(), key, occurrence, now)) {
            arrival += latency * keyed.between(Fault.REORDER, key, ~occurrence, 0, REORDER_FACTOR_MAX);
        } else if (extraMicros == 0) {
            arrival = Math.max(arrival, lastArrival[link]);
            lastArrival[link] = arrival;
        }
        schedule(from, to, parcel, id, key, occurrence, arrival);
        if (!stable && keyed.fires(Fault.DUPLICATE, options.duplicate(), key, occurrence, now)) {
            long again = arrival + latency * keyed.between(Fault.DUPLICATE, key, ~occurrence, 0, REORDER_FACTOR_MAX);
            schedule(from, to, parcel, id, key, ~occurrence, again);
        }
    }

    private double lossOf(MessageType type) {
        return options.dropTypes().isEmpty()
                ? options.drop()
                : Math.max(options.drop(), options.dropTypes().getOrDefault(type, 0.0));
    }

    private void schedule(int from, int to, Parcel parcel, long id, long key, long occurrence, long arrival) {
        if (!codec) {
            events.at(arrival, () -> arrive(from, to, id, parcel));
            return;
        }
        byte[] frame = Codec.encode(parcel.message());
        count(parcel.message().type())[1] += frame.length;
        if (keyed.fires(Fault.FLIP, flip, key, occurrence, events.now())) {
            long bits = keyed.bits(Fault.FLIP, key, occurrence ^ Long.MIN_VALUE);
            frame[(int) Long.remainderUnsigned(bits, frame.length)] ^= (byte) (1 << (bits >>> 61));
            events.at(arrival, () -> arriveSpoilt(from, to, id, frame, parcel));
        } else {
            events.at(arrival, () -> arriveEncoded(from, to, id, frame, parcel));
        }
    }

    private void arriveEncoded(int from, int to, long id, byte[] frame, Parcel original) {
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            if (!endpoints.get(from).faulty()) {
                throw new IllegalStateException("a correct node sent an undecodable message: " + original.message(), e);
            }
            trace.message(
                    "malformed",
                    endpoints.get(from).name(),
                    endpoints.get(to).name(),
                    original.key(),
                    id,
                    original.message());
            return;
        }
        arrive(from, to, id, new Parcel(original.from(), message, original.key()));
    }

    private void arrive(int from, int to, long id, Parcel parcel) {
        Endpoint sender = endpoints.get(from);
        Endpoint receiver = endpoints.get(to);
        boolean cut = isCut(sender.node(), receiver.node(), events.now()) || !areConnected(sender, receiver);
        trace.message(cut ? "cut" : "deliver", sender.name(), receiver.name(), parcel.key(), id, parcel.message());
        if (!cut) {
            receiver.deliver(parcel);
        }
    }

    /**
     * Handles a corrupted frame, which must not break the decoder or the verifier. If it still decodes, it is delivered
     * only if the sender is faulty, because TLS closes the connection instead of delivering bytes that changed in
     * transit.
     */
    private void arriveSpoilt(int from, int to, long id, byte[] frame, Parcel original) {
        Endpoint sender = endpoints.get(from);
        Endpoint receiver = endpoints.get(to);
        trace.message("spoilt", sender.name(), receiver.name(), original.key(), id, original.message());
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            return;
        }
        Parcel spoilt = new Parcel(original.from(), message, MessageKey.of(message));
        if (sender.faulty()) {
            receiver.deliver(spoilt);
        } else {
            receiver.deliverSpoilt(spoilt);
        }
    }

    /** Returns whether both endpoints accept each other's current key. */
    private static boolean areConnected(Endpoint one, Endpoint other) {
        return one.connectsWith().map(key -> other.takes(one.node(), key)).orElse(true)
                && other.connectsWith().map(key -> one.takes(other.node(), key)).orElse(true);
    }

    private boolean isCut(NodeId from, NodeId to, long now) {
        if (now >= options.gstMicros() || from.isClient() || to.isClient()) {
            return false;
        }
        for (Partition partition : options.partitions()) {
            if (partition.separates(from.index(), to.index(), now)) {
                return true;
            }
        }
        for (Cut cut : options.cuts()) {
            if (cut.separates(from.index(), to.index(), now)) {
                return true;
            }
        }
        return false;
    }

    private long latency(int from, int to, long key, long occurrence) {
        long jitter =
                keyed.between(Fault.LATENCY, key, occurrence, options.latencyMinMicros(), options.latencyMaxMicros());
        if (options.topology() == Topology.LAN) {
            return jitter;
        }
        int fromRegion = endpoints.get(from).node().index() % Topology.REGIONS;
        int toRegion = endpoints.get(to).node().index() % Topology.REGIONS;
        return Topology.oneWayMicros(fromRegion, toRegion) + jitter;
    }
}

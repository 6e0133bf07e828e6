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
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The simulated network. An endpoint is a replica, a client, or the second of a pair of twins, which has the same
 * {@link NodeId} as the first.
 *
 * <p>Links deliver in order, like TCP connections, unless the {@code reorderRate} option applies. Before the global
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
        boolean isReachableFrom(int from, long now);

        void deliver(InFlightMessage parcel);

        /** Verifies and then discards a message that was corrupted in transit. */
        void verifyCorrupted(InFlightMessage parcel);

        boolean faulty();

        /**
         * Returns the key that the endpoint presents when connecting, or empty if it is a replica.
         */
        default Optional<PublicKey> connectionKey() {
            return Optional.empty();
        }

        /** Returns whether the endpoint accepts a connection from {@code node} with this key. */
        default boolean acceptsConnection(NodeId node, PublicKey key) {
            return true;
        }
    }

    private final EventQueue events;
    private final KeyedRandom keyedRandom;
    private final Trace trace;
    private final FaultCounts faultCounts;
    private final SimOptions.Net options;
    private final boolean useWireCodec;
    private final double bitFlipRate;
    private final List<Endpoint> endpoints = new ArrayList<>();

    /** The endpoints of each node, in the order in which they were added. Twins have two. */
    private final Map<NodeId, List<Integer>> endpointsByNode = new HashMap<>();

    /** The message and byte counts by type. */
    private final Map<MessageType, long[]> trafficByType = new EnumMap<>(MessageType.class);

    private final OccurrenceCounter occurrences = new OccurrenceCounter();
    private long[] lastArrivalByLink = new long[0];
    private long sentCount;
    private @Nullable InFlightMessage lastMessage;

    public SimNetwork(
            EventQueue events, KeyedRandom keyedRandom, Trace trace, FaultCounts faultCounts, SimOptions options) {
        this.events = events;
        this.keyedRandom = keyedRandom;
        this.trace = trace;
        this.faultCounts = faultCounts;
        this.options = options.net();
        this.useWireCodec = options.useWireCodec();
        this.bitFlipRate = options.bitFlipRate();
    }

    /** Adds an endpoint and returns the number that identifies it as a sender. */
    public int addEndpoint(Endpoint endpoint) {
        endpoints.add(endpoint);
        endpointsByNode
                .computeIfAbsent(endpoint.node(), node -> new ArrayList<>())
                .add(endpoints.size() - 1);
        lastArrivalByLink = new long[endpoints.size() * endpoints.size()];
        return endpoints.size() - 1;
    }

    public boolean hasEndpoint(NodeId node) {
        return endpointsByNode.containsKey(node);
    }

    /** Returns the number of messages sent, counted once per receiver. */
    public long sentCount() {
        return sentCount;
    }

    /** Returns the traffic by message type. Bytes are counted only with the {@code useWireCodec} option. */
    public SortedMap<MessageType, Traffic> traffic() {
        SortedMap<MessageType, Traffic> traffic = new TreeMap<>();
        trafficByType.forEach((type, count) -> traffic.put(type, new Traffic(count[0], count[1])));
        return traffic;
    }

    private long[] trafficCounters(MessageType type) {
        return trafficByType.computeIfAbsent(type, first -> new long[2]);
    }

    /** Sends a message to every endpoint of {@code to}, with an additional delay of {@code extraMicros}. */
    public void send(int from, NodeId to, Message message, long extraMicros) {
        InFlightMessage parcel = toInFlightMessage(from, message);
        for (int target : endpointsByNode.getOrDefault(to, List.of())) {
            if (target != from && endpoints.get(target).isReachableFrom(from, events.now())) {
                send(from, target, parcel, extraMicros);
            }
        }
    }

    /** Reuses one parcel for all receivers of a broadcast, so that the message is hashed and verified only once. */
    private InFlightMessage toInFlightMessage(int from, Message message) {
        NodeId sender = endpoints.get(from).node();
        InFlightMessage last = lastMessage;
        if (last == null || last.message() != message || !last.from().equals(sender)) {
            last = new InFlightMessage(sender, message, MessageHash.of(message));
            lastMessage = last;
        }
        return last;
    }

    private void send(int from, int to, InFlightMessage parcel, long extraMicros) {
        Message message = parcel.message();
        long contentKey = parcel.contentHash();
        long id = ++sentCount;
        trafficCounters(message.type())[0]++;
        String fromName = endpoints.get(from).name();
        String toName = endpoints.get(to).name();
        long key = SplitMix64.mix(parcel.decisionKey(), (long) from << 32 | to);
        long occurrence = occurrences.getAndIncrement(key);
        long now = events.now();
        trace.recordMessage("send", fromName, toName, contentKey, id, message);
        if (cutsMessage(endpoints.get(from).node(), endpoints.get(to).node(), message.type())) {
            trace.recordMessage("cut", fromName, toName, contentKey, id, message);
            return;
        }
        boolean stable = now >= options.gstMicros();
        if (!stable && drops(message.type(), key, occurrence)) {
            trace.recordMessage("drop", fromName, toName, contentKey, id, message);
            return;
        }
        long latency = latencyMicros(from, to, key, occurrence);
        if (!stable && injects(RandomDecisionKind.TAIL, options.tailLatencyRate(), key, occurrence)) {
            latency *= keyedRandom.randomBetween(RandomDecisionKind.TAIL, key, ~occurrence, 2, TAIL_FACTOR_MAX);
        }
        long arrival = now + extraMicros + latency;
        int link = from * endpoints.size() + to;
        if (!stable && injects(RandomDecisionKind.REORDER, options.reorderRate(), key, occurrence)) {
            arrival += latency
                    * keyedRandom.randomBetween(RandomDecisionKind.REORDER, key, ~occurrence, 0, REORDER_FACTOR_MAX);
        } else if (extraMicros == 0) {
            arrival = Math.max(arrival, lastArrivalByLink[link]);
            lastArrivalByLink[link] = arrival;
        }
        scheduleArrival(from, to, parcel, id, key, occurrence, arrival);
        if (!stable && injects(RandomDecisionKind.DUPLICATE, options.duplicateRate(), key, occurrence)) {
            long again = arrival
                    + latency
                            * keyedRandom.randomBetween(
                                    RandomDecisionKind.DUPLICATE, key, ~occurrence, 0, REORDER_FACTOR_MAX);
            scheduleArrival(from, to, parcel, id, key, ~occurrence, again);
        }
    }

    private boolean injects(RandomDecisionKind kind, double rate, long key, long occurrence) {
        boolean injects = keyedRandom.shouldInjectFault(kind, rate, key, occurrence, events.now());
        if (injects) {
            faultCounts.add(kind);
        }
        return injects;
    }

    /** All rates are compared with the same random number, so the highest one applies. */
    private boolean drops(MessageType type, long key, long occurrence) {
        if (injects(RandomDecisionKind.DROP, options.dropRate(), key, occurrence)) {
            return true;
        }
        for (MessageType named : List.of(type, MessageNames.inPaper(type))) {
            double rate = options.dropRateByType().getOrDefault(named, 0.0);
            if (keyedRandom.shouldInjectFault(RandomDecisionKind.DROP, rate, key, occurrence, events.now())) {
                faultCounts.add(named);
                return true;
            }
        }
        return false;
    }

    private boolean cutsMessage(NodeId from, NodeId to, MessageType type) {
        List<Object> faults = blockingFaults(from, to, events.now(), cut -> cut.drops(type));
        faults.forEach(faultCounts::add);
        return !faults.isEmpty();
    }

    private void scheduleArrival(
            int from, int to, InFlightMessage parcel, long id, long key, long occurrence, long arrival) {
        if (!useWireCodec) {
            events.scheduleAt(arrival, () -> arrive(from, to, id, parcel));
            return;
        }
        byte[] frame = Codec.encode(parcel.message());
        trafficCounters(parcel.message().type())[1] += frame.length;
        if (injects(RandomDecisionKind.FLIP, bitFlipRate, key, occurrence)) {
            long bits = keyedRandom.randomBits(RandomDecisionKind.FLIP, key, occurrence ^ Long.MIN_VALUE);
            frame[(int) Long.remainderUnsigned(bits, frame.length)] ^= (byte) (1 << (bits >>> 61));
            events.scheduleAt(arrival, () -> arriveCorrupted(from, to, id, frame, parcel));
        } else {
            events.scheduleAt(arrival, () -> arriveEncoded(from, to, id, frame, parcel));
        }
    }

    private void arriveEncoded(int from, int to, long id, byte[] frame, InFlightMessage original) {
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            if (!endpoints.get(from).faulty()) {
                throw new IllegalStateException("a correct node sent an undecodable message: " + original.message(), e);
            }
            trace.recordMessage(
                    "malformed",
                    endpoints.get(from).name(),
                    endpoints.get(to).name(),
                    original.contentHash(),
                    id,
                    original.message());
            return;
        }
        arrive(from, to, id, new InFlightMessage(original.from(), message, original.contentHash()));
    }

    private void arrive(int from, int to, long id, InFlightMessage parcel) {
        Endpoint sender = endpoints.get(from);
        Endpoint receiver = endpoints.get(to);
        boolean cut =
                cutsMessage(sender.node(), receiver.node(), parcel.message().type()) || !areConnected(sender, receiver);
        trace.recordMessage(
                cut ? "cut" : "deliver", sender.name(), receiver.name(), parcel.contentHash(), id, parcel.message());
        if (!cut) {
            receiver.deliver(parcel);
        }
    }

    /**
     * Handles a corrupted frame, which must not break the decoder or the verifier. If it still decodes, it is delivered
     * only if the sender is faulty, because TLS closes the connection instead of delivering bytes that changed in
     * transit.
     */
    private void arriveCorrupted(int from, int to, long id, byte[] frame, InFlightMessage original) {
        Endpoint sender = endpoints.get(from);
        Endpoint receiver = endpoints.get(to);
        trace.recordMessage("spoilt", sender.name(), receiver.name(), original.contentHash(), id, original.message());
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            return;
        }
        InFlightMessage corrupted = new InFlightMessage(original.from(), message, MessageHash.of(message));
        if (sender.faulty()) {
            receiver.deliver(corrupted);
        } else {
            receiver.verifyCorrupted(corrupted);
        }
    }

    /** Returns whether both endpoints accept each other's current key. */
    private static boolean areConnected(Endpoint one, Endpoint other) {
        return one.connectionKey()
                        .map(key -> other.acceptsConnection(one.node(), key))
                        .orElse(true)
                && other.connectionKey()
                        .map(key -> one.acceptsConnection(other.node(), key))
                        .orElse(true);
    }

    /** Returns whether a partition or a broken link separates the nodes. */
    public boolean isCut(NodeId from, NodeId to, long now) {
        return !blockingFaults(from, to, now, cut -> cut.types().isEmpty()).isEmpty();
    }

    private List<Object> blockingFaults(NodeId from, NodeId to, long now, Predicate<LinkCut> applies) {
        if (now >= options.gstMicros() || from.isClient() || to.isClient()) {
            return List.of();
        }
        List<Object> faults = new ArrayList<>();
        for (Partition partition : options.partitions()) {
            if (partition.separates(from.index(), to.index(), now)) {
                faults.add(partition);
            }
        }
        for (LinkCut cut : options.linkCuts()) {
            if (cut.separates(from.index(), to.index(), now) && applies.test(cut)) {
                faults.add(cut);
            }
        }
        return faults;
    }

    private long latencyMicros(int from, int to, long key, long occurrence) {
        long jitter = keyedRandom.randomBetween(
                RandomDecisionKind.LATENCY, key, occurrence, options.latencyMinMicros(), options.latencyMaxMicros());
        if (options.topology() == Topology.LAN) {
            return jitter;
        }
        return Topology.oneWayMicros(
                        endpoints.get(from).node(), endpoints.get(to).node())
                + jitter;
    }
}

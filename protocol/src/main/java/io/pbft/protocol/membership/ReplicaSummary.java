package io.pbft.protocol.membership;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The part of a replica's status reply that an administrator checks before a change. The reply is one replica's unverified
 * claim, so it can prevent a mistake but proves nothing.
 *
 * @param serving whether the replica is a member, is neither halted nor stuck, and is connected to a quorum
 * @param services the installed versions of each versioned service, by name
 * @param serviceReport the active services, and the pinned jars that the replica holds
 * @param ledger the state of its ledger, if it reports one
 * @param heapBytes the maximum size of its Java heap, or 0 if it reports none
 * @param nextKey the public half of its {@code key.next.pem} in hexadecimal, or an empty string
 */
public record ReplicaSummary(
        boolean serving,
        Map<String, List<Integer>> services,
        ServiceReport serviceReport,
        Optional<Ledger> ledger,
        long heapBytes,
        String nextKey) {
    private static final byte QUERY_CODE = 64;
    private static final byte REPLY_CODE = 65;
    private static final int HEADER_BYTES = 1 + Long.BYTES;
    private static final int REPLY_BYTES_MAX = 1 << 20;
    private static final List<String> NOT_SERVING_STATES = List.of("NO_QUORUM", "REMOVED", "STUCK");
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The counts of a replica's ledger, as its status reports them. */
    public record Ledger(long entries, long missingEntries, long missingProofs, long prunedEntries) {}

    public ReplicaSummary {
        services = Collections.unmodifiableMap(new TreeMap<>(services));
    }

    /** Encodes a status query. */
    public static Bytes encodeQuery(long nonce) {
        return Bytes.wrap(
                ByteBuffer.allocate(HEADER_BYTES).put(QUERY_CODE).putLong(nonce).array());
    }

    /** Decodes a status reply, or returns empty if the frame is not a well-formed reply to the query with this nonce. */
    public static Optional<ReplicaSummary> decode(Bytes frame, long nonce) {
        if (frame.size() <= HEADER_BYTES
                || frame.size() > REPLY_BYTES_MAX
                || frame.get(0) != REPLY_CODE
                || frame.asReadOnlyBuffer().getLong(1) != nonce) {
            return Optional.empty();
        }
        JsonNode reply;
        ServiceReport report;
        try {
            reply = JSON.readTree(frame.toByteArray(), HEADER_BYTES, frame.size() - HEADER_BYTES);
            JsonNode services = reply.path("status").path("services");
            report = services.isObject() ? JSON.treeToValue(services, ServiceReport.class) : ServiceReport.NONE;
        } catch (IOException e) {
            return Optional.empty();
        }
        JsonNode status = reply.path("status");
        if (!status.path("state").isTextual()) {
            return Optional.empty();
        }
        boolean serving = !status.hasNonNull("halted")
                && !status.path("concerns").findValuesAsText("kind").contains("DISK_STALLED")
                && !NOT_SERVING_STATES.contains(status.path("state").asText());
        Optional<Ledger> ledger = Optional.of(status.path("ledger"))
                .filter(counts -> counts.hasNonNull("prunedEntries"))
                .map(counts -> new Ledger(
                        counts.path("entries").asLong(),
                        counts.path("missingEntries").asLong(),
                        counts.path("missingProofs").asLong(),
                        counts.path("prunedEntries").asLong()));
        return Optional.of(new ReplicaSummary(
                serving,
                services(reply.path("versions")),
                report,
                ledger,
                reply.path("heapBytes").asLong(),
                reply.path("nextKey").asText("")));
    }

    private static Map<String, List<Integer>> services(JsonNode versions) {
        Map<String, List<Integer>> services = new TreeMap<>();
        versions.path("services")
                .properties()
                .forEach(entry -> services.put(entry.getKey(), parseInts(entry.getValue())));
        // Messages quote these names, so drop any that a correct replica cannot have.
        services.keySet().removeIf(name -> !name.matches("[a-z0-9-]{1,32}"));
        return services;
    }

    private static List<Integer> parseInts(JsonNode array) {
        List<Integer> numbers = new ArrayList<>();
        array.forEach(number -> numbers.add(number.asInt()));
        return List.copyOf(numbers);
    }
}

package io.pbft.replica.server.status;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.outcome.BatchOutcome;
import io.pbft.replica.outcome.DivergentBatch;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the first call of a batch whose outcome differs from a peer's, and the differing parts of that call. Peers send
 * only numbers, so all text comes from the local outcome. Immutable.
 */
final class OutcomeComparison {
    static final int PARTS_MAX = 4096;
    private static final int NAMED_PARTS_MAX = 8;
    private static final int QUOTED_BYTES_MAX = 80;
    private static final List<String> PARTS_BEFORE_KEYS = List.of("the result", "the events");

    private final long seq;
    private final List<Call> calls = new ArrayList<>();

    /**
     * Short hashes of an outcome. They allow guessing its data, so only replicas may receive them.
     *
     * @param parts the hashes within the first call that differs from the receiver's; empty in the first exchange
     */
    record Fingerprints(long seq, List<Integer> calls, List<Integer> parts) {
        Fingerprints {
            calls = List.copyOf(calls);
            parts = List.copyOf(parts);
        }
    }

    private record Call(String name, int hash, List<Integer> parts, List<Bytes> keys) {}

    OutcomeComparison(DivergentBatch batch) {
        seq = batch.outcome().seq();
        BatchOutcome outcome = BatchOutcome.decode(batch.outcome());
        Input.Executed executed = outcome.executed();
        Map<Integer, Map<Bytes, Optional<Bytes>>> writes = new HashMap<>();
        outcome.calls().forEach(call -> writes.put(call.position(), call.writes()));
        for (Input.TimerResult fired : executed.timers()) {
            FiredTimer timer = FiredTimer.decode(fired.operation());
            String name = "the timer " + quote(Bytes.utf8(timer.name())) + " of " + service(timer.service());
            addCall(name, fired.result(), writes.getOrDefault(-1 - calls.size(), Map.of()));
        }
        Set<Integer> deferred = new HashSet<>(executed.deferredCalls());
        int position = 0;
        for (int index = 0; index < batch.calls().size(); index++) {
            String name = nameOf(index, batch.calls().get(index));
            if (deferred.contains(index)) {
                calls.add(new Call(name + ", which was deferred here", 0, List.of(), List.of()));
            } else {
                addCall(name, executed.results().get(position), writes.getOrDefault(position, Map.of()));
                position++;
            }
        }
        calls.add(new Call("the settings or deadlines", hash(batch.outcome().body()), List.of(), List.of()));
    }

    private void addCall(String name, Input.Result result, Map<Bytes, Optional<Bytes>> writes) {
        List<Integer> parts = new ArrayList<>();
        parts.add(hash(Bytes.utf8(result.outcome().name()), result.content()));
        parts.add(result.events().stream()
                .map(event -> hash(event.key(), event.body()))
                .toList()
                .hashCode());
        writes.forEach((key, value) -> parts.add(value.isPresent() ? hash(key, value.get()) : hash(key)));
        calls.add(new Call(
                name, parts.hashCode(), parts.stream().limit(PARTS_MAX).toList(), List.copyOf(writes.keySet())));
    }

    private static int hash(Bytes... fields) {
        WireWriter out = new WireWriter();
        List.of(fields).forEach(out::bytes);
        return HexFormat.fromHexDigits(Digest.of(out.toBytes()).toHex(), 0, 2 * Integer.BYTES);
    }

    /** Returns the fingerprints for a peer, given the last ones that it has sent. */
    Fingerprints fingerprintsFor(@Nullable Fingerprints peer) {
        Optional<Call> differing = Optional.ofNullable(peer).flatMap(this::firstDifference);
        return new Fingerprints(
                seq,
                calls.stream().map(Call::hash).toList(),
                differing.map(Call::parts).orElse(List.of()));
    }

    /** Later calls may differ only because they read the writes of this call. */
    private Optional<Call> firstDifference(Fingerprints peer) {
        return IntStream.range(0, Math.min(calls.size(), peer.calls().size()))
                .filter(i ->
                        peer.seq() == seq && calls.get(i).hash() != peer.calls().get(i))
                .mapToObj(calls::get)
                .findFirst();
    }

    /** Returns empty if the peer reports the same outcome or a different batch. */
    Optional<String> describeDifference(Fingerprints peer) {
        return firstDifference(peer).map(call -> call.name() + describeParts(call, peer.parts()));
    }

    private static String describeParts(Call call, List<Integer> peerParts) {
        if (call.parts().isEmpty() || peerParts.isEmpty()) {
            return "";
        }
        Set<Integer> shared = new HashSet<>(peerParts);
        List<String> names = new ArrayList<>();
        IntStream.range(0, call.parts().size())
                .filter(i -> !shared.contains(call.parts().get(i)))
                .limit(NAMED_PARTS_MAX + 1)
                .forEach(i -> names.add(names.size() < NAMED_PARTS_MAX ? nameOfPart(call, i) : "further keys"));
        if (call.parts().size() == PARTS_MAX) {
            names.add("possibly later keys, which were not compared");
        } else if (peerParts.size() > call.parts().size()) {
            names.add("keys that only the peer wrote");
        }
        return names.isEmpty() ? "" : ". It differs in " + String.join(", ", names);
    }

    private static String nameOfPart(Call call, int index) {
        return index < PARTS_BEFORE_KEYS.size()
                ? PARTS_BEFORE_KEYS.get(index)
                : "the key " + withService(call.keys().get(index - PARTS_BEFORE_KEYS.size()));
    }

    private static String nameOf(int index, Effect.OperationCall call) {
        if (call.client() < Administrators.FIRST_ID) {
            return "the operation " + withService(call.operation()) + " (index " + index + ", client " + call.client()
                    + ")";
        }
        if (call.admin() instanceof ApprovedChange(JarChange jar, var _)) {
            return "the migration of " + service(jar.action().next().service());
        }
        return call.admin() instanceof ApprovedChange(ServiceChange activation, var _)
                ? "the migration of " + service(activation.service())
                : "the administrative operation at index " + index;
    }

    private static String withService(Bytes prefixed) {
        return quote(Service.withoutPrefix(prefixed)) + " of " + service(ServiceCallTracker.serviceOf(prefixed));
    }

    private static String service(String name) {
        return name.isEmpty() ? "the unnamed service" : "the service " + quote(Bytes.utf8(name));
    }

    /** Escapes and shortens bytes that a client may have chosen. */
    private static String quote(Bytes bytes) {
        StringBuilder text = new StringBuilder("'");
        for (int i = 0; i < Math.min(bytes.size(), QUOTED_BYTES_MAX); i++) {
            byte next = bytes.get(i);
            boolean isPlain = next >= ' ' && next <= '~' && next != '\'' && next != '\\';
            text.append(
                    isPlain ? Character.toString(next) : "\\x" + HexFormat.of().toHexDigits(next));
        }
        return text + (bytes.size() > QUOTED_BYTES_MAX ? "'..." : "'");
    }
}

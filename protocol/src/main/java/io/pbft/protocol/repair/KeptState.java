package io.pbft.protocol.repair;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * One replica's checkpoint, as its changes since the base of a {@link Repair}. An empty value is a deletion.
 *
 * @param system the changes to system entries
 * @param application the changes to the entries of all services
 */
public record KeptState(
        long seq, Digest root, Map<Bytes, Optional<Bytes>> system, Map<Bytes, Optional<Bytes>> application) {

    public KeptState {
        system = Collections.unmodifiableMap(new TreeMap<>(system));
        application = Collections.unmodifiableMap(new TreeMap<>(application));
    }

    void put(WireWriter out) {
        out.i64(seq);
        out.digest(root);
        putChanges(out, system);
        putChanges(out, application);
    }

    public static void putChanges(WireWriter out, Map<Bytes, Optional<Bytes>> changes) {
        out.u32(changes.size());
        changes.forEach((key, value) -> {
            out.bytes(key);
            out.bool(value.isPresent());
            value.ifPresent(out::bytes);
        });
    }

    static KeptState read(WireReader in) {
        return new KeptState(in.i64("seq"), in.digest("root"), readChanges(in), readChanges(in));
    }

    public static SortedMap<Bytes, Optional<Bytes>> readChanges(WireReader in) {
        SortedMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        for (int left = in.elementCount("changes", Integer.MAX_VALUE, 1); left > 0; left--) {
            changes.put(
                    in.bytes("key", Repair.BYTES_MAX),
                    in.bool("present") ? Optional.of(in.bytes("value", Repair.BYTES_MAX)) : Optional.empty());
        }
        return changes;
    }
}

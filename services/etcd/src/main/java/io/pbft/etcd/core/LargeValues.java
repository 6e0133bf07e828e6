package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.KeyChange;
import io.pbft.etcd.codec.Result;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Collects, part by part, the values that pages omitted because of their size. Not thread-safe. */
final class LargeValues {
    private final ArrayDeque<Call.ReadValue> missingParts = new ArrayDeque<>(0);
    private final Map<Long, byte[]> values = new TreeMap<>();

    /** Schedules the value of an item, unless the item already has it. The item must be visible in {@code view}. */
    void scheduleRead(KeyChange item, long view) {
        if (item.isValueOmitted() && !values.containsKey(item.position())) {
            values.put(item.position(), new byte[item.valueSize()]);
            for (int part = 0; part < item.partCount(); part++) {
                missingParts.add(new Call.ReadValue(view, item.position(), part));
            }
        }
    }

    /** Returns the call for the next missing part, or null if all values are complete. */
    @Nullable
    Call nextReadCall() {
        return missingParts.peek();
    }

    /** Stores the result of the call that {@link #nextReadCall} returned. */
    void accept(Result.ValuePart part) {
        Call.ReadValue call = missingParts.remove();
        part.content().copyTo(valueAt(call.position()), call.partIndex() * EtcdLimits.VALUE_PART_BYTES);
    }

    KeyValue toKeyValue(KeyChange item) {
        return (item.isValueOmitted() ? item.withValue(Bytes.wrap(valueAt(item.position()))) : item).toKeyValue();
    }

    private byte[] valueAt(long position) {
        return Objects.requireNonNull(values.get(position));
    }
}

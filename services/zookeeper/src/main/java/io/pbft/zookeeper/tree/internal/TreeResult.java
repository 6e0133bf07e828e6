package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.zookeeper.tree.TreeRequest;
import java.util.ArrayList;
import java.util.List;

/** The replicas' response to a {@link TreeRequest}. */
public sealed interface TreeResult {
    /** The limit on the events in one result. If they are larger, the front end reads them from the log. */
    int EVENTS_BYTES_MAX = 200 << 10;

    /**
     * The result of an ordered request.
     *
     * @param zxid the zxid of the last write after the request was executed
     * @param frontEndCount the number of front ends with a recent heartbeat
     * @param events the request's events in order, or none if they exceed {@link #EVENTS_BYTES_MAX}
     */
    record WriteResult(long zxid, int frontEndCount, List<TreeEvent> events) implements TreeResult {
        static Bytes encode(long zxid, int frontEnds, List<Bytes> events) {
            WireWriter out = new WireWriter();
            out.i64(zxid);
            out.u32(frontEnds);
            int bytes = events.stream()
                    .mapToInt(event -> event.size() + Integer.BYTES)
                    .sum();
            List<Bytes> sent = bytes > EVENTS_BYTES_MAX ? List.of() : events;
            out.u32(sent.size());
            sent.forEach(out::bytes);
            return out.toBytes();
        }

        public static WriteResult decode(Bytes result) {
            WireReader in = new WireReader(result);
            long zxid = in.i64("zxid");
            int frontEnds = in.u32("speakers", Integer.MAX_VALUE);
            int count = in.elementCount("events", Integer.MAX_VALUE, Integer.BYTES);
            List<TreeEvent> events = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                events.add(TreeCodec.decodeEvent(in.bytes("event", EVENTS_BYTES_MAX)));
            }
            in.requireEnd();
            return new WriteResult(zxid, frontEnds, events);
        }
    }

    /**
     * A range of state entries, sorted by key.
     *
     * @param zxid the zxid of the last write when the page was read
     * @param oldestZxid the zxid of the oldest event in the log
     * @param more whether further entries follow
     */
    record Page(long zxid, long oldestZxid, boolean more, List<StateView.Entry> entries) implements TreeResult {
        /** The space for entries, which leaves a margin for the other fields. */
        static final int BYTES_MAX = Limits.RESULT_BYTES_MAX - 64;

        static int sizeOf(StateView.Entry entry) {
            return 2 * Integer.BYTES + entry.key().size() + entry.value().size();
        }

        Bytes encode() {
            WireWriter out = new WireWriter();
            out.i64(zxid);
            out.i64(oldestZxid);
            out.bool(more);
            out.u32(entries.size());
            for (StateView.Entry entry : entries) {
                out.bytes(entry.key());
                out.bytes(entry.value());
            }
            return out.toBytes();
        }

        public static Page decode(Bytes result) {
            WireReader in = new WireReader(result);
            long zxid = in.i64("zxid");
            long oldest = in.i64("oldest");
            boolean more = in.bool("more");
            int count = in.elementCount("entries", Integer.MAX_VALUE, 2 * Integer.BYTES);
            List<StateView.Entry> entries = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                entries.add(new StateView.Entry(
                        in.bytes("key", Limits.KEY_BYTES_MAX), in.bytes("value", Limits.VALUE_BYTES_MAX)));
            }
            in.requireEnd();
            return new Page(zxid, oldest, more, entries);
        }
    }
}

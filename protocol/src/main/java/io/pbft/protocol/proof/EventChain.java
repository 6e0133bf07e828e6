package io.pbft.protocol.proof;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * A hash chain over the events that a client requested, with one link for each batch that has any. The digest of a link
 * covers all earlier links. If two replicas report the same digest at a position, they therefore agree on all events up
 * to it and on their order.
 *
 * <pre>
 * digest of link k = SHA-256(digest of link k - 1 | link k)          32 zero bytes precede the first link
 * link             = seq (8) | time (8) | count (4) | events
 * event            = index (4) | client (4) | key and body, each with a length prefix (4)
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class EventChain {
    /** The encoded size of a link without its events. */
    public static final int LINK_HEADER_BYTES = 2 * Long.BYTES + Integer.BYTES;

    public static final int EVENT_OVERHEAD_BYTES = 4 * Integer.BYTES;

    private final boolean recordsEvents;
    private final List<ChainMark> marks = new ArrayList<>();
    private final WireWriter content = new WireWriter();
    private Digest lastDigest = Digest.ZERO;

    /** A decoded link with its digest. */
    public record BatchEvents(List<Emitted> events, Digest digest) {
        /** Returns the position of the last event. */
        public Place lastPosition() {
            return events.get(events.size() - 1).place();
        }
    }

    /** Creates an empty chain, which records the events if {@code recordsEvents} is true and otherwise only digests. */
    public EventChain(boolean recordsEvents) {
        this.recordsEvents = recordsEvents;
    }

    /** Appends a link with the events of one batch, which must be non-empty and in order. */
    public void add(List<Emitted> events) {
        WireWriter link = WireWriter.scratch();
        link.digest(lastDigest);
        put(link, events);
        lastDigest = link.digest();
        marks.add(new ChainMark(events.get(events.size() - 1).place(), lastDigest));
        if (recordsEvents) {
            content.append(link, Digest.SIZE);
        }
    }

    public List<ChainMark> marks() {
        return marks;
    }

    /** Returns the encoded chain, which {@link #decodeLinks} decodes. */
    public Bytes content() {
        return content.toBytes();
    }

    /**
     * Decodes a chain and recomputes its digests.
     *
     * @throws io.pbft.protocol.MalformedMessage if {@code content} is invalid
     */
    public static List<BatchEvents> decodeLinks(Bytes content) {
        WireReader in = new WireReader(content);
        List<BatchEvents> links = new ArrayList<>();
        Digest last = Digest.ZERO;
        while (in.remaining() > 0) {
            int start = in.position();
            List<Emitted> events = readLink(in);
            if (!links.isEmpty()
                    && links.get(links.size() - 1).lastPosition().seq()
                            >= events.get(0).place().seq()) {
                throw in.malformed(
                        Reason.OUT_OF_ORDER,
                        "link",
                        "a later batch",
                        events.get(0).place());
            }
            WireWriter link = WireWriter.scratch();
            link.digest(last);
            link.raw(in.bytesSince(start));
            last = link.digest();
            links.add(new BatchEvents(events, last));
        }
        return links;
    }

    /** Returns the encoded size of an event. */
    public static int encodedSize(Emitted event) {
        return EVENT_OVERHEAD_BYTES + event.key().size() + event.body().size();
    }

    /** Returns the encoded size of a link with these events. */
    public static long encodedSize(List<Emitted> events) {
        long bytes = LINK_HEADER_BYTES;
        for (Emitted event : events) {
            bytes += encodedSize(event);
        }
        return bytes;
    }

    static void put(WireWriter out, List<Emitted> events) {
        Emitted first = events.get(0);
        putLinkHeader(out, first.place().seq(), first.timeMillis(), events.size());
        for (Emitted event : events) {
            putEvent(out, event.place().index(), event.client(), event.key(), event.body());
        }
    }

    /** Writes the header of a link. */
    public static void putLinkHeader(WireWriter out, long seq, long timeMillis, int events) {
        out.i64(seq);
        out.i64(timeMillis);
        out.u32(events);
    }

    /** Writes one event of a link. */
    public static void putEvent(WireWriter out, int index, int client, Bytes key, Bytes body) {
        out.u32(index);
        out.u32(client);
        out.bytes(key);
        out.bytes(body);
    }

    /**
     * Reads a link that {@link #put} wrote.
     *
     * @throws io.pbft.protocol.MalformedMessage if the encoding is invalid
     */
    public static List<Emitted> readLink(WireReader in) {
        long seq = in.i64("seq");
        long timeMillis = in.i64("timeMillis");
        int count = in.elementCount("events", Integer.MAX_VALUE, EVENT_OVERHEAD_BYTES);
        if (count == 0) {
            throw in.malformed(Reason.OUT_OF_RANGE, "events", "at least 1", count);
        }
        List<Emitted> events = new ArrayList<>(count);
        int previous = -1;
        for (int i = 0; i < count; i++) {
            int index = in.u32("index", Integer.MAX_VALUE);
            if (index <= previous) {
                throw in.malformed(Reason.OUT_OF_ORDER, "events", "an index above " + previous, index);
            }
            previous = index;
            events.add(new Emitted(
                    new Place(seq, index),
                    timeMillis,
                    in.u32("client", Administrators.LAST_ID),
                    in.bytes("key", Limits.KEY_BYTES_MAX),
                    in.bytes("body", Limits.VALUE_BYTES_MAX)));
        }
        return events;
    }
}

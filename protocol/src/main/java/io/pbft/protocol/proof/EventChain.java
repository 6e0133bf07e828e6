package io.pbft.protocol.proof;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events.Mark;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * The events that a client asked for, in links: one for each batch that has any. The digest of a link covers it and all links
 * before, so two replicas that have the same digest at one place left nothing out before it, added nothing, and moved nothing.
 *
 * <pre>
 *   digest of link k = SHA-256(digest of link k - 1 | link k)          the first one follows on 32 zero bytes
 *   link             = seq (8) | time (8) | count (4) | events
 *   event            = index (4) | client (4) | key and body, each behind its length (4)
 * </pre>
 *
 * <p>NOT thread-safe.
 */
public final class EventChain {
    /** What a link takes besides its events. */
    public static final int LINK_BYTES = 2 * Long.BYTES + Integer.BYTES;

    private static final int EVENT_BYTES = 4 * Integer.BYTES;

    private final boolean full;
    private final List<Mark> marks = new ArrayList<>();
    private final WireWriter content = new WireWriter();
    private Digest last = Digest.ZERO;

    /** A link as somebody received it. */
    public record Link(List<Emitted> events, Digest digest) {
        /** That of its last event. */
        public Place place() {
            return events.get(events.size() - 1).place();
        }
    }

    /** @param full whether the events themselves are wanted, or their digests alone */
    public EventChain(boolean full) {
        this.full = full;
    }

    /** @param events of one batch, at least one, in order */
    public void add(List<Emitted> events) {
        WireWriter link = WireWriter.scratch();
        link.digest(last);
        put(link, events);
        last = link.digest();
        marks.add(new Mark(events.get(events.size() - 1).place(), last));
        if (full) {
            content.append(link, Digest.SIZE);
        }
    }

    public List<Mark> marks() {
        return marks;
    }

    /** What {@link #links} takes. */
    public Bytes content() {
        return content.toBytes();
    }

    /**
     * The links of a chain, with their digests computed anew.
     *
     * @throws io.pbft.protocol.MalformedMessage when it is none
     */
    public static List<Link> links(Bytes content) {
        WireReader in = new WireReader(content);
        List<Link> links = new ArrayList<>();
        Digest last = Digest.ZERO;
        while (in.remaining() > 0) {
            int start = in.position();
            List<Emitted> events = get(in);
            if (!links.isEmpty()
                    && links.get(links.size() - 1).place().seq()
                            >= events.get(0).place().seq()) {
                throw in.malformed(
                        Reason.OUT_OF_ORDER,
                        "link",
                        "a later batch",
                        events.get(0).place());
            }
            WireWriter link = WireWriter.scratch();
            link.digest(last);
            link.raw(in.since(start));
            last = link.digest();
            links.add(new Link(events, last));
        }
        return links;
    }

    /** What an event takes in a link. */
    public static int bytes(Emitted event) {
        return EVENT_BYTES + event.key().size() + event.body().size();
    }

    /** What the events of one batch take. */
    public static long bytes(List<Emitted> events) {
        long bytes = LINK_BYTES;
        for (Emitted event : events) {
            bytes += bytes(event);
        }
        return bytes;
    }

    public static void put(WireWriter out, List<Emitted> events) {
        Emitted first = events.get(0);
        putHead(out, first.place().seq(), first.timeMillis(), events.size());
        for (Emitted event : events) {
            putEvent(out, event.place().index(), event.client(), event.key(), event.body());
        }
    }

    /** The beginning of a link, before its events. */
    public static void putHead(WireWriter out, long seq, long timeMillis, int events) {
        out.i64(seq);
        out.i64(timeMillis);
        out.u32(events);
    }

    /** One event of a link. */
    public static void putEvent(WireWriter out, int index, int client, Bytes key, Bytes body) {
        out.u32(index);
        out.u32(client);
        out.bytes(key);
        out.bytes(body);
    }

    /** @throws io.pbft.protocol.MalformedMessage when it is not what {@link #put} wrote */
    public static List<Emitted> get(WireReader in) {
        long seq = in.i64("seq");
        long timeMillis = in.i64("timeMillis");
        int count = in.count("events", Integer.MAX_VALUE, EVENT_BYTES);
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

package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Mark;
import io.pbft.protocol.message.client.Events.Standing;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Encodes the event subscription messages for {@link Codec}. */
final class EventsCodec {
    private static final int PLACE_BYTES = Long.BYTES + Integer.BYTES;
    private static final int MARK_BYTES = PLACE_BYTES + Digest.SIZE;

    private EventsCodec() {}

    static void put(WireWriter out, Follow follow) {
        out.i64(follow.id());
        out.i64(follow.nonce());
        out.bytes(follow.prefix());
        out.bytes(follow.below());
        put(out, follow.after());
        out.i64(follow.until());
        out.u8((follow.upToDate() ? 1 : 0) + (follow.era() > 0 ? EraFlag.ERA_NAMED : 0));
        out.bool(follow.full());
        if (follow.era() > 0) {
            out.i64(follow.era());
        }
    }

    static Follow follow(WireReader in) {
        long id = in.anyI64("id");
        long nonce = in.anyI64("nonce");
        Bytes prefix = in.bytes("prefix", Limits.KEY_BYTES_MAX);
        Bytes below = in.bytes("below", Limits.KEY_BYTES_MAX);
        Place after = place(in, "after");
        long until = in.i64("until");
        int flags = in.u8("upToDate", 1 + EraFlag.ERA_NAMED);
        boolean full = in.bool("full");
        return new Follow(
                id, nonce, prefix, below, after, until, flags % EraFlag.ERA_NAMED == 1, full, EraFlag.era(in, flags));
    }

    static void put(WireWriter out, Events events) {
        out.i64(events.id());
        out.i64(events.nonce());
        out.raw(events.standing().code());
        put(out, events.upTo());
        out.u32(events.marks().size());
        for (Mark mark : events.marks()) {
            put(out, mark.place());
            out.digest(mark.digest());
        }
        out.bool(events.content().isPresent());
        events.content().ifPresent(out::bytes);
    }

    static Events events(WireReader in) {
        long id = in.anyI64("id");
        long nonce = in.anyI64("nonce");
        Standing standing = standing(in);
        Place upTo = place(in, "upTo");
        int count = in.count("marks", Limits.EVENT_LINKS_MAX, MARK_BYTES);
        List<Mark> marks = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            Place place = place(in, "mark");
            if (i > 0 && place.compareTo(marks.get(i - 1).place()) <= 0) {
                throw in.malformed(Reason.OUT_OF_ORDER, "marks", "a later place", place);
            }
            marks.add(new Mark(place, in.digest("digest")));
        }
        Optional<Bytes> content = in.bool("content present")
                ? Optional.of(in.bytes("content", Limits.EVENTS_BYTES_MAX))
                : Optional.empty();
        return new Events(id, nonce, standing, upTo, marks, content);
    }

    private static void put(WireWriter out, Place place) {
        out.i64(place.seq());
        out.u32(place.index());
    }

    private static Place place(WireReader in, String field) {
        return new Place(in.i64(field), in.u32(field, Integer.MAX_VALUE));
    }

    private static Standing standing(WireReader in) {
        byte code = in.raw("standing");
        for (Standing standing : Standing.values()) {
            if (standing.code() == code) {
                return standing;
            }
        }
        throw in.malformed(Reason.UNKNOWN_CODE, "standing", "a known code", code);
    }
}

package io.pbft.protocol.codec;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Encodes the event subscription messages for {@link Codec}. */
final class EventsCodec {
    private static final int POSITION_BYTES = Long.BYTES + Integer.BYTES;
    private static final int CHAIN_MARK_BYTES = POSITION_BYTES + Digest.SIZE;

    private EventsCodec() {}

    static void put(WireWriter out, FollowRequest follow) {
        out.i64(follow.id());
        out.i64(follow.nonce());
        out.bytes(follow.prefix());
        out.bytes(follow.keyLimit());
        put(out, follow.after());
        out.i64(follow.untilSeq());
        out.u8((follow.upToDate() ? 1 : 0) + (follow.era() > 0 ? EraFlag.HAS_ERA : 0));
        out.bool(follow.fullEvents());
        if (follow.era() > 0) {
            out.i64(follow.era());
        }
    }

    static FollowRequest readFollowRequest(WireReader in) {
        long id = in.signedI64("id");
        long nonce = in.signedI64("nonce");
        Bytes prefix = in.bytes("prefix", Limits.KEY_BYTES_MAX);
        Bytes below = in.bytes("below", Limits.KEY_BYTES_MAX);
        Place after = readPosition(in, "after");
        long until = in.i64("until");
        int flags = in.u8("upToDate", 1 + EraFlag.HAS_ERA);
        boolean full = in.bool("full");
        return new FollowRequest(
                id, nonce, prefix, below, after, until, flags % EraFlag.HAS_ERA == 1, full, EraFlag.readEra(in, flags));
    }

    static void put(WireWriter out, Events events) {
        out.i64(events.id());
        out.i64(events.nonce());
        out.raw(events.availability().code());
        put(out, events.upTo());
        out.list(events.marks(), mark -> {
            put(out, mark.position());
            out.digest(mark.digest());
        });
        out.bool(events.content().isPresent());
        events.content().ifPresent(out::bytes);
    }

    static Events readEvents(WireReader in) {
        long id = in.signedI64("id");
        long nonce = in.signedI64("nonce");
        Availability availability = readAvailability(in);
        Place upTo = readPosition(in, "upTo");
        int count = in.elementCount("marks", Limits.EVENT_LINKS_MAX, CHAIN_MARK_BYTES);
        List<ChainMark> marks = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            Place place = readPosition(in, "mark");
            if (i > 0 && place.compareTo(marks.get(i - 1).position()) <= 0) {
                throw in.malformed(Reason.OUT_OF_ORDER, "marks", "a later place", place);
            }
            marks.add(new ChainMark(place, in.digest("digest")));
        }
        Optional<Bytes> content = in.bool("content present")
                ? Optional.of(in.bytes("content", Limits.EVENTS_BYTES_MAX))
                : Optional.empty();
        return new Events(id, nonce, availability, upTo, marks, content);
    }

    private static void put(WireWriter out, Place place) {
        out.i64(place.seq());
        out.u32(place.index());
    }

    private static Place readPosition(WireReader in, String field) {
        return new Place(in.i64(field), in.u32(field, Integer.MAX_VALUE));
    }

    private static Availability readAvailability(WireReader in) {
        byte code = in.rawByte("standing");
        for (Availability availability : Availability.values()) {
            if (availability.code() == code) {
                return availability;
            }
        }
        throw in.malformed(Reason.UNKNOWN_CODE, "standing", "a known code", code);
    }
}

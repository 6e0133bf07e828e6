package io.pbft.protocol.kv;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import java.util.Optional;

/**
 * A key of the key-value service got a value, or lost it.
 *
 * @param timeMillis the agreed time of the operation
 * @param client whose operation it was
 * @param value empty: the key was deleted
 */
public record KvEvent(Place place, long timeMillis, int client, Bytes key, Optional<Bytes> value) {
    private static final Bytes DELETED = Bytes.EMPTY;
    private static final Bytes SET = Bytes.wrap(new byte[] {1});

    /** What the state machine emits for it. */
    public static Bytes body(Optional<Bytes> value) {
        return value.map(SET::concat).orElse(DELETED);
    }

    /** @throws MalformedMessage when the key-value service did not emit it */
    public static KvEvent of(Emitted event) {
        Bytes body = event.body();
        if (!body.isEmpty() && !body.startsWith(SET)) {
            throw new MalformedMessage(Reason.UNKNOWN_CODE, "an event of another service than the key-value service");
        }
        Optional<Bytes> value = body.isEmpty() ? Optional.empty() : Optional.of(body.slice(1, body.size()));
        return new KvEvent(event.place(), event.timeMillis(), event.client(), event.key(), value);
    }
}

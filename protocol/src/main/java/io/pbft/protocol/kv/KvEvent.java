package io.pbft.protocol.kv;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.Place;
import java.util.Optional;

/**
 * An event that reports a write or a deletion in the key-value service.
 *
 * @param timeMillis the agreed time of the operation
 * @param client the ID of the client that submitted the operation
 * @param value the new value, or empty if the key was deleted
 */
public record KvEvent(Place place, long timeMillis, int client, Bytes key, Optional<Bytes> value) {
    private static final Bytes DELETED_BODY = Bytes.EMPTY;
    private static final Bytes SET_PREFIX = Bytes.wrap(new byte[] {1});

    /** Encodes the event body that the state machine emits. */
    public static Bytes body(Optional<Bytes> value) {
        return value.map(SET_PREFIX::concat).orElse(DELETED_BODY);
    }

    /**
     * Decodes an emitted event.
     *
     * @throws MalformedMessage if the body is not in the format of the key-value service
     */
    public static KvEvent of(Emitted event) {
        Bytes body = event.body();
        if (!body.isEmpty() && !body.startsWith(SET_PREFIX)) {
            throw new MalformedMessage(Reason.UNKNOWN_CODE, "an event of another service than the key-value service");
        }
        Optional<Bytes> value = body.isEmpty() ? Optional.empty() : Optional.of(body.slice(1, body.size()));
        return new KvEvent(event.place(), event.timeMillis(), event.client(), event.key(), value);
    }
}

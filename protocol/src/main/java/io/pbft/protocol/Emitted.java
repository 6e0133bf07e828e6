package io.pbft.protocol;

import io.pbft.crypto.Bytes;

/**
 * An event that a state machine emitted while it executed an operation.
 *
 * @param timeMillis the agreed time of the operation
 * @param client the ID of the client that submitted the operation, or {@link #TIMER}
 * @param key the subject of the event, chosen by the state machine. Keys of a named service start with {@link
 *     io.pbft.protocol.service.Service#prefix}
 */
public record Emitted(Place place, long timeMillis, int client, Bytes key, Bytes body) {
    /** The {@link #client} of a timer's events. It is the last administrator's ID, because older clients accept no higher one. */
    public static final int TIMER = Administrators.LAST_ID;

    /** Returns whether a timer emitted this event. */
    public boolean isFromTimer() {
        return client == TIMER;
    }
}

package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * The outcome of one write and the state changes that it caused. Failed writes have events too, because they consume a
 * zxid.
 *
 * @param frontEndId the front end that submitted the write, or 0 if a session or node expired
 * @param writeId the number that the front end assigned to the write
 * @param session the session that wrote, or that was opened, moved or closed
 * @param outcomes one outcome per part of a multi, per ephemeral node of a closed session, or for a single write
 */
public record TreeEvent(
        long zxid,
        long timeMillis,
        long frontEndId,
        long writeId,
        long session,
        int opcode,
        int error,
        List<WriteOutcome> outcomes,
        List<Change> changes) {

    /** @param value the new value, or empty if the entry was deleted */
    public record Change(Bytes key, Optional<Bytes> value) {}
}

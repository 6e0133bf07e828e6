package io.pbft.protocol.message;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import java.util.List;

/**
 * Requests state tree nodes of the checkpoint at {@code seq}, by their paths from the root.
 *
 * @param paths at most {@link io.pbft.protocol.Limits#STATE_NODES_MAX} paths, each of at most {@link
 *     io.pbft.protocol.Limits#STATE_PATH_BYTES_MAX} bytes
 */
public record StateFetch(long seq, List<Bytes> paths) implements Message {
    public StateFetch {
        paths = List.copyOf(paths);
    }

    @Override
    public MessageType type() {
        return MessageType.STATE_FETCH;
    }
}

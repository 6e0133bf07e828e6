package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import java.util.List;

/** Requests up to {@link io.pbft.protocol.Limits#FETCH_BATCHES_MAX} batches by digest. */
public record BatchFetch(List<Digest> digests) implements Message {
    public BatchFetch {
        digests = List.copyOf(digests);
    }

    @Override
    public MessageType type() {
        return MessageType.BATCH_FETCH;
    }
}

package io.pbft.replica.server.disk;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.CheckpointCertificate;
import java.util.Base64;

/**
 * What a running replica says to a backup: the last stable checkpoint whose state it holds.
 *
 * @param executed how far it has executed by now: it sees to it that a checkpoint at this number or beyond comes soon
 * @param certificate who signed for the checkpoint: as in the protocol's messages, in Base64
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record CertifiedCheckpoint(long executed, String certificate) {
    public static CertifiedCheckpoint of(long executed, CheckpointCertificate checkpoint) {
        return new CertifiedCheckpoint(executed, Base64.getEncoder().encodeToString(Codec.encode(checkpoint)));
    }

    /** @throws io.pbft.protocol.MalformedMessage when there is none in it */
    public CheckpointCertificate read() {
        return Codec.decodeCheckpointCertificate(Bytes.wrap(Base64.getDecoder().decode(certificate)));
    }
}

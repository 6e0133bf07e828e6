package io.pbft.replica.server.disk;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.CheckpointCertificate;
import java.util.Base64;
import java.util.Objects;

/**
 * A running replica's response to a backup request: the last stable checkpoint whose state it has.
 *
 * @param executed the last executed sequence number. The replica triggers a checkpoint at or beyond it
 * @param certificate the checkpoint certificate in wire format, encoded as Base64
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record CertifiedCheckpoint(long executed, String certificate, CommitHorizon horizon) {
    public CertifiedCheckpoint {
        Objects.requireNonNull(horizon, "horizon");
    }

    public static CertifiedCheckpoint of(long executed, CheckpointCertificate checkpoint, CommitHorizon horizon) {
        return new CertifiedCheckpoint(executed, Base64.getEncoder().encodeToString(Codec.encode(checkpoint)), horizon);
    }

    /**
     * Decodes the certificate.
     *
     * @throws io.pbft.protocol.MalformedMessage if it is malformed
     */
    public CheckpointCertificate decodeCertificate() {
        return Codec.decodeCheckpointCertificate(Bytes.wrap(Base64.getDecoder().decode(certificate)));
    }
}

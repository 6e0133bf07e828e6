package io.pbft.protocol.message;

/** A batch with the certificate on which a replica based its COMMIT. */
public record PreparedBatch(PreparedCertificate certificate, Batch batch) {
    /** Prefers the higher view, because no certificate of a higher view contradicts a committed batch. */
    public PreparedBatch orHigherView(PreparedBatch other) {
        return other.certificate.view() > certificate.view() ? other : this;
    }
}

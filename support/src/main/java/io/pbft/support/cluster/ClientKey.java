package io.pbft.support.cluster;

import io.pbft.crypto.Bytes;

/** The identity that authenticates a status query. */
public record ClientKey(int id, Bytes privateKey) {
    /** Omits the private key. */
    @Override
    public String toString() {
        return "client " + id;
    }
}

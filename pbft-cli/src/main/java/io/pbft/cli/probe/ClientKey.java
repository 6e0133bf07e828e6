package io.pbft.cli.probe;

import io.pbft.crypto.Bytes;

/** Who asks. */
public record ClientKey(int id, Bytes privateKey) {
    /** Never the key. */
    @Override
    public String toString() {
        return "client " + id;
    }
}

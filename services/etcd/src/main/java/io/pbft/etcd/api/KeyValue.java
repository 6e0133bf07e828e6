package io.pbft.etcd.api;

import io.pbft.crypto.Bytes;

/**
 * One version of a key.
 *
 * @param version the number of puts since the key was created
 * @param lease the ID of the attached lease, or 0
 */
public record KeyValue(Bytes key, long createRevision, long modRevision, long version, Bytes value, long lease) {
    /** Returns this version with a different value. */
    public KeyValue withValue(Bytes newValue) {
        return new KeyValue(key, createRevision, modRevision, version, newValue, lease);
    }
}

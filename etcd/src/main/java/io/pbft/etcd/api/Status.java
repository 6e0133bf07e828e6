package io.pbft.etcd.api;

/**
 * The state of the store.
 *
 * @param compactRevision the oldest revision that can be read, or -1 before the first compaction
 * @param dbSize the bytes that count against the storage quota
 */
public record Status(ResponseHeader header, long compactRevision, long dbSize) {}

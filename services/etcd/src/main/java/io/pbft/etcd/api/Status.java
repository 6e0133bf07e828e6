package io.pbft.etcd.api;

/**
 * The state of the store.
 *
 * @param compactRevision the oldest revision that can be read, or -1 before the first compaction
 * @param dbSize the bytes that count against the storage quota
 * @param hasLeader false if the cluster does not respond. The other values are then the last known ones
 */
public record Status(ResponseHeader header, long compactRevision, long dbSize, boolean hasLeader) {}

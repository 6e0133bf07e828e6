package io.pbft.etcd.core;

import io.pbft.etcd.api.ResponseHeader;

/** Creates response headers, and tracks the highest revision that is known to be committed. Not thread-safe. */
final class ResponseHeaders {
    /** A change of the cluster's primary does not concern etcd clients, so the term is constant. */
    private static final long TERM = 1;

    private final long clusterId;
    private final long memberId;
    private long latestRevision = 1;

    ResponseHeaders(long clusterId, long memberId) {
        this.clusterId = clusterId;
        this.memberId = memberId;
    }

    /** Returns the header for a committed revision, and records that revision. */
    ResponseHeader forRevision(long revision) {
        observeRevision(revision);
        return new ResponseHeader(clusterId, memberId, revision, TERM);
    }

    void observeRevision(long revision) {
        latestRevision = Math.max(latestRevision, revision);
    }

    long latestRevision() {
        return latestRevision;
    }
}

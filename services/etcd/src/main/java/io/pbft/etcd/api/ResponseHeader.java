package io.pbft.etcd.api;

/**
 * The header of every response.
 *
 * @param revision the revision of the store when the request took effect
 */
public record ResponseHeader(long clusterId, long memberId, long revision, long raftTerm) {
    /** Returns a header that has only a revision, as etcd uses for the responses inside a transaction. */
    public static ResponseHeader of(long revision) {
        return new ResponseHeader(0, 0, revision, 0);
    }
}

package io.pbft.etcd.api;

/**
 * The errors of the API, with their gRPC status codes. Clients compare the texts that start with "etcdserver:", so
 * these must match etcd's exactly.
 */
public enum EtcdError {
    EMPTY_KEY(3, "etcdserver: key is not provided"),
    KEY_NOT_FOUND(3, "etcdserver: key not found"),
    VALUE_PROVIDED(3, "etcdserver: value is provided"),
    LEASE_PROVIDED(3, "etcdserver: lease is provided"),
    TOO_MANY_OPS(3, "etcdserver: too many operations in txn request"),
    DUPLICATE_KEY(3, "etcdserver: duplicate key given in txn request"),
    INVALID_SORT_OPTION(3, "etcdserver: invalid sort option"),
    REQUEST_TOO_LARGE(3, "etcdserver: request is too large"),
    COMPACTED(11, "etcdserver: mvcc: required revision has been compacted"),
    FUTURE_REVISION(11, "etcdserver: mvcc: required revision is a future revision"),
    NO_SPACE(8, "etcdserver: mvcc: database space exceeded"),
    TOO_MANY_REQUESTS(8, "etcdserver: too many requests"),
    LEASE_NOT_FOUND(5, "etcdserver: requested lease not found"),
    LEASE_EXISTS(9, "etcdserver: lease already exists"),
    LEASE_TTL_TOO_LARGE(11, "etcdserver: too large lease TTL"),
    NO_LEADER(14, "etcdserver: no leader"),
    STOPPED(14, "etcdserver: server stopped"),
    /** The cluster did not reply in time. A write may or may not have taken effect. */
    TIMEOUT(14, "etcdserver: request timed out"),
    KEY_TOO_LONG(3, "pbft: a key may have at most 4000 bytes"),
    TOO_MANY_KEYS(
            8,
            "pbft: the request deletes or compares too many keys; split it into smaller ranges, or send each delete"
                    + " by itself after 'pbft upgrade activate --service etcd=3'"),
    TOO_MANY_LEASE_KEYS(8, "pbft: a lease may have at most 20000 keys; use several leases"),
    RESPONSE_TOO_LARGE(8, "pbft: the response is too large; set a limit and read the range in pages"),
    /** The write took effect, but a compaction removed the values for its response. */
    RESPONSE_COMPACTED(14, "pbft: the write succeeded, but a compaction removed the values for its response"),
    /** The write took effect, but its response does not fit into the front end's memory. */
    RESPONSE_DROPPED(8, "pbft: the write succeeded, but its response is too large to send"),
    /** The cluster rejected the request, for example because it does not run the etcd service. */
    REJECTED(14, "pbft: the cluster rejected the request");

    private final int code;
    private final String text;

    EtcdError(int code, String text) {
        this.code = code;
        this.text = text;
    }

    /** Returns the gRPC status code. */
    public int code() {
        return code;
    }

    public String text() {
        return text;
    }
}

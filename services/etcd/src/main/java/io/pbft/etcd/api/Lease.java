package io.pbft.etcd.api;

import io.pbft.crypto.Bytes;
import java.util.List;

/** The messages of etcd's Lease service. Times to live are in seconds. */
public final class Lease {
    private Lease() {}

    /** Creates a lease. If the ID is 0, the cluster chooses one. */
    public record LeaseGrantRequest(long ttl, long id) {}

    public record LeaseGrantResponse(ResponseHeader header, long id, long ttl) {}

    public record LeaseRevokeRequest(long id) {}

    public record LeaseRevokeResponse(ResponseHeader header) {}

    public record LeaseKeepAliveRequest(long id) {}

    /** The result of a renewal. The time to live is 0 if the lease does not exist. */
    public record LeaseKeepAliveResponse(ResponseHeader header, long id, long ttl) {}

    public record LeaseTimeToLiveRequest(long id, boolean keys) {}

    /** The state of a lease. The remaining time to live is -1 if the lease does not exist. */
    public record LeaseTimeToLiveResponse(
            ResponseHeader header, long id, long ttl, long grantedTtl, List<Bytes> keys) {}

    public record LeaseStatus(long id) {}

    public record LeaseLeasesResponse(ResponseHeader header, List<LeaseStatus> leases) {}
}

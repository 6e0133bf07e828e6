package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Lease.LeaseLeasesResponse;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeResponse;
import io.pbft.etcd.api.Lease.LeaseStatus;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveResponse;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Serves etcd's Lease service. Leases belong to the cluster, so any front end can renew any lease. Leases have no
 * history, so a list that spans several pages is not a snapshot. It does contain every entry that existed throughout
 * the call. Not thread-safe.
 */
public final class LeaseCalls {
    private final CallDispatcher dispatcher;
    private final ResponseHeaders headers;
    private final ResponseMemory memory;
    private final Renewals renewals;

    LeaseCalls(CallDispatcher dispatcher, ResponseHeaders headers, ResponseMemory memory) {
        this.dispatcher = dispatcher;
        this.headers = headers;
        this.memory = memory;
        this.renewals = new Renewals(dispatcher);
    }

    public void grant(LeaseGrantRequest request, Callback<LeaseGrantResponse> callback) {
        dispatcher.call(new Call.GrantLease(request.id(), request.ttl()), callback.forStep(result -> {
            Result.LeaseState lease = (Result.LeaseState) result;
            callback.succeed(
                    new LeaseGrantResponse(headers.forRevision(lease.revision()), lease.id(), lease.grantedTtl()));
        }));
    }

    public void revoke(LeaseRevokeRequest request, Callback<LeaseRevokeResponse> callback) {
        dispatcher.call(new Call.RevokeLease(request.id()), callback.forStep(result -> {
            Result.StoreStatus store = (Result.StoreStatus) result;
            callback.succeed(new LeaseRevokeResponse(headers.forRevision(store.revision())));
        }));
    }

    /** Renews a lease. The response is sent only after the cluster has executed the renewal. */
    public void keepAlive(LeaseKeepAliveRequest request, String connection, Callback<LeaseKeepAliveResponse> callback) {
        renewals.add(connection, request.id(), callback.forStep(result -> {
            Result.LeaseState lease = (Result.LeaseState) result;
            callback.succeed(
                    new LeaseKeepAliveResponse(headers.forRevision(lease.revision()), lease.id(), lease.grantedTtl()));
        }));
    }

    public void timeToLive(LeaseTimeToLiveRequest request, Callback<LeaseTimeToLiveResponse> callback) {
        ResponseMemory.Reservation reservation = memory.newReservation();
        readKeys(request, new ArrayList<>(), reservation, callback.after(reservation::release));
    }

    private void readKeys(
            LeaseTimeToLiveRequest request,
            List<Bytes> keys,
            ResponseMemory.Reservation reservation,
            Callback<LeaseTimeToLiveResponse> callback) {
        Bytes from = keys.isEmpty() ? Bytes.EMPTY : KeyRange.keyPlusZeroByte(keys.get(keys.size() - 1));
        dispatcher.call(new Call.TimeToLive(request.id(), request.keys(), from), callback.forStep(result -> {
            Result.LeaseState lease = (Result.LeaseState) result;
            keys.addAll(lease.keys());
            if (lease.hasMoreKeys()) {
                long bytes = lease.keys().stream()
                        .mapToLong(key -> ResponseMemory.ITEM_BYTES + key.size())
                        .sum();
                reservation.addThen(bytes, callback, () -> readKeys(request, keys, reservation, callback));
            } else {
                callback.succeed(new LeaseTimeToLiveResponse(
                        headers.forRevision(lease.revision()),
                        lease.id(),
                        lease.ttl(),
                        lease.grantedTtl(),
                        lease.ttl() < 0 ? List.of() : keys));
            }
        }));
    }

    /** Lists all leases in the order of their expiry. */
    public void list(Callback<LeaseLeasesResponse> callback) {
        ResponseMemory.Reservation reservation = memory.newReservation();
        readLeases(new ArrayList<>(), reservation, callback.after(reservation::release));
    }

    private void readLeases(
            List<Result.LeaseDeadline> leases,
            ResponseMemory.Reservation reservation,
            Callback<LeaseLeasesResponse> callback) {
        long from = leases.isEmpty() ? 0 : leases.get(leases.size() - 1).id() + 1;
        dispatcher.call(new Call.ListLeases(from), callback.forStep(result -> {
            Result.LeaseList page = (Result.LeaseList) result;
            leases.addAll(page.leases());
            if (page.hasMoreLeases()) {
                long bytes = (long) ResponseMemory.ITEM_BYTES * page.leases().size();
                reservation.addThen(bytes, callback, () -> readLeases(leases, reservation, callback));
            } else {
                List<LeaseStatus> ids = leases.stream()
                        .sorted(Comparator.comparingLong(Result.LeaseDeadline::deadlineMillis))
                        .map(lease -> new LeaseStatus(lease.id()))
                        .toList();
                callback.succeed(new LeaseLeasesResponse(headers.forRevision(page.revision()), ids));
            }
        }));
    }
}

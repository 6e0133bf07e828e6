package io.pbft.etcd.rpc;

import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.Kv.CompactionRequest;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseTimeToLiveRequest;
import io.pbft.etcd.rpc.AdminServices.AlarmRequest;
import io.pbft.etcd.rpc.AdminServices.Empty;
import io.pbft.etcd.rpc.Elections.CampaignRequest;
import io.pbft.etcd.rpc.Elections.LeaderRequest;
import io.pbft.etcd.rpc.Elections.ProclaimRequest;
import io.pbft.etcd.rpc.Elections.ResignRequest;
import io.pbft.etcd.rpc.Locks.LockRequest;
import io.pbft.etcd.rpc.Locks.UnlockRequest;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Finds the supported methods by their gRPC path or their path in the JSON gateway. Thread-safe. */
public final class Methods {
    private final Map<String, Method> byGrpcPath = new HashMap<>();
    private final Map<String, Method> byGatewayPath = new HashMap<>();

    public Methods(Etcd etcd, Members members) {
        addKvWatchAndLease(etcd);
        addLocksAndElections(new Locks(etcd), new Elections(etcd));
        addAdministration(new AdminServices(etcd, members));
    }

    /** Returns the method for a path such as {@code /etcdserverpb.KV/Put}. */
    public @Nullable Method findByGrpcPath(String path) {
        return byGrpcPath.get(path);
    }

    /** Returns the method for a path such as {@code kv/put}, which follows the gateway's version prefix. */
    public @Nullable Method findByGatewayPath(String path) {
        return byGatewayPath.get(path);
    }

    private void addKvWatchAndLease(Etcd etcd) {
        add("etcdserverpb.KV/Range", unary(RangeRequest.class, etcd::range), "kv/range");
        add("etcdserverpb.KV/Put", unary(PutRequest.class, etcd::put), "kv/put");
        add("etcdserverpb.KV/DeleteRange", unary(DeleteRangeRequest.class, etcd::deleteRange), "kv/deleterange");
        add("etcdserverpb.KV/Txn", unary(TxnRequest.class, etcd::txn), "kv/txn");
        add("etcdserverpb.KV/Compact", unary(CompactionRequest.class, etcd::compact), "kv/compaction");
        add(
                "etcdserverpb.Watch/Watch",
                new Method(Method.Kind.OPEN_ENDED_STREAM, WatchCall.Request.class, call -> WatchCall.start(etcd, call)),
                "watch");
        add("etcdserverpb.Lease/LeaseGrant", unary(LeaseGrantRequest.class, etcd::leaseGrant), "lease/grant");
        add(
                "etcdserverpb.Lease/LeaseRevoke",
                unary(LeaseRevokeRequest.class, etcd::leaseRevoke),
                "lease/revoke",
                "kv/lease/revoke");
        add(
                "etcdserverpb.Lease/LeaseKeepAlive",
                method(
                        Method.Kind.PAIRED_STREAM,
                        LeaseKeepAliveRequest.class,
                        (request, call) -> etcd.leaseKeepAlive(request, call.connectionId())),
                "lease/keepalive");
        add(
                "etcdserverpb.Lease/LeaseTimeToLive",
                unary(LeaseTimeToLiveRequest.class, etcd::leaseTimeToLive),
                "lease/timetolive",
                "kv/lease/timetolive");
        add("etcdserverpb.Lease/LeaseLeases", unary(etcd::leaseLeases), "lease/leases", "kv/lease/leases");
    }

    private void addLocksAndElections(Locks locks, Elections elections) {
        add("v3lockpb.Lock/Lock", method(Method.Kind.UNARY, LockRequest.class, locks::lock), "lock/lock");
        add("v3lockpb.Lock/Unlock", unary(UnlockRequest.class, locks::unlock), "lock/unlock");
        add(
                "v3electionpb.Election/Campaign",
                method(Method.Kind.UNARY, CampaignRequest.class, elections::campaign),
                "election/campaign");
        add("v3electionpb.Election/Proclaim", unary(ProclaimRequest.class, elections::proclaim), "election/proclaim");
        add("v3electionpb.Election/Leader", unary(LeaderRequest.class, elections::leader), "election/leader");
        add(
                "v3electionpb.Election/Observe",
                method(Method.Kind.SUBSCRIPTION, LeaderRequest.class, elections::observe),
                "election/observe");
        add("v3electionpb.Election/Resign", unary(ResignRequest.class, elections::resign), "election/resign");
    }

    private void addAdministration(AdminServices admin) {
        add(
                "etcdserverpb.Cluster/MemberList",
                method(Method.Kind.UNARY, Empty.class, (request, call) -> admin.members(call.clientUrl())),
                "cluster/member/list");
        add("etcdserverpb.Maintenance/Status", unary(admin::status), "maintenance/status");
        add("etcdserverpb.Maintenance/Alarm", unary(AlarmRequest.class, admin::alarm), "maintenance/alarm");
        add("etcdserverpb.Maintenance/Defragment", unary(admin::headerOnly), "maintenance/defragment");
        add("etcdserverpb.Auth/AuthStatus", unary(admin::authStatus), "auth/status");
        add("etcdserverpb.Auth/Authenticate", unary(admin::authenticate), "auth/authenticate");
        add("etcdserverpb.Auth/AuthDisable", unary(admin::headerOnly), "auth/disable");
        add("etcdserverpb.Auth/UserList", unary(admin::headerOnly), "auth/user/list");
        add("etcdserverpb.Auth/RoleList", unary(admin::headerOnly), "auth/role/list");
        add("grpc.health.v1.Health/Check", unary(admin::health));
    }

    private void add(String name, Method method, String... gatewayPaths) {
        byGrpcPath.put("/" + name, method);
        for (String path : gatewayPaths) {
            byGatewayPath.put(path, method);
        }
    }

    private static Method unary(Supplier<CompletableFuture<?>> handler) {
        return unary(Empty.class, request -> handler.get());
    }

    private static <R> Method unary(Class<R> type, Function<R, CompletableFuture<?>> handler) {
        return method(Method.Kind.UNARY, type, (request, call) -> handler.apply(request));
    }

    private static <R> Method method(
            Method.Kind kind, Class<R> type, BiFunction<R, Call, CompletableFuture<?>> handler) {
        return new Method(kind, type, call -> request -> handler.apply(type.cast(request), call));
    }
}

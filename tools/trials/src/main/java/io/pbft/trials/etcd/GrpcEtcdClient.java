package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.benchmarks.rival.EtcdDriver;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.api.Lease;
import io.pbft.etcd.api.Watch;
import io.pbft.etcd.wire.GatewayJson;
import io.pbft.etcd.wire.Protobuf;
import java.io.ByteArrayOutputStream;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.StatusRuntimeException;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;

/**
 * Calls an etcd server with grpc-java. It translates messages with the front end's own codecs. A mistake in them still
 * appears as a difference, because etcd receives the same bytes and its responses are decoded in the same way.
 */
final class GrpcEtcdClient implements EtcdClient, AutoCloseable {
    private static final int CALL_SECONDS_MAX = 60;

    private record Method(String name, Class<?> request, Class<?> response) {}

    private record Empty() {}

    private record WatchCreateMessage(Watch.WatchCreateRequest createRequest) {}

    private static final Method WATCH = new Method("Watch/Watch", WatchCreateMessage.class, Watch.WatchResponse.class);
    private static final Map<String, Method> METHODS = Map.of(
            "kv/range", new Method("KV/Range", Kv.RangeRequest.class, Kv.RangeResponse.class),
            "kv/put", new Method("KV/Put", Kv.PutRequest.class, Kv.PutResponse.class),
            "kv/deleterange", new Method("KV/DeleteRange", Kv.DeleteRangeRequest.class, Kv.DeleteRangeResponse.class),
            "kv/txn", new Method("KV/Txn", Kv.TxnRequest.class, Kv.TxnResponse.class),
            "kv/compaction", new Method("KV/Compact", Kv.CompactionRequest.class, Kv.CompactionResponse.class),
            "lease/grant",
                    new Method("Lease/LeaseGrant", Lease.LeaseGrantRequest.class, Lease.LeaseGrantResponse.class),
            "lease/revoke",
                    new Method("Lease/LeaseRevoke", Lease.LeaseRevokeRequest.class, Lease.LeaseRevokeResponse.class),
            "lease/keepalive",
                    new Method(
                            "Lease/LeaseKeepAlive",
                            Lease.LeaseKeepAliveRequest.class,
                            Lease.LeaseKeepAliveResponse.class),
            "lease/timetolive",
                    new Method(
                            "Lease/LeaseTimeToLive",
                            Lease.LeaseTimeToLiveRequest.class,
                            Lease.LeaseTimeToLiveResponse.class),
            "lease/leases", new Method("Lease/LeaseLeases", Empty.class, Lease.LeaseLeasesResponse.class));

    private final ManagedChannel channel;

    GrpcEtcdClient(String url) {
        URI server = URI.create(url);
        channel = NettyChannelBuilder.forAddress(new InetSocketAddress(server.getHost(), server.getPort()))
                .usePlaintext()
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .build();
    }

    @Override
    public JsonNode call(String path, JsonNode request) {
        Method method = Objects.requireNonNull(METHODS.get(path), path);
        try {
            return decode(method, ClientCalls.blockingUnaryCall(newCall(method), encode(method, request)));
        } catch (StatusRuntimeException e) {
            return Http.JSON
                    .createObjectNode()
                    .put("code", e.getStatus().getCode().value())
                    .put("message", e.getStatus().getDescription());
        }
    }

    @Override
    public Stream<JsonNode> watch(JsonNode request) {
        ClientCall<byte[], byte[]> call = newCall(WATCH);
        Iterator<byte[]> responses = ClientCalls.blockingServerStreamingCall(call, encode(WATCH, request));
        return Stream.iterate(responses.next(), previous -> responses.next())
                .map(response -> decode(WATCH, response))
                .onClose(() -> call.cancel("the round has ended", null));
    }

    private ClientCall<byte[], byte[]> newCall(Method method) {
        return channel.newCall(
                EtcdDriver.unaryMethod("etcdserverpb." + method.name()),
                CallOptions.DEFAULT.withDeadlineAfter(CALL_SECONDS_MAX, TimeUnit.SECONDS));
    }

    private static byte[] encode(Method method, JsonNode request) {
        GatewayJson.Reader json = new GatewayJson.Reader(request.toString().getBytes(StandardCharsets.UTF_8));
        return Protobuf.encode(Objects.requireNonNull(json.next(method.request())), 0);
    }

    private static JsonNode decode(Method method, byte[] response) {
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        GatewayJson.write(Protobuf.decode(method.response(), response, 0, response.length), json);
        return Http.parse(json.toString(StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        channel.shutdownNow();
    }
}

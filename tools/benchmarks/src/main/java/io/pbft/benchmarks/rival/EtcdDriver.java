package io.pbft.benchmarks.rival;

import io.pbft.benchmarks.Driver;
import io.pbft.crypto.Bytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;

/**
 * Drives etcd through its native gRPC API, with one connection per identity and any number of concurrent calls on each.
 *
 * <p>The client shares the CPUs with the servers, so it does as little as possible. It neither parses responses nor
 * hands them to a different thread. It uses the copy of grpc-java that Apache Ratis ships, which cannot conflict with
 * pbft's version of Netty.
 */
public final class EtcdDriver implements Driver {
    private static final MethodDescriptor<byte[], byte[]> PUT = unaryMethod("etcdserverpb.KV/Put");
    private static final MethodDescriptor<byte[], byte[]> RANGE = unaryMethod("etcdserverpb.KV/Range");

    private final List<ManagedChannel> channels = new ArrayList<>();
    private volatile int activeClientCount = 1;

    /** @param port the client port of a member, preferably the leader because it need not forward writes */
    public EtcdDriver(int port, int activeClientCount) {
        for (int i = 0; i < activeClientCount; i++) {
            channels.add(NettyChannelBuilder.forAddress(new InetSocketAddress("127.0.0.1", port))
                    .usePlaintext()
                    .directExecutor()
                    .disableRetry()
                    .build());
        }
    }

    @Override
    public void prepare(int workers, int activeClients) {
        activeClientCount = activeClients;
        put(0, Bytes.EMPTY).join();
    }

    @Override
    public CompletableFuture<?> put(int worker, Bytes key, Bytes value) {
        return call(worker, PUT, encodeMessage(key.toByteArray(), value.toByteArray()));
    }

    @Override
    public CompletableFuture<?> read(int worker, Bytes key) {
        return call(worker, RANGE, encodeMessage(key.toByteArray()));
    }

    @Override
    public void close() {
        channels.forEach(ManagedChannel::shutdownNow);
    }

    /** Encodes a protobuf message whose fields 1, 2 and so on are the given byte strings. */
    private static byte[] encodeMessage(byte[]... fields) {
        int size = 0;
        for (int i = 0; i < fields.length; i++) {
            size += CodedOutputStream.computeByteArraySize(i + 1, fields[i]);
        }
        byte[] message = new byte[size];
        CodedOutputStream out = CodedOutputStream.newInstance(message);
        try {
            for (int i = 0; i < fields.length; i++) {
                out.writeByteArray(i + 1, fields[i]);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return message;
    }

    private CompletableFuture<?> call(int worker, MethodDescriptor<byte[], byte[]> method, byte[] request) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        ClientCalls.asyncUnaryCall(
                channels.get(worker % activeClientCount).newCall(method, CallOptions.DEFAULT),
                request,
                new StreamObserver<byte[]>() {
                    @Override
                    public void onNext(byte[] response) {
                        // The status that follows the response reports the outcome.
                    }

                    @Override
                    public void onError(Throwable failure) {
                        done.completeExceptionally(failure);
                    }

                    @Override
                    public void onCompleted() {
                        done.complete(null);
                    }
                });
        return done;
    }

    /** Describes a method whose messages are passed as bytes. */
    public static MethodDescriptor<byte[], byte[]> unaryMethod(String name) {
        MethodDescriptor.Marshaller<byte[]> bytes = new MethodDescriptor.Marshaller<>() {
            @Override
            public InputStream stream(byte[] message) {
                return new ByteArrayInputStream(message);
            }

            @Override
            public byte[] parse(InputStream stream) {
                try {
                    return stream.readNBytes(stream.available());
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        };
        return MethodDescriptor.newBuilder(bytes, bytes)
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName(name)
                .build();
    }
}

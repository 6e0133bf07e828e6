package io.pbft.etcd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.util.ReferenceCountUtil;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.rpc.Method;
import io.pbft.transport.BufferLimit;
import java.util.AbstractList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks that a client is not left waiting after an error in the server, such as a lack of memory. */
class ServerCallTest {
    record Request() {}

    record Response(List<ResponseHeader> headers) {}

    private static final Response UNENCODABLE = new Response(new AbstractList<>() {
        @Override
        public ResponseHeader get(int index) {
            throw new Error("thrown by a test");
        }

        @Override
        public int size() {
            return 1;
        }
    });

    private final EmbeddedChannel channel = new EmbeddedChannel();

    private final BufferLimit limit = new BufferLimit(1 << 20);

    private GatewayCall start(Method.Kind kind, Method.Handler handler) {
        Method method = new Method(kind, Request.class, call -> handler);
        ServerContext endpoint = new ServerContext(mock(ClusterEtcd.class), null, null, null);
        GatewayCall call = new GatewayCall(endpoint, limit.openAccount(channel), method, new byte[0], () -> {});
        channel.eventLoop().execute(call::advance);
        channel.runPendingTasks();
        return call;
    }

    private void assertInternalError() {
        FullHttpResponse response = channel.readOutbound();
        assertThat(response).isNotNull();
        assertThat(response.content().toString(UTF_8)).contains("pbft: internal error");
    }

    @ParameterizedTest
    @EnumSource(names = {"UNARY", "PAIRED_STREAM"})
    void errorWhileEncodingAResponseEndsTheCall(Method.Kind kind) {
        start(kind, request -> completedFuture(UNENCODABLE));
        assertInternalError();
    }

    @Test
    void requestCountsUntilItsCallEnds() {
        GatewayCall call = start(Method.Kind.UNARY, request -> new CompletableFuture<>());
        assertThat(limit.totalBytes()).isPositive();
        call.endWithoutStatus();
        assertThat(limit.totalBytes()).isZero();
    }

    @Test
    void closingConnectionEncodesNoFurtherEvent() {
        GatewayCall call = start(Method.Kind.OPEN_ENDED_STREAM, request -> completedFuture(null));
        call.send(new Response(List.of()), () -> {});
        call.account.add(2 << 20);
        channel.runPendingTasks();
        assertThat(channel.outboundMessages()).isEmpty();
    }

    @Test
    void errorWhileEncodingAnEventEndsTheStream() {
        start(Method.Kind.OPEN_ENDED_STREAM, request -> completedFuture(null)).send(UNENCODABLE, () -> {});
        channel.runPendingTasks();
        assertInternalError();
    }

    /** A watch that continued after a lost response would miss events without noticing. */
    @ParameterizedTest
    @EnumSource(names = {"UNARY", "OPEN_ENDED_STREAM"})
    void failedWriteClosesTheConnection(Method.Kind kind) {
        channel.pipeline().addLast(new ChannelOutboundHandlerAdapter() {
            @Override
            public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
                ReferenceCountUtil.release(message);
                promise.setFailure(new OutOfMemoryError("thrown by a test"));
            }
        });
        start(kind, request -> completedFuture(new Response(List.of())));
        assertThat(channel.isOpen()).isFalse();
    }
}

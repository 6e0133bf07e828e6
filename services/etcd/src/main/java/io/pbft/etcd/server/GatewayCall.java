package io.pbft.etcd.server;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.CompositeByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.pbft.etcd.rpc.Method;
import io.pbft.etcd.rpc.RpcException;
import io.pbft.etcd.wire.GatewayJson;
import io.pbft.etcd.wire.Protobuf;
import io.pbft.transport.BufferLimit;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * A call through the JSON gateway. The request body contains all of the call's requests. A stream's response has one
 * line per message, which is an object with the field {@code result} or {@code error}.
 */
final class GatewayCall extends ServerCall {
    private final boolean singleRequest;
    private final int bodyBytes;
    private final Runnable onResponseWritten;

    /** Null after the last request, because the parser retains the body and two copies of its longest string. */
    private GatewayJson.@Nullable Reader requests;

    private boolean hadRequest;
    private boolean streaming;

    /** @param onResponseWritten runs when the response is completely written */
    GatewayCall(
            ServerContext endpoint,
            BufferLimit.Account account,
            Method method,
            byte[] body,
            Runnable onResponseWritten) {
        super(endpoint, account, method);
        this.requests = new GatewayJson.Reader(body);
        this.onResponseWritten = onResponseWritten;
        this.singleRequest = method.kind().hasSingleRequest();
        this.bodyBytes = body.length;
        hold(bodyBytes);
    }

    @Override
    @Nullable
    Object nextRequest(Class<?> type) {
        if (requests == null) {
            return null;
        }
        Object request = requests.next(type);
        if (request == null || singleRequest) {
            requests = null;
            hold(-bodyBytes);
        }
        if (request == null && !hadRequest) {
            // As in etcd, an empty body is a request with default values.
            request = Protobuf.decode(type, new byte[0], 0, 0);
        }
        hadRequest = true;
        if (request != null) {
            int size = Protobuf.size(request);
            if (size > MESSAGE_BYTES_MAX) {
                throw tooLargeException(size);
            }
            admit(size);
        }
        return request;
    }

    @Override
    boolean requestsEnded() {
        return true;
    }

    @Override
    ChannelFuture write(Object response) {
        ByteBuf line = json("{\"result\":", response, "}\n");
        if (!streaming) {
            streaming = true;
            HttpResponse head = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
            head.headers().set(HttpHeaderNames.CONTENT_TYPE, HttpHeaderValues.APPLICATION_JSON);
            HttpUtil.setTransferEncodingChunked(head, true);
            account.channel.write(head);
        }
        return writeContent(new DefaultHttpContent(line));
    }

    @Override
    void writeUnaryResponse(Object response) {
        writeLast(response(HttpResponseStatus.OK, json("", response, "")));
    }

    @Override
    void writeStatus(@Nullable RpcException error) {
        if (error == null) {
            writeLast(streaming ? LastHttpContent.EMPTY_LAST_CONTENT : response(HttpResponseStatus.OK, utf8("")));
        } else {
            writeLast(streaming ? new DefaultLastHttpContent(streamError(error)) : errorResponse(error));
        }
    }

    private void writeLast(LastHttpContent last) {
        writeContent(last).addListener(written -> onResponseWritten.run());
    }

    private ChannelFuture writeContent(HttpContent content) {
        int size = content.content().readableBytes();
        // A write can fail without affecting the socket, for example if direct memory is exhausted.
        return account.addUntilDone(size, account.channel.writeAndFlush(content))
                .addListener(ChannelFutureListener.CLOSE_ON_FAILURE);
    }

    /** etcd's builds differ in the fields of an error, and clients read either set, so both are present. */
    static FullHttpResponse errorResponse(RpcException error) {
        return response(
                HttpResponseStatus.valueOf(error.code().httpStatus()),
                utf8(errorJson(error).put("error", error.text()).toString()));
    }

    private static ByteBuf streamError(RpcException error) {
        int http = error.code().httpStatus();
        ObjectNode status = errorJson(error)
                .put("grpc_code", error.code().number())
                .put("http_code", http)
                .put("http_status", HttpResponseStatus.valueOf(http).reasonPhrase());
        return utf8("{\"error\":" + status + "}\n");
    }

    private static ObjectNode errorJson(RpcException error) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("code", error.code().number())
                .put("message", error.text());
    }

    static FullHttpResponse response(HttpResponseStatus status, ByteBuf json) {
        FullHttpResponse response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, status, json);
        response.headers().set(HttpHeaderNames.CONTENT_TYPE, HttpHeaderValues.APPLICATION_JSON);
        HttpUtil.setContentLength(response, json.readableBytes());
        return response;
    }

    /** Leaves the text in the generator's blocks, because joining them would double the memory of a large response. */
    private static ByteBuf json(String before, Object message, String after) {
        CompositeByteBuf text = Unpooled.compositeBuffer(Integer.MAX_VALUE).addComponent(true, utf8(before));
        GatewayJson.write(message, new OutputStream() {
            @Override
            public void write(int value) {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] block, int offset, int length) {
                text.addComponent(true, Unpooled.copiedBuffer(block, offset, length));
            }
        });
        return text.addComponent(true, utf8(after));
    }

    private static ByteBuf utf8(String text) {
        return Unpooled.wrappedBuffer(text.getBytes(StandardCharsets.UTF_8));
    }
}

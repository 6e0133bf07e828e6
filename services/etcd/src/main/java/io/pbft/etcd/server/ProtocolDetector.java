package io.pbft.etcd.server;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.pbft.transport.BufferLimit;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Chooses the protocol from the first bytes of a connection, and replaces itself with that protocol's handlers. */
final class ProtocolDetector extends ByteToMessageDecoder {
    private static final String HTTP2_PREFACE = "PRI ";
    private static final byte TLS_HANDSHAKE = 22;

    private final ServerContext endpoint;
    private final BufferLimit.Account account;

    ProtocolDetector(ServerContext endpoint, BufferLimit.Account account) {
        this.account = account;
        this.endpoint = endpoint;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        if (in.readableBytes() < HTTP2_PREFACE.length()) {
            return;
        }
        if (in.getByte(in.readerIndex()) == TLS_HANDSHAKE) {
            // The HTTP decoder would wait for the end of a line, so the client would only fail by a timeout.
            in.skipBytes(in.readableBytes());
            context.close();
            return;
        }
        boolean http2 = in.toString(in.readerIndex(), HTTP2_PREFACE.length(), StandardCharsets.US_ASCII)
                .equals(HTTP2_PREFACE);
        List<ChannelHandler> handlers = http2
                ? List.of(GrpcConnection.newHandler(endpoint, account))
                : GatewayConnection.newHandlers(endpoint, account);
        for (int i = handlers.size() - 1; i >= 0; i--) {
            context.pipeline().addAfter(context.name(), null, handlers.get(i));
        }
        context.pipeline().remove(this);
    }
}

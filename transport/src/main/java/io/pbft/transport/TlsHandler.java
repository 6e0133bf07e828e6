package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;

/**
 * Netty's TLS handler for one connection, confined to the channel's event loop.
 *
 * <p>It suppresses exceptions after the channel has closed. No handler is left to receive them, so Netty would log a
 * warning for every unauthenticated peer.
 */
final class TlsHandler extends SslHandler {
    /** The size of a record's type, version and length fields (RFC 8446, section 5.1). */
    private static final int RECORD_HEADER_BYTES = 5;

    private static final int SHORT_RECORD_BYTES_MAX = 1 << 10;

    private static final Pattern ALERT = Pattern.compile("Received fatal alert: (\\w+)");
    static final String UNKNOWN_KEY_ALERT = "certificate_unknown";

    /** Events that this handler fires for alerts from the peer. */
    enum Alert {
        /** The peer does not trust this node's key. After the dialler's handshake, a third party cannot forge this. */
        KEY_REJECTED
    }

    /** Completes with the name of the fatal alert that the peer sends, if it sends one. */
    final CompletableFuture<String> receivedAlert = new CompletableFuture<>();

    TlsHandler(SSLEngine engine, Executor tasks) {
        super(engine, false, tasks);
        // Reads usually end inside a record. Discard consumed bytes immediately, or the buffer would keep growing.
        setDiscardAfterReads(1);
    }

    /**
     * Skips close_notify before the handshake has finished. If the handshake failed while Netty was sending it, Netty
     * would complete a promise twice and log that.
     */
    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) throws Exception {
        if (handshakeFuture().isSuccess()) {
            super.close(context, promise);
        } else {
            context.close(promise);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) throws Exception {
        // The JDK exposes the alert only in the message of its exception.
        Matcher alert = ALERT.matcher(cause.getCause() instanceof SSLException ssl ? ssl.toString() : "");
        if (alert.find()) {
            receivedAlert.complete(alert.group(1));
            if (alert.group(1).equals(UNKNOWN_KEY_ALERT)) {
                context.fireUserEventTriggered(Alert.KEY_REJECTED);
            }
        }
        if (context.channel().isOpen()) {
            super.exceptionCaught(context, cause);
        }
    }

    /**
     * Copies a long record to the heap for decryption. The JDK passes a direct buffer to the cipher in pieces through
     * temporary arrays. The cipher collects those in a buffer, which it then also wipes after every later record. A
     * record is copied only once it is complete, and is released after this call.
     */
    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws SSLException {
        int size = completeRecordBytes(in);
        if (size <= SHORT_RECORD_BYTES_MAX || !handshakeFuture().isSuccess()) {
            super.decode(context, in, out);
            return;
        }
        ByteBuf record = context.alloc().heapBuffer(size);
        try {
            super.decode(context, record.writeBytes(in, in.readerIndex(), size), out);
        } finally {
            int taken = record.readerIndex();
            record.release();
            in.skipBytes(taken);
        }
    }

    /** Returns the size of the next record according to its header, or 0 if the record is incomplete. */
    private static int completeRecordBytes(ByteBuf in) {
        if (in.readableBytes() < RECORD_HEADER_BYTES) {
            return 0;
        }
        int size = RECORD_HEADER_BYTES + in.getUnsignedShort(in.readerIndex() + RECORD_HEADER_BYTES - Short.BYTES);
        return size <= in.readableBytes() ? size : 0;
    }
}

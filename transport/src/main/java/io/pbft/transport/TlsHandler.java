package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import java.util.List;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;

/**
 * Netty's TLS on one connection. NOT thread-safe: lives on its channel's event loop.
 *
 * <p>Keeps to itself what fails after the channel has closed: by then nobody is left in the pipeline to take it, and
 * Netty would log a warning for each stranger.
 */
final class TlsHandler extends SslHandler {
    /** Type, version and length (RFC 8446, section 5.1). */
    private static final int RECORD_HEAD_BYTES = 5;

    private static final int SHORT_RECORD_BYTES_MAX = 1 << 10;

    /** Events that this handler fires for alerts from the peer. */
    enum Alert {
        /** The peer does not trust this node's key. After the dialler's handshake, a third party cannot forge this. */
        KEY_REJECTED
    }

    TlsHandler(SSLEngine engine, Executor tasks) {
        super(engine, false, tasks);
        // A read mostly ends within a record. What lies before that goes at once, or the buffer would grow with each
        // read.
        setDiscardAfterReads(1);
    }

    /**
     * Before the handshake has ended there is nobody to say goodbye to. Netty would try, and where the handshake fails
     * meanwhile it would complete one promise twice, and log that.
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
        if (cause.getCause() instanceof SSLException alert
                && String.valueOf(alert.getMessage()).contains("Received fatal alert: certificate_unknown")) {
            context.fireUserEventTriggered(Alert.KEY_REJECTED);
        }
        if (context.channel().isOpen()) {
            super.exceptionCaught(context, cause);
        }
    }

    /**
     * A long record is deciphered in an array. From a socket's direct buffer the JDK would hand it to the cipher in pieces,
     * through new arrays, and the cipher would gather these, and wipe what it gathered them in after each later record too.
     * A record goes into the heap only once it is whole, and for this call.
     */
    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws SSLException {
        int size = wholeRecordBytes(in);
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

    /** Of the next record, by what its head says; 0 while a part of it is missing. */
    private static int wholeRecordBytes(ByteBuf in) {
        if (in.readableBytes() < RECORD_HEAD_BYTES) {
            return 0;
        }
        int size = RECORD_HEAD_BYTES + in.getUnsignedShort(in.readerIndex() + RECORD_HEAD_BYTES - Short.BYTES);
        return size <= in.readableBytes() ? size : 0;
    }
}

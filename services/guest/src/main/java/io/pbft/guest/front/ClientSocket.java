package io.pbft.guest.front;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelProgressiveFuture;
import io.netty.channel.ChannelProgressiveFutureListener;
import io.netty.channel.ChannelPromise;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.SocketChannel;
import io.pbft.transport.BufferLimit;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;

/** A client's socket, with its backpressure and graceful close. Confined to the channel's event loop. */
final class ClientSocket {
    /** The unwritten output above which no more is fetched from the guest. */
    private static final int UNSENT_BYTES_MAX = 256 << 10;

    /** Every connection may buffer one read, even if the forwarder's limit for input is reached. */
    private static final int READ_BYTES_MAX = 8 << 10;

    private static final int READS_PER_TURN = 16;

    /** How long a closed connection waits for its client to read more output or to close its side. */
    private static final long LINGER_MILLIS = 30_000;

    final int connectionId;
    private final SocketChannel channel;
    private final BufferLimit.Account account;
    private final LongSupplier clockMillis;
    private final Runnable onOutputEnded;
    private boolean outputEndRequested;
    private boolean outputEnded;
    private boolean inputEnded;
    private boolean closing;
    private long lastProgressMillis;

    private final ChannelProgressiveFutureListener writeProgressListener = new ChannelProgressiveFutureListener() {
        @Override
        public void operationProgressed(ChannelProgressiveFuture write, long written, long total) {
            lastProgressMillis = clockMillis.getAsLong();
        }

        @Override
        public void operationComplete(ChannelProgressiveFuture write) {
            if (!write.isSuccess()) {
                // Later output must not follow a gap.
                close();
            }
        }
    };

    ClientSocket(
            int connectionId,
            SocketChannel channel,
            BufferLimit buffers,
            LongSupplier clockMillis,
            Runnable onOutputEnded) {
        this.connectionId = connectionId;
        this.channel = channel;
        this.account = buffers.openAccount(channel, this::close);
        this.clockMillis = clockMillis;
        this.onOutputEnded = onOutputEnded;
        channel.config()
                .setTcpNoDelay(true)
                .setAllowHalfClosure(true)
                .setRecvByteBufAllocator(
                        new FixedRecvByteBufAllocator(READ_BYTES_MAX).maxMessagesPerRead(READS_PER_TURN))
                .setWriteBufferWaterMark(new WriteBufferWaterMark(UNSENT_BYTES_MAX, UNSENT_BYTES_MAX));
    }

    void onInputEnded() {
        inputEnded = true;
    }

    void setReading(boolean wantsInput) {
        channel.config().setAutoRead(!inputEnded && (wantsInput || closing));
    }

    void send(ByteBuffer data) {
        ChannelPromise written = channel.newProgressivePromise().addListener(writeProgressListener);
        account.addUntilDone(data.remaining(), channel.write(Unpooled.wrappedBuffer(data), written));
    }

    void flush() {
        channel.flush();
    }

    /** Ends the output after all data is written. An immediate shutdown would discard the unwritten data. */
    void endOutput() {
        if (!outputEndRequested) {
            outputEndRequested = true;
            channel.write(Unpooled.EMPTY_BUFFER).addListener(written -> {
                if (written.isSuccess()) {
                    outputEnded = true;
                    channel.shutdownOutput();
                    onOutputEnded.run();
                }
            });
        }
    }

    /** Starts a graceful close. Input is discarded until its end, because unread input would cause a reset. */
    void beginClose() {
        endOutput();
        closing = true;
        lastProgressMillis = clockMillis.getAsLong();
    }

    boolean isBlocked() {
        return !outputEnded && !channel.isWritable();
    }

    /** Returns whether a graceful close has completed or timed out. */
    boolean isFinished() {
        return closing && ((outputEnded && inputEnded) || clockMillis.getAsLong() - lastProgressMillis > LINGER_MILLIS);
    }

    /** Closes the socket, with a reset unless the client has been sent the complete output. */
    void close() {
        if (!outputEnded && channel.isOpen()) {
            channel.config().setSoLinger(0);
        }
        channel.close();
    }
}

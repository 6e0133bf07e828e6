package io.pbft.guest.front;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.Deque;

/** A client's socket and its unwritten output. Not thread-safe. */
final class ClientSocket {
    /** The unwritten output above which no more is fetched from the guest. */
    private static final int BLOCKED_BYTES = 256 << 10;

    /** How long a closed connection waits for its client to read more output or to close its side. */
    private static final long LINGER_MILLIS = 30_000;

    final int number;
    private final SocketChannel channel;
    private final SelectionKey key;
    private final Deque<ByteBuffer> output = new ArrayDeque<>();
    private long outputBytes;
    private boolean outputEnds;
    private boolean outputEnded;
    private boolean inputEnded;
    private boolean closing;
    private long progressMillis;

    ClientSocket(int number, SocketChannel channel, Selector selector) throws IOException {
        this.number = number;
        this.channel = channel;
        channel.configureBlocking(false);
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        this.key = channel.register(selector, SelectionKey.OP_READ);
    }

    void attach() {
        key.attach(this);
    }

    /** Returns the number of bytes read, or -1 at the end of the input. */
    int read(ByteBuffer buffer) throws IOException {
        int count = channel.read(buffer.clear());
        inputEnded = count < 0;
        return count;
    }

    void send(ByteBuffer data) {
        output.add(data);
        outputBytes += data.remaining();
    }

    void endOutput() {
        outputEnds = true;
    }

    /** Starts a graceful close. Input is discarded until its end, because unread input would cause a reset. */
    void beginClose(long nowMillis) {
        outputEnds = true;
        closing = true;
        progressMillis = nowMillis;
    }

    boolean isBlocked() {
        return outputBytes >= BLOCKED_BYTES;
    }

    /** Returns whether a graceful close has completed or timed out. */
    boolean isFinished(long nowMillis) {
        return closing && ((outputEnded && inputEnded) || nowMillis - progressMillis > LINGER_MILLIS);
    }

    /** Writes as much as the socket accepts, and selects the events to wait for. */
    void flush(boolean wantsInput, long nowMillis) throws IOException {
        for (ByteBuffer next = output.peek(); next != null; next = output.peek()) {
            int count = channel.write(next);
            outputBytes -= count;
            progressMillis = count > 0 ? nowMillis : progressMillis;
            if (next.hasRemaining()) {
                break;
            }
            output.remove();
        }
        if (outputEnds && !outputEnded && output.isEmpty()) {
            outputEnded = true;
            channel.shutdownOutput();
        }
        boolean reads = !inputEnded && (wantsInput || closing);
        key.interestOps((reads ? SelectionKey.OP_READ : 0) | (output.isEmpty() ? 0 : SelectionKey.OP_WRITE));
    }

    /** Closes the socket, with a reset unless the client has been sent the complete output. */
    void close() throws IOException {
        try (SocketChannel open = channel) {
            if (!outputEnded) {
                open.setOption(StandardSocketOptions.SO_LINGER, 0);
            }
        }
    }
}

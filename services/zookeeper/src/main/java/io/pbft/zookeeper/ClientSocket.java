package io.pbft.zookeeper;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A non-blocking client socket that reads and writes length-prefixed frames. Not thread-safe. */
final class ClientSocket {
    /**
     * The frame limit, which follows ZooKeeper's default {@code jute.maxbuffer}. A longer frame closes the connection.
     */
    static final int FRAME_BYTES_MAX = 0xfffff - 1;

    /** Reading from a client stops while this many bytes are waiting to be sent to it. */
    private static final int UNSENT_BYTES_MAX = 4 << 20;

    private static final int FIRST_BYTES = 1_024;

    final long number;
    final SelectionKey key;
    private final SocketChannel channel;
    private final ArrayDeque<ByteBuffer> unsent = new ArrayDeque<>();
    private long unsentBytes;
    private boolean ending;

    private final ByteBuffer head = ByteBuffer.allocate(Integer.BYTES);
    private byte[] frame = new byte[0];
    private int length = -1;
    private int filled;
    private boolean first = true;

    ClientSocket(long number, SocketChannel channel, SelectionKey key) {
        this.number = number;
        this.channel = channel;
        this.key = key;
    }

    /**
     * The result of one read.
     *
     * @param word a four-letter command that arrived instead of the first frame, or an empty string
     */
    record Incoming(List<byte[]> frames, String word) {}

    /**
     * Reads the available bytes and returns the frames that they complete.
     *
     * @param buffer scratch space, used only during this call
     * @throws IOException if the client closed the connection or sent an invalid frame length
     */
    Incoming read(ByteBuffer buffer) throws IOException {
        buffer.clear();
        if (channel.read(buffer) < 0) {
            throw new IOException("The client closed the connection");
        }
        buffer.flip();
        List<byte[]> frames = new ArrayList<>();
        while (buffer.hasRemaining()) {
            if (length < 0) {
                while (buffer.hasRemaining() && head.hasRemaining()) {
                    head.put(buffer.get());
                }
                if (head.hasRemaining()) {
                    break;
                }
                if (first && isWord()) {
                    return new Incoming(frames, new String(head.array(), java.nio.charset.StandardCharsets.US_ASCII));
                }
                startFrame(head.flip().getInt());
            }
            fillFrame(buffer);
            if (filled == length) {
                frames.add(frame);
                length = -1;
                head.clear();
            }
        }
        return new Incoming(frames, "");
    }

    private boolean isWord() {
        for (byte letter : head.array()) {
            if (letter < 'a' || letter > 'z') {
                return false;
            }
        }
        return true;
    }

    private void startFrame(int announced) throws IOException {
        if (announced < 0 || announced > FRAME_BYTES_MAX) {
            throw new IOException(
                    "Invalid frame length " + announced + " (the limit is " + FRAME_BYTES_MAX + " bytes)");
        }
        first = false;
        length = announced;
        filled = 0;
        frame = new byte[Math.min(length, FIRST_BYTES)];
    }

    /** Grows the frame as bytes arrive, so that a client cannot reserve memory just by announcing a large frame. */
    private void fillFrame(ByteBuffer buffer) {
        int count = Math.min(buffer.remaining(), length - filled);
        if (filled + count > frame.length) {
            frame = Arrays.copyOf(frame, Math.min(length, Math.max(filled + count, 2 * frame.length)));
        }
        buffer.get(frame, filled, count);
        filled += count;
    }

    void send(ByteBuffer content) {
        unsent.add(content);
        unsentBytes += content.remaining();
    }

    /** Stops reading. The connection closes after all queued data has been sent. */
    void end() {
        ending = true;
    }

    /** Writes as much as the socket accepts, and returns whether the connection should now be closed. */
    boolean flush() throws IOException {
        while (!unsent.isEmpty()) {
            long sent = channel.write(unsent.toArray(ByteBuffer[]::new), 0, Math.min(unsent.size(), 64));
            unsentBytes -= sent;
            while (!unsent.isEmpty() && !unsent.element().hasRemaining()) {
                unsent.remove();
            }
            if (sent == 0) {
                return false;
            }
        }
        return ending;
    }

    /**
     * Updates the selector's interest set.
     *
     * @param full whether the client has too many outstanding requests
     */
    void listen(boolean full) {
        boolean reads = !full && !ending && unsentBytes < UNSENT_BYTES_MAX;
        key.interestOps((reads ? SelectionKey.OP_READ : 0) | (unsent.isEmpty() ? 0 : SelectionKey.OP_WRITE));
    }

    void close() {
        key.cancel();
        try {
            channel.close();
        } catch (IOException e) {
            // The socket is unusable even if closing it failed.
            unsent.clear();
        }
    }
}

package io.pbft.trials.etcd;

import io.pbft.crypto.Bytes;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Calls one unary gRPC method over one HTTP/2 connection. It shares the CPUs with the servers that it measures, and a
 * gRPC library would use as much CPU time per read as a front end.
 *
 * <p>A call succeeds if the server sends a message before its trailers. Requests ignore flow control, so the outstanding
 * ones must stay well below the initial window of 64 KiB. Thread-safe.
 */
final class UnaryGrpcClient implements AutoCloseable {
    // Frame types and flags of RFC 9113.
    private static final int DATA = 0;
    private static final int HEADERS = 1;
    private static final int RST_STREAM = 3;
    private static final int SETTINGS = 4;
    private static final int PING = 6;
    private static final int GOAWAY = 7;
    private static final int WINDOW_UPDATE = 8;
    private static final int END_STREAM = 1;
    private static final int ACK = 1;
    private static final int END_HEADERS = 4;

    private static final int WINDOW_BYTES = 1 << 20;
    private static final int BUFFER_BYTES = 64 << 10;

    /** POST, http, and the four entries that the first request has added to the HPACK table. */
    private static final byte[] INDEXED_HEADERS = Bytes.fromHex("8386c1c0bfbe").toByteArray();

    private static final class Call extends CompletableFuture<Void> {
        boolean hasResponse;
    }

    private final Socket socket;
    private final DataOutputStream out;
    private final Thread reader = new Thread(this::read, "grpc-client");
    private final Map<Integer, Call> calls = new ConcurrentHashMap<>();
    private byte[] headers;
    private int nextStreamId = 1;
    private int unacknowledgedBytes;

    /** @param path the method, such as {@code /etcdserverpb.KV/Put} */
    UnaryGrpcClient(int port, String path) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES));
        headers = firstHeaders(path, "127.0.0.1:" + port);
        out.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        write(SETTINGS, 0, 0, new byte[0]);
        sendWindowUpdate(2 * WINDOW_BYTES);
        reader.setDaemon(true);
        reader.start();
    }

    /** Encodes POST and http by their static indexes, and adds the path, authority, content type and TE to the table. */
    private static byte[] firstHeaders(String path, String authority) {
        ByteArrayOutputStream block = new ByteArrayOutputStream();
        block.write(INDEXED_HEADERS, 0, 2);
        writeField(block, 0x44, Bytes.utf8(path));
        writeField(block, 0x41, Bytes.utf8(authority));
        writeField(block, 0x5f, Bytes.utf8("application/grpc"));
        writeField(block, 0x40, Bytes.utf8("te"), Bytes.utf8("trailers"));
        return block.toByteArray();
    }

    /** Writes a tag and short strings with their lengths, which HPACK and Protocol Buffers encode alike. */
    private static void writeField(ByteArrayOutputStream to, int tag, Bytes... strings) {
        to.write(tag);
        for (Bytes string : strings) {
            if (string.size() >= Byte.MAX_VALUE) {
                throw new IllegalArgumentException("Cannot send " + string.size() + " bytes, because the limit is 126");
            }
            to.write(string.size());
            to.writeBytes(string.toByteArray());
        }
    }

    /** Sends a message whose fields 1, 2 and so on are the given strings of at most 126 bytes. */
    synchronized CompletableFuture<?> call(Bytes... fields) {
        ByteArrayOutputStream message = new ByteArrayOutputStream();
        for (int i = 0; i < fields.length; i++) {
            writeField(message, (i + 1) << 3 | 2, fields[i]);
        }
        ByteBuffer data = ByteBuffer.allocate(5 + message.size());
        data.put((byte) 0).putInt(message.size()).put(message.toByteArray());
        Call call = new Call();
        calls.put(nextStreamId, call);
        try {
            if (socket.isClosed()) {
                throw new IOException("the connection is closed");
            }
            write(HEADERS, END_HEADERS, nextStreamId, headers);
            write(DATA, END_STREAM, nextStreamId, data.array());
            // The reader flushes when it has handled all responses, so its follow-up calls share one system call.
            if (Thread.currentThread() != reader) {
                out.flush();
            }
        } catch (IOException e) {
            call.completeExceptionally(e);
        }
        headers = INDEXED_HEADERS;
        nextStreamId += 2;
        return call;
    }

    private synchronized void write(int type, int flags, int stream, byte[] payload) throws IOException {
        out.writeInt(payload.length << 8 | type);
        out.writeByte(flags);
        out.writeInt(stream);
        out.write(payload);
    }

    private synchronized void flush() throws IOException {
        out.flush();
    }

    private void sendWindowUpdate(int bytes) throws IOException {
        write(WINDOW_UPDATE, 0, 0, ByteBuffer.allocate(4).putInt(bytes).array());
    }

    private void read() {
        try (socket) {
            DataInputStream in = new DataInputStream(new BufferedInputStream(new FlushingInput(), BUFFER_BYTES));
            while (true) {
                int lengthAndType = in.readInt();
                int flags = in.readUnsignedByte();
                int stream = in.readInt();
                byte[] payload = new byte[lengthAndType >>> 8];
                in.readFully(payload);
                onFrame(lengthAndType & 0xff, flags, stream, payload);
            }
        } catch (IOException e) {
            List.copyOf(calls.values()).forEach(call -> call.completeExceptionally(e));
        }
    }

    private void onFrame(int type, int flags, int stream, byte[] payload) throws IOException {
        Call call = calls.get(stream);
        if (type == DATA && call != null) {
            call.hasResponse |= payload.length > 0;
            unacknowledgedBytes += payload.length;
            if (unacknowledgedBytes >= WINDOW_BYTES) {
                sendWindowUpdate(unacknowledgedBytes);
                unacknowledgedBytes = 0;
            }
        } else if (call != null && (type == RST_STREAM || (type == HEADERS && (flags & END_STREAM) != 0))) {
            calls.remove(stream);
            if (call.hasResponse && type == HEADERS) {
                call.complete(null);
            } else {
                call.completeExceptionally(new IOException("the call ended without a response"));
            }
        } else if ((type == SETTINGS || type == PING) && (flags & ACK) == 0) {
            write(type, ACK, 0, type == PING ? payload : new byte[0]);
        } else if (type == GOAWAY) {
            throw new IOException("the server sent GOAWAY: " + new String(payload, StandardCharsets.ISO_8859_1));
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    /** Sends the buffered frames before it waits for more input. */
    private final class FlushingInput extends InputStream {
        @Override
        public int read() throws IOException {
            flush();
            return socket.getInputStream().read();
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            flush();
            return socket.getInputStream().read(target, offset, length);
        }
    }
}

package io.pbft.cli.memory;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.pbft.cli.TestToken;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteWriter;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * A client's connection, with the minimum of HTTP/1.1, gRPC and ZooKeeper's protocol. Unlike a client library, it reads
 * only on request.
 */
final class Peer implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 120_000;
    private static final int FRAME_BYTES_MAX = 16_384;
    private static final int DATA = 0;
    private static final int HEADERS = 1;
    private static final int SETTINGS = 4;
    private static final int PING = 6;

    private final Socket socket = new Socket();
    private final DataInputStream in;
    private int lastStream = -1;

    Peer(int port) throws IOException {
        // On a loopback interface, the kernel would otherwise buffer megabytes on behalf of the server.
        socket.setReceiveBufferSize(4_096);
        socket.setSoLinger(true, 0);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), TIMEOUT_MILLIS);
        in = new DataInputStream(new BufferedInputStream(socket.getInputStream(), 512));
    }

    String send(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
        return "sent";
    }

    /** Returns an HTTP request with a token. Each header must end with its line break. */
    static byte[] http(String methodAndPath, String headers, byte[] body) {
        String head = methodAndPath + " HTTP/1.1\r\nHost: localhost\r\n" + TestToken.HEADER + "\r\n" + headers
                + "Content-Type: application/octet-stream\r\nContent-Length: " + body.length + "\r\n\r\n";
        return concat(head.getBytes(ISO_8859_1), body);
    }

    /** Sends an HTTP request and returns the status. The body of the response stays unread. */
    String status(byte[] request) throws IOException {
        send(request);
        String status = line().split(" ", -1)[1];
        return status.equals("100") && line().isEmpty() ? status(new byte[0]) : status;
    }

    /** Like {@link #status}, but reads the whole response. */
    String call(byte[] request) throws IOException {
        String status = status(request);
        long length = 0;
        for (String header = line(); !header.isEmpty(); header = line()) {
            if (header.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
                length = Long.parseLong(header.split(":", -1)[1].strip());
            }
        }
        in.skipNBytes(length);
        return status;
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.readUnsignedByte(); next != '\n'; next = in.readUnsignedByte()) {
            line.append((char) next);
        }
        return line.toString().strip();
    }

    /** Starts gRPC calls with the same request, and returns when the server has read them. No response is consumed. */
    String grpc(String method, int calls, byte[] message) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        if (lastStream < 0) {
            out.writeBytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(ISO_8859_1));
            out.writeBytes(concat(frame(SETTINGS, 0, 0, new byte[0]), frame(SETTINGS, 1, 0, new byte[0])));
        }
        StringBuilder headers = new StringBuilder();
        for (String field :
                List.of(":method=POST", ":scheme=http", ":path=/" + method, "content-type=application/grpc")) {
            headers.append('\0');
            for (String text : field.split("=", -1)) {
                headers.append((char) text.length()).append(text);
            }
        }
        Bytes data = Bytes.wrap(
                concat(ByteBuffer.allocate(5).putInt(1, message.length).array(), message));
        for (int i = 0; i < calls; i++) {
            lastStream += 2;
            out.writeBytes(frame(HEADERS, 4, lastStream, headers.toString().getBytes(ISO_8859_1)));
            for (int at = 0; at < data.size(); at += FRAME_BYTES_MAX) {
                Bytes part = data.slice(at, Math.min(data.size(), at + FRAME_BYTES_MAX));
                out.writeBytes(frame(DATA, 0, lastStream, part.toByteArray()));
            }
        }
        send(concat(out.toByteArray(), frame(PING, 0, 0, new byte[8])));
        for (int type = -1; type != PING; ) {
            int lengthAndType = in.readInt();
            type = lengthAndType & 0xff;
            in.skipNBytes(5L + (lengthAndType >>> 8));
        }
        return "read";
    }

    private static byte[] frame(int type, int flags, int stream, byte[] content) {
        ByteBuffer frame = ByteBuffer.allocate(9 + content.length).putInt(content.length << 8 | type);
        return frame.put((byte) flags).putInt(stream).put(content).array();
    }

    /** Returns a length-delimited field of Protocol Buffers. */
    static byte[] field(int number, byte[] content) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(number << 3 | 2);
        int length = content.length;
        for (; length > 0x7f; length >>>= 7) {
            out.write(length | 0x80);
        }
        out.write(length);
        return concat(out.toByteArray(), content);
    }

    static byte[] jute(JuteWriter request) {
        ByteBuffer frame = request.frame();
        byte[] bytes = new byte[frame.remaining()];
        frame.get(bytes);
        return bytes;
    }

    /** Sends a ZooKeeper request, in a session that the first call opens, and returns the error code of the next reply. */
    String zookeeper(byte[] request) throws IOException {
        if (lastStream++ < 0) {
            send(jute(new JuteWriter().i32(0).i64(0).i32(40_000).i64(0).buffer(Optional.of(Bytes.wrap(new byte[16])))));
            in.skipNBytes(in.readInt());
        }
        send(request);
        int length = in.readInt();
        in.skipNBytes(12);
        int error = in.readInt();
        in.skipNBytes(length - 16L);
        return "code " + error;
    }

    static byte[] concat(byte[] first, byte[] second) {
        return ByteBuffer.allocate(first.length + second.length)
                .put(first)
                .put(second)
                .array();
    }

    static byte[] repeat(byte[] bytes, int count) {
        return new String(bytes, ISO_8859_1).repeat(count).getBytes(ISO_8859_1);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}

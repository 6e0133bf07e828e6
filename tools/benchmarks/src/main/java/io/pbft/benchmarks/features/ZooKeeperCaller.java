package io.pbft.benchmarks.features;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/** Creates nodes in one ZooKeeper session. Like {@code HttpCallers}, it does little work, because it shares the servers' CPUs. */
final class ZooKeeperCaller implements AutoCloseable {
    private static final int SESSION_MILLIS = 30_000;
    private static final int CREATE = 1;
    private static final int ALL_PERMISSIONS = 31;

    /** A response starts with the request's ID and the zxid. */
    private static final int ERROR_OFFSET = 12;

    private final Queue<CompletableFuture<Void>> pending = new ConcurrentLinkedQueue<>();
    private final ByteBuffer request = ByteBuffer.allocate(4_096).putInt(0);
    private final Socket socket;
    private final DataInputStream in;
    private int requestId;

    ZooKeeperCaller(int port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
        // A new session has no protocol version, last zxid, ID or password.
        request.putInt(0)
                .putLong(0)
                .putInt(SESSION_MILLIS)
                .putLong(0)
                .putInt(16)
                .put(new byte[16]);
        send();
        receive();
        Thread thread = new Thread(this::readResponses, "zookeeper-caller");
        thread.setDaemon(true);
        thread.start();
    }

    synchronized CompletableFuture<Void> create(String path, String data) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        pending.add(done);
        request.putInt(++requestId).putInt(CREATE);
        put(path, data).putInt(1).putInt(ALL_PERMISSIONS);
        put("world", "anyone").putInt(0);
        try {
            send();
        } catch (IOException e) {
            done.completeExceptionally(e);
        }
        return done;
    }

    private ByteBuffer put(String... texts) {
        for (String text : texts) {
            byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
            request.putInt(bytes.length).put(bytes);
        }
        return request;
    }

    private void send() throws IOException {
        int length = request.position();
        request.clear().putInt(length - Integer.BYTES);
        socket.getOutputStream().write(request.array(), 0, length);
    }

    private ByteBuffer receive() throws IOException {
        return ByteBuffer.wrap(in.readNBytes(in.readInt()));
    }

    private void readResponses() {
        try {
            while (true) {
                int error = receive().getInt(ERROR_OFFSET);
                if (error != 0) {
                    throw new IOException("The front end returned the ZooKeeper error " + error);
                }
                pending.remove().complete(null);
            }
        } catch (IOException e) {
            pending.forEach(call -> call.completeExceptionally(e));
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}

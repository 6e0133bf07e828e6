package io.pbft.trials.zookeeper;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Idle sessions that only send pings, three per session timeout like the ZooKeeper client. */
final class IdleSessions implements AutoCloseable {
    private static final int SESSION_TIMEOUT_MILLIS = 30_000;
    private static final int PING_XID = -2;
    private static final int PING_OPCODE = 11;
    private static final int ROUND_MILLIS = 100;

    private final Selector selector = Selector.open();
    private final List<SocketChannel> channels = new ArrayList<>();
    private final AtomicInteger replyCount = new AtomicInteger();
    private final Thread thread = new Thread(this::run, "heartbeats");
    private volatile boolean closed;
    private volatile @Nullable Exception failure;

    /** Opens {@code count} connections. {@link #replyCount} reports how many sessions are established. */
    IdleSessions(InetSocketAddress frontEnd, int count) throws IOException {
        ByteBuffer greeting = new JuteWriter()
                .i32(0)
                .i64(0)
                .i32(SESSION_TIMEOUT_MILLIS)
                .i64(0)
                .buffer(Optional.of(Bytes.wrap(new byte[16])))
                .frame();
        for (int i = 0; i < count; i++) {
            SocketChannel channel = SocketChannel.open(frontEnd);
            channels.add(channel);
            channel.write(greeting.duplicate());
            channel.configureBlocking(false);
            channel.register(selector, SelectionKey.OP_READ, new AtomicInteger());
        }
        thread.setDaemon(true);
        thread.start();
    }

    /**
     * Returns the number of sessions that have received a response.
     *
     * @throws IOException if a session was lost
     */
    int replyCount() throws IOException {
        Exception lost = failure;
        if (lost != null) {
            throw new IOException("a session was lost: " + lost.getMessage(), lost);
        }
        return replyCount.get();
    }

    private void run() {
        ByteBuffer ping = new JuteWriter().i32(PING_XID).i32(PING_OPCODE).frame();
        ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 16);
        int rounds = SESSION_TIMEOUT_MILLIS / 3 / ROUND_MILLIS;
        long next = System.nanoTime();
        try {
            for (int round = 0; !closed; ) {
                selector.select(key -> read(key, buffer), Math.max(1, (next - System.nanoTime()) / 1_000_000));
                if (System.nanoTime() >= next) {
                    for (int i = round % rounds; i < channels.size(); i += rounds) {
                        channels.get(i).write(ping.duplicate());
                    }
                    round++;
                    next += ROUND_MILLIS * 1_000_000L;
                }
            }
        } catch (IOException | UncheckedIOException e) {
            failure = e;
        }
    }

    private void read(SelectionKey key, ByteBuffer buffer) {
        try {
            buffer.clear();
            if (((SocketChannel) key.channel()).read(buffer) < 0) {
                throw new IOException("the front end has closed its connection");
            }
            if (((AtomicInteger) key.attachment()).getAndIncrement() == 0) {
                replyCount.incrementAndGet();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() throws IOException {
        closed = true;
        selector.wakeup();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        for (SocketChannel channel : channels) {
            channel.close();
        }
        selector.close();
    }
}

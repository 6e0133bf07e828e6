package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.TreeDriver;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/** Runs one front end against one tree in virtual time. Tests control when the replicas respond. */
final class FrontEndDriver implements Effects {
    static final int PORT = 2_181;
    static final long WALL_CLOCK_OFFSET = 1_800_000_000_000L;

    /** A reply, with a reader that is positioned after the header. */
    record Reply(int xid, long zxid, int error, JuteReader body) {}

    final TreeDriver tree = new TreeDriver();
    final FrontEnd frontEnd;
    final TreeSet<Long> closed = new TreeSet<>();
    final TreeSet<Long> aborted = new TreeSet<>();

    long now = 1_000_000;
    boolean delayWrites;
    boolean delayReads;

    /** Delays the writes of sessions but not the heartbeats, so that the front end keeps its lease. */
    boolean delaySessionWrites;

    /** The operations that a ledger would record. */
    int orderedOperations;

    final List<String> log = new ArrayList<>();

    private final TreeMap<Long, ArrayDeque<JuteReader>> frames = new TreeMap<>();
    private final TreeMap<Long, Long> sessions = new TreeMap<>();
    private final ArrayDeque<Runnable> writes = new ArrayDeque<>();
    private final ArrayDeque<Runnable> sessionWrites = new ArrayDeque<>();
    private final ArrayDeque<Runnable> reads = new ArrayDeque<>();
    private int xid;

    FrontEndDriver() {
        this(Long.MAX_VALUE);
    }

    FrontEndDriver(long treeBytesMax) {
        frontEnd = new FrontEnd(settings(1, 0, treeBytesMax), () -> Bytes.wrap(new byte[16]), this);
    }

    /** Returns limits in the same proportion to the tree as in a server. */
    static FrontEnd.Settings settings(long frontEndId, int client, long treeBytesMax) {
        return new FrontEnd.Settings(
                frontEndId, client, treeBytesMax, treeBytesMax / 8 * 5, treeBytesMax / 4, treeBytesMax / 16 * 3);
    }

    long connect(String address) {
        long connection = frames.size() + 1L;
        frames.put(connection, new ArrayDeque<>());
        frontEnd.onConnected(connection, address, 50_000 + (int) connection, now);
        return connection;
    }

    void requestSession(long connection) {
        deliver(connection, new JuteWriter().i32(0).i64(0).i32(40_000).i64(0).buffer(Optional.empty()));
    }

    /** Returns a new connection that has a session. */
    long openSession() {
        return openSession("127.0.0.1");
    }

    long openSession(String address) {
        long connection = connect(address);
        requestSession(connection);
        advance(100);
        JuteReader response = frames.get(connection).remove();
        response.i64();
        sessions.put(connection, response.i64());
        return connection;
    }

    /** Requests the session of {@code former} on a new connection, and returns that connection. */
    long resumeSession(long former) {
        long connection = connect("127.0.0.1");
        Optional<Bytes> password = Optional.of(ConnectRequest.zeroPassword());
        deliver(
                connection,
                new JuteWriter()
                        .i32(0)
                        .i64(0)
                        .i32(40_000)
                        .i64(sessions.get(former))
                        .buffer(password));
        return connection;
    }

    JuteWriter request(int opcode) {
        return new JuteWriter().i32(++xid).i32(opcode);
    }

    void deliver(long connection, JuteWriter request) {
        frontEnd.onFrame(connection, withoutLength(request.frame()), now);
    }

    Reply call(long connection, JuteWriter request) {
        deliver(connection, request);
        settle();
        return nextReply(connection);
    }

    boolean hasReply(long connection) {
        return !frames.get(connection).isEmpty();
    }

    Reply nextReply(long connection) {
        JuteReader in = frames.get(connection).remove();
        return new Reply(in.i32(), in.i64(), in.i32(), in);
    }

    String word(String word) {
        return frontEnd.fourLetterResponse(
                word, new ProcessInfo(PORT, WALL_CLOCK_OFFSET + now, 5_000, () -> 33, 1_024), now);
    }

    void advance(int millis) {
        for (long end = now + millis; now < end; ) {
            now += 20;
            frontEnd.tick(now);
            settle();
        }
    }

    /** Executes the writes of sessions ahead of the delayed heartbeats. */
    void executeSessionWrites() {
        while (!sessionWrites.isEmpty()) {
            sessionWrites.remove().run();
            settle();
        }
    }

    void executeOneRead() {
        reads.remove().run();
    }

    /** Executes all pending operations that are not delayed. */
    void settle() {
        while (true) {
            frontEnd.processPending(now);
            if (!delayWrites && !writes.isEmpty()) {
                writes.remove().run();
            } else if (!delayWrites && !delaySessionWrites && !sessionWrites.isEmpty()) {
                sessionWrites.remove().run();
            } else if (!delayReads && !reads.isEmpty()) {
                reads.remove().run();
            } else {
                return;
            }
        }
    }

    private static byte[] withoutLength(ByteBuffer frame) {
        byte[] content = new byte[frame.remaining() - Integer.BYTES];
        frame.position(Integer.BYTES).get(content);
        return content;
    }

    @Override
    public void send(long connection, ByteBuffer frame) {
        frames.get(connection).add(new JuteReader(withoutLength(frame)));
    }

    @Override
    public void close(long connection) {
        closed.add(connection);
    }

    @Override
    public void abort(long connection) {
        aborted.add(connection);
    }

    @Override
    public void submit(long requestId, Bytes operation) {
        orderedOperations++;
        ArrayDeque<Runnable> queue = TreeRequest.decode(operation) instanceof TreeRequest.Beat ? writes : sessionWrites;
        queue.add(() -> {
            tree.timeMillis = now;
            frontEnd.onResponse(requestId, tree.apply(0, operation), now);
        });
    }

    @Override
    public void read(long requestId, Bytes operation, boolean upToDate) {
        reads.add(() -> frontEnd.onResponse(requestId, tree.query(0, operation), now));
    }

    @Override
    public void log(String message) {
        log.add(message);
    }
}

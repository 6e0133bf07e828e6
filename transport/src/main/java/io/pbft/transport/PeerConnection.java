package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One authenticated connection: cuts what arrives into frames, and writes what waits in its {@link SendQueue} while the
 * network takes it. Lives on its channel's event loop; {@link #send}, {@link #closeSoon} and the methods of
 * {@link Inbound} may be called from any thread.
 *
 * <p>Writing: {@code send} puts a frame into the outbox and asks the event loop for one pass over it, unless one has
 * been asked for already. The pass packs small frames into buffers, writes until the channel is no longer writable, and
 * flushes once; when the channel becomes writable again the next pass begins. So at most the channel's high watermark
 * and one frame are beyond the reach of the outbox's bounds and lanes.
 *
 * <p>Reading: a client that leaves half of its lane unread is not read from until it has taken most of that. What it asks
 * for would be worked out and dropped. One that takes nothing at all for the read idle time loses its connection.
 *
 * <p>The side that accepted registers the connection and then sends an empty frame. The side that dialled counts as
 * connected when it sees it: in TLS 1.3 the client's handshake ends before the server has looked at the client's
 * certificate. So when the dialling side is up the accepting one has been up before.
 */
final class PeerConnection extends ByteToMessageDecoder implements Inbound {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConnection.class);
    private static final int HEADER_BYTES = Integer.BYTES;

    /** Small frames are packed into buffers of this size: one TLS record then carries many of them. */
    private static final int PACK_BYTES = 16 << 10;

    /** How long answers still go out on a connection whose key has been replaced. */
    private static final long RETIRED_MILLIS = 1_000;

    private final NodeId peer;
    private final boolean dialled;
    private final int frameBytesMax;
    private final TransportConfig.Timing timing;
    private final SendQueue outbox;

    /** What may wait for the peer before it is not read from any more, in bytes. */
    private final long unreadBytesMax;

    private final Connections connections;
    private final TransportCounters counters;
    private final Bytes greeting;

    /** Whether the key of this connection is still its peer's. */
    private final BooleanSupplier registered;

    private final AtomicBoolean passAsked = new AtomicBoolean();

    private volatile @Nullable ChannelHandlerContext context;
    private volatile long lastReadNanos = System.nanoTime();

    private final AskedQuestions questions = new AskedQuestions();

    private boolean up;
    private volatile boolean closed;
    private boolean paused;

    /** Whether the client at the other end leaves too much unread to be read from. */
    private boolean behind;

    /** The frame of which a part has come; null between two frames. */
    private @Nullable ComingFrame coming;

    private long lastWriteNanos = System.nanoTime();

    /** Set by whoever takes keys back, before it goes on: also what has arrived by then is not heard. */
    private volatile boolean retired;

    private boolean wroteSinceTick;
    private @Nullable Future<?> ticks;

    PeerConnection(
            NodeId peer,
            boolean dialled,
            TransportConfig config,
            Connections connections,
            TransportCounters counters,
            SharedRoom room,
            Bytes greeting,
            BooleanSupplier registered) {
        this.peer = peer;
        this.dialled = dialled;
        this.frameBytesMax = TransportConfig.frameBytesMaxFrom(peer);
        this.timing = config.timing();
        this.outbox = new SendQueue(config.queueTo(peer), room);
        // Replicas need each other's votes, whoever is behind; and a client reads from all of them.
        this.unreadBytesMax = !dialled && peer.isClient() ? config.queueTo(peer).bytesMax() / 2 : Long.MAX_VALUE;
        this.connections = connections;
        this.counters = counters;
        this.greeting = greeting;
        this.registered = registered;
    }

    @Override
    public NodeId peer() {
        return peer;
    }

    @Override
    public void asked(long question) {
        questions.add(question);
    }

    boolean hasAsked(long question) {
        return questions.has(question);
    }

    /** When something was last heard from the peer, by {@link System#nanoTime}. */
    long lastReadNanos() {
        return lastReadNanos;
    }

    // Writing

    /** Puts {@code frame} into its lane; false when the connection is closed. */
    boolean send(Lane lane, Bytes frame) {
        int dropped = outbox.offer(lane, frame);
        if (dropped < 0) {
            return false;
        }
        if (dropped > 0) {
            counters.count(
                    lane == Lane.PRIORITY ? Incident.DROPPED_PRIORITY_FULL : Incident.DROPPED_BULK_FULL, dropped);
        }
        if (outbox.bulkBytes() >= unreadBytesMax) {
            onEventLoop(this::fallBehind);
        }
        askForPass();
        return true;
    }

    @Override
    public boolean answer(Lane lane, Bytes frame) {
        return send(lane, frame);
    }

    private void askForPass() {
        ChannelHandlerContext current = context;
        if (current != null && passAsked.compareAndSet(false, true)) {
            current.executor().execute(this::pass);
        }
    }

    private void pass() {
        // Cleared first: a frame that is offered from here on asks for another pass.
        passAsked.set(false);
        ChannelHandlerContext current = context;
        if (current == null || closed) {
            return;
        }
        boolean wrote = false;
        while (current.channel().isWritable()) {
            Bytes frame = outbox.poll(Integer.MAX_VALUE);
            if (frame == null) {
                break;
            }
            // There may be many clients. What they leave unread stays out of the heap.
            if (frame.size() > PACK_BYTES && peer.isReplica()) {
                writeInPlace(current, frame);
            } else {
                current.write(pack(current, frame));
            }
            wrote = true;
        }
        if (wrote) {
            wroteSinceTick = true;
            lastWriteNanos = System.nanoTime();
            current.flush();
        }
        if (behind && outbox.bulkBytes() < unreadBytesMax / 2) {
            behind = false;
            readOn(current);
        }
    }

    private void fallBehind() {
        ChannelHandlerContext current = context;
        if (!behind && !closed && current != null && outbox.bulkBytes() >= unreadBytesMax) {
            behind = true;
            current.channel().config().setAutoRead(false);
        }
    }

    /** TLS reads a large frame where it stands, but for the beginning, which shares a record with its length. */
    private void writeInPlace(ChannelHandlerContext current, Bytes frame) {
        int first = PACK_BYTES - HEADER_BYTES;
        ByteBuf beginning = current.alloc().buffer(PACK_BYTES).writeInt(frame.size());
        current.write(beginning.writeBytes(frame.view(0, first).asReadOnlyBuffer()));
        current.write(Unpooled.wrappedBuffer(frame.view(first, frame.size()).asReadOnlyBuffer()));
        counters.frameOut(frame.size());
    }

    /** A frame and the next ones in one buffer: as many as fit into {@link #PACK_BYTES}, or one that is larger. */
    private ByteBuf pack(ChannelHandlerContext current, Bytes first) {
        Bytes frame = first;
        ByteBuf packed = current.alloc().buffer(Math.max(PACK_BYTES, HEADER_BYTES + frame.size()));
        while (frame != null) {
            packed.writeInt(frame.size());
            packed.writeBytes(frame.asReadOnlyBuffer());
            counters.frameOut(frame.size());
            int room = PACK_BYTES - packed.readableBytes() - HEADER_BYTES;
            frame = room > 0 ? outbox.poll(room) : null;
        }
        return packed;
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext current) {
        if (current.channel().isWritable() && !outbox.isEmpty()) {
            // Not from within the write that made it so.
            askForPass();
        }
        current.fireChannelWritabilityChanged();
    }

    // Life

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
        lastReadNanos = System.nanoTime();
        ticks = added.executor()
                .scheduleAtFixedRate(this::tick, timing.pingMillis(), timing.pingMillis(), TimeUnit.MILLISECONDS);
        if (!dialled) {
            comeUp();
            if (!closed) {
                added.writeAndFlush(emptyFrame());
            }
        }
    }

    private void comeUp() {
        up = true;
        if (registered.getAsBoolean()) {
            connections.handler().onGreeting(peer, greeting);
        }
        if (!connections.add(this)) {
            close(Incident.REFUSED_CONNECTIONS_FULL);
        } else if (!registered.getAsBoolean()) {
            // Whoever takes keys back closes the connections that are there: this one may have come just behind.
            close(Incident.CLOSED_KEY_RETIRED);
        }
    }

    /** Sends a keep-alive when nothing else was sent, and closes the connection of a silent peer. */
    private void tick() {
        ChannelHandlerContext current = context;
        if (current == null || closed) {
            return;
        }
        if (!wroteSinceTick && current.channel().isWritable()) {
            current.writeAndFlush(emptyFrame());
        }
        wroteSinceTick = false;
        long now = System.nanoTime();
        long silentMillis = TimeUnit.NANOSECONDS.toMillis(now - lastReadNanos);
        if (!up && silentMillis > timing.handshakeMillisMax()) {
            close(Incident.HANDSHAKE_TIMEOUT);
        } else if (behind) {
            long unreadMillis = TimeUnit.NANOSECONDS.toMillis(now - lastWriteNanos);
            if (unreadMillis > timing.readIdleMillisMax()) {
                close(Incident.CLOSED_UNREAD);
            } else if (unreadMillis >= timing.pingMillis()) {
                connections.handler().onUnread(peer);
            }
        } else if (!paused && silentMillis > timing.readIdleMillisMax()) {
            close(Incident.CLOSED_READ_IDLE);
        }
    }

    private static ByteBuf emptyFrame() {
        return Unpooled.buffer(HEADER_BYTES).writeInt(0);
    }

    /**
     * The key of this connection is not its peer's any more: no frame is heard that has not been handed over yet. What answers
     * an earlier request may still be on its way to it, such as that to whoever gave itself a new key.
     */
    void retire() {
        retired = true;
        ChannelHandlerContext current = context;
        if (current != null) {
            var unused = current.executor()
                    .schedule(() -> close(Incident.CLOSED_KEY_RETIRED), RETIRED_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /** Closes from any thread. */
    void closeSoon(Incident incident) {
        onEventLoop(() -> close(incident));
    }

    private void close(Incident incident) {
        ChannelHandlerContext current = context;
        if (closed || current == null) {
            return;
        }
        forget(incident);
        current.close();
    }

    /** The connection is gone for all others from here on, even while its socket is still closing. */
    private void forget(Incident incident) {
        closed = true;
        counters.count(incident);
        int waiting = outbox.close();
        if (waiting > 0) {
            counters.count(Incident.DROPPED_CONNECTION_CLOSED, waiting);
        }
        if (ticks != null) {
            ticks.cancel(false);
        }
        connections.remove(this);
        LOG.debug("connection with {} closed: {}", peer, incident);
    }

    @Override
    public void channelInactive(ChannelHandlerContext current) throws Exception {
        // First what arrived whole before the end, then the news of the end.
        super.channelInactive(current);
        if (!closed) {
            forget(up ? Incident.CLOSED_BY_PEER : Incident.CLOSED_BEFORE_ACCEPTED);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext current, Throwable cause) {
        if (cause instanceof IOException || cause.getCause() instanceof IOException) {
            // Reset by the peer, or TLS that no longer decrypts; before we were accepted it is the peer's refusal.
            close(up ? Incident.CLOSED_IO_ERROR : Incident.CLOSED_BEFORE_ACCEPTED);
            return;
        }
        LOG.error("the handler of frames from {} failed; the connection is closed", peer, cause);
        close(Incident.CLOSED_HANDLER_FAILED);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext current, Object event) throws Exception {
        if (event == TlsHandler.Alert.KEY_REJECTED && !up) {
            connections.handler().onKeyRejected(peer);
        }
        super.userEventTriggered(current, event);
    }

    // Reading

    @Override
    public void channelRead(ChannelHandlerContext current, Object message) throws Exception {
        lastReadNanos = System.nanoTime();
        super.channelRead(current, message);
    }

    /** Unlike the inherited one, asks for no further data when nothing came of this: reading may be paused. */
    @Override
    public void channelReadComplete(ChannelHandlerContext current) {
        discardSomeReadBytes();
        current.fireChannelReadComplete();
    }

    @Override
    protected void decode(ChannelHandlerContext current, ByteBuf in, List<Object> out) {
        if (closed || retired) {
            in.skipBytes(in.readableBytes());
            return;
        }
        if (paused || behind) {
            return;
        }
        ComingFrame frame = coming;
        if (frame == null) {
            if (in.readableBytes() < HEADER_BYTES) {
                return;
            }
            int size = in.getInt(in.readerIndex());
            if (size < 0 || size > frameBytesMax) {
                close(Incident.CLOSED_BAD_FRAME);
                return;
            }
            if (peer.isClient() && in.readableBytes() < HEADER_BYTES + size) {
                // There may be many clients. What they have sent by halves stays out of the heap.
                return;
            }
            in.skipBytes(HEADER_BYTES);
            frame = new ComingFrame(size, in.readableBytes());
        }
        boolean whole = frame.take(in);
        coming = whole ? null : frame;
        if (whole) {
            take(frame);
        }
    }

    private void take(ComingFrame frame) {
        if (!up) {
            comeUp();
        }
        if (frame.size() > 0 && !closed) {
            counters.frameIn(frame.size());
            connections.handler().onFrame(this, Bytes.wrap(frame.whole()));
        }
    }

    @Override
    public void pauseReading() {
        onEventLoop(() -> {
            ChannelHandlerContext current = context;
            if (!paused && !closed && current != null) {
                paused = true;
                current.channel().config().setAutoRead(false);
            }
        });
    }

    @Override
    public void resumeReading() {
        ChannelHandlerContext current = context;
        if (current != null) {
            // Never from within the decoder's own loop: it goes on with what it holds, from the start.
            current.executor().execute(this::resume);
        }
    }

    @Override
    public boolean isClosed() {
        return closed;
    }

    private void resume() {
        ChannelHandlerContext current = context;
        if (!paused || closed || current == null) {
            return;
        }
        paused = false;
        readOn(current);
    }

    /** Goes on with what has come meanwhile, unless there is another reason not to. */
    private void readOn(ChannelHandlerContext current) {
        if (paused || behind) {
            return;
        }
        lastReadNanos = System.nanoTime();
        try {
            super.channelRead(current, Unpooled.EMPTY_BUFFER);
        } catch (Exception e) {
            exceptionCaught(current, e);
        }
        if (!paused && !behind) {
            current.channel().config().setAutoRead(true);
        }
    }

    private void onEventLoop(Runnable action) {
        ChannelHandlerContext current = context;
        if (current == null) {
            return;
        }
        if (current.executor().inEventLoop()) {
            action.run();
        } else {
            current.executor().execute(action);
        }
    }

    @Override
    public String toString() {
        return "connection with " + peer;
    }
}

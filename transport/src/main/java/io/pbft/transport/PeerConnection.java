package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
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
 * An authenticated connection. It splits incoming data into frames, and drains its {@link SendQueue} while the channel
 * is writable. It is confined to the channel's event loop, except for {@link #send}, {@link #closeAsync} and the methods
 * of {@link InboundConnection}, which are thread-safe.
 *
 * <p><b>Writing.</b> {@code send} queues a frame and schedules a write pass unless one is already scheduled. A pass
 * packs small frames into buffers, writes until the channel is no longer writable, and flushes once. The next pass
 * starts when the channel becomes writable again. At most the channel's high watermark plus one frame is therefore
 * outside the queue's limits and priorities.
 *
 * <p><b>Reading.</b> If a client's bulk lane is half full, the connection stops reading until the backlog has halved,
 * because new replies would be computed only to be dropped. A client that reads nothing within the read idle timeout is
 * disconnected.
 *
 * <p><b>Establishment.</b> The accepting side registers the connection and then sends an empty frame. The dialling side
 * counts as connected only when that frame arrives, because in TLS 1.3 the client's handshake finishes before the
 * server has checked the client's certificate. The accepting side is therefore always up first.
 */
final class PeerConnection extends ByteToMessageDecoder implements InboundConnection {
    private static final Logger LOG = LoggerFactory.getLogger(PeerConnection.class);
    private static final int HEADER_BYTES = Integer.BYTES;

    /** Small frames are packed into buffers of this size, so that one TLS record carries many of them. */
    private static final int COALESCE_BYTES = 16 << 10;

    /** How long a connection with a retired key stays open to deliver replies. */
    private static final long RETIRED_KEY_GRACE_MILLIS = 1_000;

    private static final long HEARD_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final NodeId peer;
    private final boolean outgoing;
    private final int frameBytesMax;
    private final TransportConfig.Timing timing;
    private final SendQueue sendQueue;

    /** The backlog in bytes at which this node stops reading from the peer. */
    private final long sendBacklogBytesMax;

    private final ConnectionRegistry connections;
    private final TransportCounters counters;
    private final Bytes greeting;
    private final boolean compactReplies;
    private final ReplyGroupMember replyGroup;
    private final GroupFrames groupFrames = new GroupFrames();
    final GroupRequestSlot groupRequest;

    /** Whether this connection's key is still registered for its peer. */
    private final BooleanSupplier isKeyRegistered;

    private final AtomicBoolean flushScheduled = new AtomicBoolean();

    /** Whether {@link #sendInGroup} contributed to the next write pass. A client with other traffic may be throttled. */
    private volatile boolean mayCarry;

    private volatile @Nullable ChannelHandlerContext context;
    private volatile long lastReadNanos = System.nanoTime();

    private volatile long bufferedBytes;

    /** Counts {@link #bufferedBytes} above {@link #COALESCE_BYTES}, so that small frames need no shared lock. */
    private BufferLimit.@Nullable Account account;

    private final RecentRequestIds requestIds = new RecentRequestIds();

    private int roundTripMillis;
    private long nextHeardNanos = System.nanoTime();

    private boolean established;
    private volatile boolean closed;
    private boolean readingPaused;

    /** Whether reading is suspended because the client has too many unread replies. */
    private boolean sendBacklogged;

    /** The partially received frame, or null between frames. */
    private @Nullable FrameAssembler partialFrame;

    private long lastWriteNanos = System.nanoTime();

    /** Set synchronously when the key is retired, so that even data that has already arrived is discarded. */
    private volatile boolean keyRetired;

    private boolean wroteSinceTick;
    private @Nullable Future<?> keepAliveTask;

    PeerConnection(
            NodeId peer,
            boolean outgoing,
            TransportConfig config,
            ConnectionRegistry connections,
            TransportCounters counters,
            SharedSendBudget capacity,
            Bytes greeting,
            boolean compactReplies,
            ReplyGroupMember replyGroup,
            BooleanSupplier isKeyRegistered) {
        this.peer = peer;
        this.outgoing = outgoing;
        this.frameBytesMax = config.acceptedFrameBytesMax(peer);
        this.timing = config.timing();
        this.sendQueue = new SendQueue(peer, config.queueLimitsFor(peer), capacity);
        // Only clients are throttled. Replicas always need each other's votes, and clients read from every replica.
        this.sendBacklogBytesMax =
                !outgoing && peer.isClient() ? config.queueLimitsFor(peer).bytesMax() / 2 : Long.MAX_VALUE;
        this.connections = connections;
        this.counters = counters;
        this.greeting = greeting;
        this.compactReplies = compactReplies;
        this.replyGroup = replyGroup;
        this.isKeyRegistered = isKeyRegistered;
        this.groupRequest = new GroupRequestSlot(this, counters);
    }

    @Override
    public NodeId peer() {
        return peer;
    }

    @Override
    public void recordRequest(long requestId) {
        requestIds.add(requestId);
    }

    boolean allowsCompactReplies() {
        return compactReplies;
    }

    boolean hasRequest(long requestId) {
        return requestIds.contains(requestId);
    }

    /** Returns the {@link System#nanoTime} of the last read from the peer. */
    long lastReadNanos() {
        return lastReadNanos;
    }

    /** Returns the memory that a client's connection last used, except for the bulk lane, which has its own budget. */
    long bufferedBytes() {
        return bufferedBytes;
    }

    private void accountForBuffers(Channel channel) {
        if (!peer.isClient() || closed) {
            return;
        }
        long unwritten = channel.isWritable()
                ? channel.config().getWriteBufferHighWaterMark() - channel.bytesBeforeUnwritable()
                : channel.config().getWriteBufferLowWaterMark() + channel.bytesBeforeWritable();
        long before = bufferedBytes;
        bufferedBytes = internalBuffer().capacity() + unwritten + sendQueue.priorityBytes();
        if (bufferedBytes > Math.max(before, COALESCE_BYTES)) {
            connections.limitBuffers(peer);
        }
        if (account == null) {
            account = connections.clientBuffers.openAccount(
                    channel, peer, () -> channel.eventLoop().execute(() -> close(Incident.CLOSED_BUFFERS_FULL)));
        }
        account.add(Math.max(bufferedBytes, COALESCE_BYTES) - Math.max(before, COALESCE_BYTES));
    }

    // Writing

    /** Queues a frame in its lane. Returns false if the connection is closed. */
    boolean send(Lane lane, Bytes frame) {
        int dropped = sendQueue.offer(lane, frame);
        if (dropped < 0) {
            return false;
        }
        if (dropped > 0) {
            counters.count(
                    lane == Lane.PRIORITY ? Incident.DROPPED_PRIORITY_FULL : Incident.DROPPED_BULK_FULL, dropped);
        }
        if (sendQueue.bulkBytes() >= sendBacklogBytesMax) {
            onEventLoop(this::pauseIfBacklogged);
        }
        scheduleFlush();
        return true;
    }

    @Override
    public boolean respond(Lane lane, Bytes frame) {
        return send(lane, frame);
    }

    /** Works like {@link #send}, but may use a different connection of the client's reply group. */
    boolean sendInGroup(Bytes frame) {
        if (replyGroup.tryForward(this, frame)) {
            return true;
        }
        mayCarry = true;
        return send(Lane.BULK, frame);
    }

    /** Adds a group frame to the next write pass, provided that a pass is already scheduled and can write. */
    boolean tryAddToPendingWrite(Bytes groupFrame) {
        ChannelHandlerContext current = context;
        return current != null
                && mayCarry
                && !closed
                && !keyRetired
                && current.channel().isWritable()
                && groupFrames.tryAdd(groupFrame, flushScheduled::get);
    }

    void sendGroupFrame(Bytes groupFrame) {
        groupFrames.tryAdd(groupFrame, () -> true);
        scheduleFlush();
    }

    private void scheduleFlush() {
        ChannelHandlerContext current = context;
        if (current != null && flushScheduled.compareAndSet(false, true)) {
            current.executor().execute(this::flushQueue);
        }
    }

    void flushIfOnEventLoop() {
        ChannelHandlerContext current = context;
        if (current != null && current.executor().inEventLoop()) {
            flushQueue();
        }
    }

    private void flushQueue() {
        mayCarry = false;
        // Clear the flag first, so that any frame queued from now on schedules a new pass.
        flushScheduled.set(false);
        ChannelHandlerContext current = context;
        if (current == null || closed) {
            return;
        }
        // Forwarded replies go first, because the client may close this connection once it has its own reply.
        ByteBuf forGroup = groupFrames.drain(current.alloc(), counters);
        boolean wrote = forGroup != null;
        if (wrote) {
            current.write(forGroup);
        }
        while (current.channel().isWritable()) {
            Bytes frame = sendQueue.poll(Integer.MAX_VALUE);
            if (frame == null) {
                break;
            }
            // Frames for clients are always copied, so that the unread data of many clients stays off the heap.
            if (frame.size() > COALESCE_BYTES && peer.isReplica()) {
                writeWithoutCopy(current, frame);
            } else {
                current.write(coalesceFrames(current, frame));
            }
            wrote = true;
        }
        if (wrote) {
            wroteSinceTick = true;
            lastWriteNanos = System.nanoTime();
            current.flush();
        }
        if (sendBacklogged && sendQueue.bulkBytes() < sendBacklogBytesMax / 2) {
            sendBacklogged = false;
            continueReading(current);
        }
        accountForBuffers(current.channel());
    }

    private void pauseIfBacklogged() {
        ChannelHandlerContext current = context;
        if (!sendBacklogged && !closed && current != null && sendQueue.bulkBytes() >= sendBacklogBytesMax) {
            sendBacklogged = true;
            current.channel().config().setAutoRead(false);
        }
    }

    /** Passes a large frame to TLS without copying, except for the part that shares a record with the length. */
    private void writeWithoutCopy(ChannelHandlerContext current, Bytes frame) {
        int first = COALESCE_BYTES - HEADER_BYTES;
        ByteBuf beginning = current.alloc().buffer(COALESCE_BYTES).writeInt(frame.size());
        current.write(beginning.writeBytes(frame.view(0, first).asReadOnlyBuffer()));
        current.write(Unpooled.wrappedBuffer(frame.view(first, frame.size()).asReadOnlyBuffer()));
        counters.countFrameOut(frame.size());
    }

    /** Packs as many queued frames as fit into {@link #COALESCE_BYTES}. A larger first frame gets its own buffer. */
    private ByteBuf coalesceFrames(ChannelHandlerContext current, Bytes first) {
        Bytes frame = first;
        ByteBuf packed = current.alloc().buffer(Math.max(COALESCE_BYTES, HEADER_BYTES + frame.size()));
        while (frame != null) {
            packed.writeInt(frame.size());
            packed.writeBytes(frame.asReadOnlyBuffer());
            counters.countFrameOut(frame.size());
            int capacity = COALESCE_BYTES - packed.readableBytes() - HEADER_BYTES;
            frame = capacity > 0 ? sendQueue.poll(capacity) : null;
        }
        return packed;
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext current) {
        if (current.channel().isWritable() && (peer.isClient() || !sendQueue.isEmpty())) {
            // Schedule the pass, because this callback may run inside a write. It also recounts a client's buffers.
            scheduleFlush();
        }
        current.fireChannelWritabilityChanged();
    }

    // Lifecycle

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
        roundTripMillis = peer.isReplica() ? Sockets.roundTripMillis(added.channel()) : 0;
        lastReadNanos = System.nanoTime();
        Runnable keepAlive = new PeriodicTask("the keep-alive of a connection", this::keepAliveTick);
        keepAliveTask = added.executor()
                .scheduleAtFixedRate(keepAlive, timing.pingMillis(), timing.pingMillis(), TimeUnit.MILLISECONDS);
        if (!outgoing) {
            establish();
            if (!closed) {
                added.writeAndFlush(emptyFrame());
            }
        }
    }

    /** Returns whether both sides have accepted the connection. Confined to the event loop. */
    boolean isEstablished() {
        return established;
    }

    private void establish() {
        established = true;
        replyGroup.onEstablished(this);
        if (isKeyRegistered.getAsBoolean()) {
            connections.handler().onGreeting(peer, greeting);
        }
        if (!connections.add(this)) {
            close(Incident.REFUSED_CONNECTIONS_FULL);
        } else if (!isKeyRegistered.getAsBoolean()) {
            // Retiring a key closes only registered connections, and this one may have been registered just after.
            close(Incident.CLOSED_KEY_RETIRED);
        }
    }

    /** Sends a keep-alive if nothing else was sent, and closes the connection if the peer is unresponsive. */
    private void keepAliveTick() {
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
        if (!established && silentMillis > timing.handshakeMillisMax()) {
            close(Incident.HANDSHAKE_TIMEOUT);
        } else if (sendBacklogged) {
            long unreadMillis = TimeUnit.NANOSECONDS.toMillis(now - lastWriteNanos);
            if (unreadMillis > timing.readIdleMillisMax()) {
                close(Incident.CLOSED_UNREAD);
            } else if (unreadMillis >= timing.pingMillis()) {
                connections.handler().onClientNotReading(peer);
            }
        } else if (!readingPaused && silentMillis > timing.readIdleMillisMax()) {
            close(Incident.CLOSED_READ_IDLE);
        }
        accountForBuffers(current.channel());
    }

    private static ByteBuf emptyFrame() {
        return Unpooled.buffer(HEADER_BYTES).writeInt(0);
    }

    /**
     * Stops delivering frames because the peer's key was retired. The connection stays open briefly for pending
     * replies, such as the reply to the request that rotated the key.
     */
    void onKeyRetired() {
        keyRetired = true;
        ChannelHandlerContext current = context;
        if (current != null) {
            var unused = current.executor()
                    .schedule(
                            () -> close(Incident.CLOSED_KEY_RETIRED), RETIRED_KEY_GRACE_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /** Closes the connection. Thread-safe. */
    void closeAsync(Incident incident) {
        onEventLoop(() -> close(incident));
    }

    private void close(Incident incident) {
        ChannelHandlerContext current = context;
        if (closed || current == null) {
            return;
        }
        unregister(incident);
        current.close();
    }

    /** Unregisters the connection immediately, even if its socket is still closing. */
    private void unregister(Incident incident) {
        closed = true;
        counters.count(incident);
        int waiting = sendQueue.close();
        if (waiting > 0) {
            counters.count(Incident.DROPPED_CONNECTION_CLOSED, waiting);
        }
        if (keepAliveTask != null) {
            keepAliveTask.cancel(false);
        }
        replyGroup.onClosed();
        connections.remove(this);
        LOG.debug("connection with {} closed: {}", peer, incident);
    }

    @Override
    public void channelInactive(ChannelHandlerContext current) throws Exception {
        // Deliver the remaining complete frames before reporting the disconnection.
        super.channelInactive(current);
        if (!closed) {
            unregister(established ? Incident.CLOSED_BY_PEER : Incident.CLOSED_BEFORE_ACCEPTED);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext current, Throwable cause) {
        if (cause instanceof IOException || cause.getCause() instanceof IOException) {
            // A connection reset or a TLS error. Before the connection is up, it means that the peer rejected it.
            close(established ? Incident.CLOSED_IO_ERROR : Incident.CLOSED_BEFORE_ACCEPTED);
            return;
        }
        LOG.error("the handler of frames from {} failed; the connection is closed", peer, cause);
        close(Incident.CLOSED_HANDLER_FAILED);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext current, Object event) throws Exception {
        if (event == TlsHandler.Alert.KEY_REJECTED && !established) {
            connections.handler().onKeyRejected(peer);
        }
        super.userEventTriggered(current, event);
    }

    // Reading

    @Override
    public void channelRead(ChannelHandlerContext current, Object message) throws Exception {
        lastReadNanos = System.nanoTime();
        super.channelRead(current, message);
        if (peer.isReplica() && established && !closed && !keyRetired && lastReadNanos - nextHeardNanos >= 0) {
            nextHeardNanos = lastReadNanos + HEARD_INTERVAL_NANOS;
            connections.handler().onReplicaHeard(peer, roundTripMillis);
        }
    }

    /** Unlike the inherited method, does not request more data if nothing was decoded, since reading may be paused. */
    @Override
    public void channelReadComplete(ChannelHandlerContext current) {
        discardSomeReadBytes();
        accountForBuffers(current.channel());
        current.fireChannelReadComplete();
    }

    @Override
    protected void decode(ChannelHandlerContext current, ByteBuf in, List<Object> out) {
        if (closed || keyRetired) {
            in.skipBytes(in.readableBytes());
            return;
        }
        if (isReadingSuspended()) {
            return;
        }
        FrameAssembler frame = partialFrame;
        if (frame == null) {
            if (in.readableBytes() < HEADER_BYTES) {
                return;
            }
            int size = in.getInt(in.readerIndex());
            if ((size & GroupFrames.FLAG) != 0) {
                decodeGroupFrame(in, size & ~GroupFrames.FLAG);
                return;
            }
            if (size > frameBytesMax) {
                close(Incident.CLOSED_BAD_FRAME);
                return;
            }
            if (peer.isClient() && in.readableBytes() < HEADER_BYTES + size) {
                // Wait for the whole frame, so that the partial frames of many clients stay off the heap.
                return;
            }
            in.skipBytes(HEADER_BYTES);
            frame = new FrameAssembler(size, in.readableBytes());
        }
        boolean whole = frame.readFrom(in);
        partialFrame = whole ? null : frame;
        if (whole) {
            deliverFrame(frame);
        }
    }

    private void decodeGroupFrame(ByteBuf in, int size) {
        if (!compactReplies || size > ReplyGroupMember.FRAME_BYTES_MAX) {
            close(Incident.CLOSED_BAD_FRAME);
        } else if (in.readableBytes() >= HEADER_BYTES + size) {
            byte[] frame = new byte[size];
            in.skipBytes(HEADER_BYTES).readBytes(frame);
            counters.countFrameIn(size);
            if (!replyGroup.onGroupFrame(this, Bytes.wrap(frame))) {
                close(Incident.CLOSED_BAD_FRAME);
            }
        }
    }

    /**
     * Delivers a reply that arrived on a different connection of this event loop. While reading is paused, the reply is
     * dropped, because a faulty replica could otherwise bypass the handler's backpressure.
     */
    void deliverForwarded(Bytes reply) {
        if (readingPaused || keyRetired) {
            counters.count(Incident.DROPPED_BULK_FULL);
        } else {
            connections.handler().onFrame(this, reply);
        }
    }

    boolean isReadingSuspended() {
        return readingPaused || sendBacklogged;
    }

    void deliverForwardedRequest(Bytes request) {
        ChannelHandlerContext current = context;
        if (current != null && !closed && !keyRetired) {
            lastReadNanos = System.nanoTime();
            try {
                connections.handler().onFrame(this, request);
            } catch (RuntimeException e) {
                exceptionCaught(current, e);
            }
        }
    }

    private void deliverFrame(FrameAssembler frame) {
        if (!established) {
            establish();
        }
        if (frame.size() > 0 && !closed) {
            counters.countFrameIn(frame.size());
            connections.handler().onFrame(this, Bytes.wrap(frame.completeFrame()));
        }
    }

    @Override
    public void pauseReading() {
        onEventLoop(() -> {
            ChannelHandlerContext current = context;
            if (!readingPaused && !closed && current != null) {
                readingPaused = true;
                current.channel().config().setAutoRead(false);
            }
        });
    }

    @Override
    public void resumeReading() {
        ChannelHandlerContext current = context;
        if (current != null) {
            // Always schedule this, because resuming decodes the buffered data and must not re-enter the decoder.
            current.executor().execute(this::resume);
        }
    }

    @Override
    public boolean isClosed() {
        return closed;
    }

    private void resume() {
        ChannelHandlerContext current = context;
        if (!readingPaused || closed || current == null) {
            return;
        }
        readingPaused = false;
        continueReading(current);
    }

    /** Decodes the buffered data and resumes reading, unless reading is still suspended for another reason. */
    private void continueReading(ChannelHandlerContext current) {
        if (isReadingSuspended()) {
            return;
        }
        lastReadNanos = System.nanoTime();
        groupRequest.deliver();
        try {
            super.channelRead(current, Unpooled.EMPTY_BUFFER);
        } catch (Exception e) {
            exceptionCaught(current, e);
        }
        if (!isReadingSuspended()) {
            current.channel().config().setAutoRead(true);
        }
    }

    void onEventLoop(Runnable action) {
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

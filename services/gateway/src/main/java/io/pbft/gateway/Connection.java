package io.pbft.gateway;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.util.ReferenceCountUtil;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.HttpDecoderMeter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the requests of one connection, one at a time, and closes the connection if it stalls. Even a refused request is
 * read to its end, because closing a socket with unread data resets it, and the caller may then never see the status.
 * Confined to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // Closing cannot fail in a way that needs handling.
final class Connection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
    private static final int HEADER_BYTES_MAX = 32 << 10;

    /** A decoded part of a request, with the bytes that the budget counts for it. */
    private record Part(Object message, int bytes) {}

    private final SocketChannel channel;
    private final Budget budget;
    private final BufferLimit.Account account;
    private final HttpDecoderMeter meter;
    private final Consumer<Exchange> routes;
    private final Duration timeout;

    /** The parts of pipelined requests. Reading pauses while there are any. */
    private final Queue<Part> backlog = new ArrayDeque<>();

    private @Nullable Exchange current;
    private int currentHeadBytes;
    private @Nullable Future<?> deadline;
    private boolean inputEnded;

    Connection(SocketChannel channel, Budget budget, Consumer<Exchange> routes, Duration timeout) {
        this.channel = channel;
        this.budget = budget;
        this.account = budget.openAccount(channel);
        this.meter = new HttpDecoderMeter(HEADER_BYTES_MAX, change -> budget.add(account, change));
        this.routes = routes;
        this.timeout = timeout;
    }

    void install() {
        channel.pipeline().addLast(meter, meter.newCodec(), this);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        restartDeadline();
    }

    private void restartDeadline() {
        if (deadline != null) {
            deadline.cancel(false);
        }
        if (channel.isActive()) {
            deadline = channel.eventLoop().schedule(() -> channel.close(), timeout.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        Part part = new Part(message, meter.takePart());
        budget.add(account, part.bytes());
        if (!account.isOpen()) {
            ReferenceCountUtil.release(message);
            return;
        }
        backlog.add(part);
        advance();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent) {
            inputEnded = true;
            advance();
        }
    }

    private void advance() {
        while (channel.isActive()) {
            if (current != null && current.isReceived()) {
                if (!current.finished.isDone()) {
                    break;
                }
                if (!current.keepsConnection()) {
                    channel.close();
                    return;
                }
                current = null;
                account.add(-currentHeadBytes);
            }
            Part part = backlog.poll();
            if (part == null) {
                break;
            }
            account.add(-part.bytes());
            try {
                receive(part);
            } finally {
                ReferenceCountUtil.release(part.message());
            }
        }
        if (inputEnded && (current == null || !current.outlivesInput())) {
            channel.close();
        } else if (channel.isActive()) {
            channel.config().setAutoRead(backlog.isEmpty());
        }
    }

    private void receive(Part part) {
        // Whatever follows a malformed request is discarded.
        if (current == null && part.message() instanceof HttpRequest request) {
            restartDeadline();
            currentHeadBytes = part.bytes();
            account.add(currentHeadBytes);
            Exchange started = new Exchange(channel, budget, account, request, this::restartDeadline);
            current = started;
            started.finished.thenRunAsync(this::advance, channel.eventLoop());
            routes.accept(started);
        }
        if (part.message() instanceof HttpContent content && current != null) {
            current.receive(content);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        restartDeadline();
        backlog.forEach(part -> ReferenceCountUtil.release(part.message()));
        backlog.clear();
        if (current != null) {
            current.endUpload();
            current.finished.complete(null);
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        LOG.debug("Closing the connection of {}", channel.remoteAddress(), cause);
        channel.close();
    }
}

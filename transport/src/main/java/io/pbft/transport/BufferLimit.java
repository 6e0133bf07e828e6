package io.pbft.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.RecvByteBufAllocator;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the unsent responses and unprocessed requests of all connections of a listener together. Flow control bounds
 * only one connection or stream, and clients can open thousands of them.
 *
 * <p>While the limit is exceeded, the owner with the largest total loses its fullest connection. An owner is a client's
 * key, or a remote IP address if the listener has no keys. A client therefore gains nothing by spreading its data over
 * many connections. Pausing all connections instead would let one stalled client block all other clients, and an error
 * cannot replace the response to an executed write. Thread-safe.
 */
@SuppressWarnings("exports") // Only listeners use this class, and they require Netty themselves.
public final class BufferLimit {
    private static final Logger LOG = LoggerFactory.getLogger(BufferLimit.class);

    /** The memory that a connection typically needs without reporting it, such as the state of its protocol. */
    public static final int CONNECTION_BYTES = 16 << 10;

    /** The objects of a queued write, which for a small message are far larger than its content. */
    public static final int WRITE_BYTES = 320;

    private static final int READ_BYTES = 8 << 10;

    private final long bytesMax;
    private final Set<Account> accounts = new HashSet<>();
    private long totalBytes;

    /** The bytes of the connections that this limit is closing, until their handlers have freed them. */
    private long closingBytes;

    public BufferLimit(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /**
     * Returns an allocator with which an event loop reads each connection once per pass, and little at a time. A closed
     * connection frees its input only after that pass, in which Netty's default would read up to 1 MiB from every socket.
     */
    public static RecvByteBufAllocator smallReads() {
        return new FixedRecvByteBufAllocator(READ_BYTES).maxMessagesPerRead(1);
    }

    /** Returns the account of a new connection. Its bytes are released when the connection closes. */
    public Account openAccount(Channel channel) {
        return openAccount(channel, () -> channel.eventLoop().execute(() -> closeImmediately(channel)));
    }

    /**
     * Returns the account of a connection that has its own way to close.
     *
     * @param close runs under this limit's lock, on the thread that exceeded the limit. If possible, it should close the
     *     connection directly, because the event loop may buffer much more before it runs a further task
     */
    public Account openAccount(Channel channel, Runnable close) {
        return openAccount(
                channel,
                channel.remoteAddress() instanceof InetSocketAddress remote ? remote.getAddress() : channel,
                close);
    }

    /** Returns the account of a connection that counts together with all connections that have an equal owner. */
    synchronized Account openAccount(Channel channel, Object owner, Runnable close) {
        Account account = new Account(channel, owner, close);
        accounts.add(account);
        channel.closeFuture().addListener(closed -> remove(account));
        return account;
    }

    /** Bypasses the HTTP/2 and TLS handlers, which would first try to send a last message. */
    public static void closeImmediately(Channel channel) {
        ChannelHandlerContext first = channel.pipeline().firstContext();
        if (first != null) {
            first.close();
        }
    }

    public synchronized long totalBytes() {
        return totalBytes;
    }

    /** Returns whether this many further bytes would close no connection. */
    public synchronized boolean fits(long bytes) {
        return totalBytes + bytes <= bytesMax;
    }

    /** Returns whether a further connection would raise the unreported memory above the size of this limit. */
    public synchronized boolean hasTooManyConnections() {
        return accounts.size() >= bytesMax / CONNECTION_BYTES;
    }

    private synchronized boolean isOpen(Account account) {
        return accounts.contains(account);
    }

    private synchronized void remove(Account account) {
        if (accounts.remove(account)) {
            totalBytes -= account.bytes;
        }
    }

    private synchronized void add(Account account, long bytes) {
        if (!accounts.contains(account)) {
            return;
        }
        account.bytes += bytes;
        totalBytes += bytes;
        if (totalBytes > bytesMax) {
            // Closing a connection can change other accounts, so select all of them first.
            removeUntilTotalFits().forEach(removed -> removed.close.run());
        }
    }

    /** Groups the connections only once, because one large response can displace thousands of them. */
    private List<Account> removeUntilTotalFits() {
        Map<Object, Usage> usageByOwner = new HashMap<>();
        for (Account open : accounts) {
            Usage usage = usageByOwner.computeIfAbsent(open.owner, owner -> new Usage());
            usage.bytes += open.bytes;
            usage.fullestFirst.add(open);
        }
        Queue<Usage> owners = new PriorityQueue<>(Comparator.comparingLong(usage -> -usage.bytes));
        owners.addAll(usageByOwner.values());
        List<Account> removed = new ArrayList<>();
        while (totalBytes > bytesMax) {
            Usage usage = owners.remove();
            Account largest = usage.fullestFirst.remove();
            LOG.warn(
                    "Closing the connection from {} because it occupies {} bytes, the connections of {} occupy {},"
                            + " and all connections together may occupy only {}. The client reads too slowly or has"
                            + " too many large calls in progress.",
                    largest.channel.remoteAddress(),
                    largest.bytes,
                    largest.owner,
                    usage.bytes,
                    bytesMax);
            remove(largest);
            countUntilFreed(largest.channel, largest.bytes);
            removed.add(largest);
            usage.bytes -= largest.bytes;
            owners.add(usage);
        }
        return removed;
    }

    /** Netty notifies the handlers in a task that it queues when the channel closes. */
    private void countUntilFreed(Channel channel, long bytes) {
        addClosingBytes(bytes);
        channel.closeFuture().addListener(closed -> channel.eventLoop().execute(() -> addClosingBytes(-bytes)));
    }

    private synchronized void addClosingBytes(long change) {
        closingBytes += change;
    }

    private synchronized boolean isFreeing() {
        return closingBytes > bytesMax / 8;
    }

    /** The connections of one owner. */
    private static final class Usage {
        final Queue<Account> fullestFirst = new PriorityQueue<>(Comparator.comparingLong(open -> -open.bytes));
        long bytes;
    }

    /** The buffered bytes of one connection. */
    public final class Account {
        public final Channel channel;
        private final Object owner;
        private final Runnable close;
        private long bytes;

        private Account(Channel channel, Object owner, Runnable close) {
            this.channel = channel;
            this.owner = owner;
            this.close = close;
        }

        /** Returns false if the connection is closed or about to be closed, so that it must buffer nothing further. */
        public boolean isOpen() {
            return BufferLimit.this.isOpen(this);
        }

        /**
         * Returns whether closed connections still occupy much memory. The caller should then let the event loops run
         * their queued tasks before it builds a response, because the limit has already given that memory away.
         */
        public boolean shouldYield() {
            return isFreeing();
        }

        /** Counts further bytes, or releases bytes if the number is negative. */
        public void add(long change) {
            if (change != 0) {
                BufferLimit.this.add(this, change);
            }
        }

        /** Counts the bytes of a write until it succeeds or fails. */
        public ChannelFuture addUntilDone(int size, ChannelFuture write) {
            long bytes = (long) WRITE_BYTES + size;
            add(bytes);
            return write.addListener(done -> add(-bytes));
        }
    }
}

package io.pbft.etcd.server;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits the unsent responses and unprocessed requests of all connections together. Flow control bounds only one stream,
 * and a client can open many streams or request large ranges without reading them.
 *
 * <p>If the limit is exceeded, the connection that buffers the most is closed. Pausing all connections instead would let
 * one stalled client block all other clients, and an error cannot replace the response to an executed write.
 * Thread-safe.
 */
final class BufferLimit {
    private static final Logger LOG = LoggerFactory.getLogger(BufferLimit.class);

    private final long bytesMax;
    private final Set<Account> accounts = new HashSet<>();
    private long totalBytes;

    BufferLimit(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Returns the account of a new connection. */
    synchronized Account openAccount(Channel channel) {
        Account account = new Account(channel);
        accounts.add(account);
        channel.closeFuture().addListener(closed -> remove(account));
        return account;
    }

    synchronized long totalBytes() {
        return totalBytes;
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
            // The largest account has at least the bytes that were just added, so closing it is enough.
            Account largest = Collections.max(accounts, Comparator.comparingLong(other -> other.bytes));
            remove(largest);
            LOG.warn(
                    "Closing the connection from {} because it occupies {} bytes, and all connections together may"
                            + " occupy only {}. The client reads too slowly or has too many large calls in progress.",
                    largest.channel.remoteAddress(),
                    largest.bytes,
                    bytesMax);
            largest.channel.eventLoop().execute(largest::closeConnection);
        }
    }

    /** The buffered bytes of one connection. */
    final class Account {
        final Channel channel;
        private long bytes;

        private Account(Channel channel) {
            this.channel = channel;
        }

        /** Counts further bytes, or releases bytes if the number is negative. */
        void add(long change) {
            if (change != 0) {
                BufferLimit.this.add(this, change);
            }
        }

        /** Counts the bytes of a write until it succeeds or fails. */
        ChannelFuture addUntilDone(int size, ChannelFuture write) {
            add(size);
            return write.addListener(done -> add(-size));
        }

        /** Bypasses the HTTP/2 and TLS handlers, which would first try to send a last message. */
        private void closeConnection() {
            ChannelHandlerContext first = channel.pipeline().firstContext();
            if (first != null) {
                first.close();
            }
        }
    }
}

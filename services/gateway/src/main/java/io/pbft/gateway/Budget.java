package io.pbft.gateway;

import io.netty.channel.Channel;
import io.pbft.transport.BufferLimit;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Keeps the requests and unsent responses of all connections within one limit. Confined to the event loop.
 *
 * <p>Nothing waits for memory, so uploads can neither block nor deadlock each other. If memory is short, incomplete uploads
 * are refused, because they have had no effect yet. A connection is closed only if that frees too little.
 */
final class Budget {
    private final BufferLimit limit;

    /** The incomplete uploads that occupy memory. The first one has been silent for the longest time. */
    private final Set<Exchange> uploads = new LinkedHashSet<>();

    Budget(BufferLimit limit) {
        this.limit = limit;
    }

    BufferLimit.Account openAccount(Channel channel) {
        return limit.openAccount(channel, () -> BufferLimit.closeImmediately(channel));
    }

    /** Counts further bytes of a connection, or releases bytes if the number is negative. */
    void add(BufferLimit.Account account, long bytes) {
        while (!limit.fits(bytes) && !uploads.isEmpty() && account.isOpen()) {
            uploads.iterator().next().refuseUpload();
        }
        account.add(bytes);
    }

    /** Counts the growth of an upload, which becomes the last one to be refused. */
    void growUpload(Exchange upload, BufferLimit.Account account, long bytes) {
        uploads.remove(upload);
        add(account, bytes);
        uploads.add(upload);
    }

    void endUpload(Exchange upload, BufferLimit.Account account, long bytes) {
        uploads.remove(upload);
        account.add(-bytes);
    }
}

package io.pbft.zookeeper.core;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Limits the memory of all watches by closing the fullest connections of the IP address that occupies the most.
 *
 * <p>Rejecting new watches instead would let one client deny them to all others. Clients also ignore an error when they
 * restore their watches, and would then miss changes. Watches do not share the limit of the socket buffers, because
 * slow readers could then displace a large cache. Not thread-safe.
 */
final class WatchLimit {
    private final Watches watches;
    private final long bytesMax;
    private final Effects effects;

    WatchLimit(Watches watches, long bytesMax, Effects effects) {
        this.watches = watches;
        this.bytesMax = bytesMax;
        this.effects = effects;
    }

    /**
     * Closes connections until the watches fit. Call it after each new watch, so that a single address frees enough.
     *
     * @param close closes a connection and removes its watches
     */
    void enforce(Collection<Connection> connections, Consumer<Connection> close) {
        if (watches.totalBytes() <= bytesMax) {
            return;
        }
        TreeMap<String, Long> bytesOfAddress = new TreeMap<>();
        connections.forEach(each -> bytesOfAddress.merge(each.address, watches.bytesOf(each.number), Long::sum));
        String address = Collections.max(bytesOfAddress.entrySet(), Map.Entry.comparingByValue())
                .getKey();
        List<Connection> fullestFirst = new ArrayList<>(connections);
        fullestFirst.removeIf(each -> !each.address.equals(address));
        fullestFirst.sort(Comparator.comparingLong(each -> -watches.bytesOf(each.number)));
        for (Connection connection : fullestFirst) {
            effects.log("Closed the connection from " + address + " because its watches occupy "
                    + watches.bytesOf(connection.number) + " bytes, and all watches together may occupy only "
                    + bytesMax + ". Remove unused watches, or give the front end a larger heap.");
            close.accept(connection);
            if (watches.totalBytes() <= bytesMax) {
                return;
            }
        }
    }
}

package io.pbft.replica.transfer;

import java.util.Set;
import java.util.TreeSet;

/** Tracks the peers that are not queried for a while, because they sent an invalid node. Not thread-safe. */
final class SourceBans {
    /**
     * All bans end this long after the latest one (rule: sources rotate). A correct source that has diverged also sends
     * invalid nodes, and it may be the only available source after it has recovered.
     */
    static final int BAN_MILLIS = 10_000;

    private final Set<Integer> banned = new TreeSet<>();
    private final int sourceCount;
    private final long banTicks;
    private long endTick;

    SourceBans(int sourceCount, int tickMillis) {
        this.sourceCount = sourceCount;
        this.banTicks = Math.max(2, BAN_MILLIS / tickMillis);
    }

    void add(int replica, long tick) {
        banned.add(replica);
        endTick = tick + banTicks;
    }

    boolean contains(int replica) {
        return banned.contains(replica);
    }

    void liftIfDue(long tick) {
        // At most f sources are faulty. If all are banned, the error is local, so lift the bans early.
        if (tick >= endTick || banned.size() == sourceCount) {
            banned.clear();
        }
    }
}

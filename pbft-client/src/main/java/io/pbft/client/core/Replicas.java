package io.pbft.client.core;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import java.util.ArrayList;
import java.util.List;

/**
 * Tracks the members, their reachability and the rotation of the replica that sends full results. All members initially
 * count as reachable. Not thread-safe.
 */
public final class Replicas {
    boolean[] up;

    /** Bit i is set if replica i rejected this client's key and has not accepted a connection since. */
    private int rejecting;

    private Members members;
    private long era;
    private final int smallBytes;
    private int replier;

    /** The moving average of the result size in bytes, scaled by eight. */
    private long resultBytes8;

    Replicas(Config config, int firstReplier) {
        this.members = config.members();
        this.era = config.era();
        this.up = new boolean[members.end()];
        this.smallBytes = config.smallBytes();
        this.replier = firstReplier;
        members.ids().forEach(replica -> up[replica] = true);
    }

    /** Switches to a new membership and marks all members as unreachable. */
    void regroup(Members next, long nextEra) {
        members = next;
        era = nextEra;
        rejecting = 0;
        up = new boolean[next.end()];
    }

    void setRejectsKey(int replica, boolean rejects) {
        if (members.has(replica)) {
            rejecting = rejects ? rejecting | (1 << replica) : rejecting & ~(1 << replica);
        }
    }

    public boolean quorumRejectsKey() {
        return Integer.bitCount(rejecting) >= quorum().quorum();
    }

    public Members members() {
        return members;
    }

    public Quorum quorum() {
        return members.quorum();
    }

    /** Returns the era of the current membership. */
    public long era() {
        return era;
    }

    /** Returns the highest replica ID plus one. */
    public int end() {
        return up.length;
    }

    public boolean isUp(int replica) {
        return up[replica];
    }

    boolean anyUp() {
        return !allUp().isEmpty();
    }

    public List<Integer> allUp() {
        List<Integer> replicas = new ArrayList<>(up.length);
        for (int i = 0; i < up.length; i++) {
            if (up[i]) {
                replicas.add(i);
            }
        }
        return replicas;
    }

    void answered(int resultBytes) {
        resultBytes8 += resultBytes - resultBytes8 / 8;
    }

    /** Returns the next replica to send full results, or -1 for all. Small results come from all, to avoid a fetch. */
    int nextReplier() {
        if (resultBytes8 < 8L * smallBytes) {
            return -1;
        }
        for (int i = 0; i < up.length; i++) {
            replier = (replier + 1) % up.length;
            if (up[replier]) {
                break;
            }
        }
        return replier;
    }
}

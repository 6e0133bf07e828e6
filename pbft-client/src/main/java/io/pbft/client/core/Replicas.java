package io.pbft.client.core;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import java.util.ArrayList;
import java.util.List;

/**
 * Whose answers count, which of them can be reached, and whose turn it is to send results in full. Until told otherwise all
 * members are reachable. NOT thread-safe.
 */
final class Replicas {
    boolean[] up;

    /** Bit i is set if replica i rejected this client's key and has not accepted a connection since. */
    private int rejecting;

    private Members members;
    private long era;
    private final int smallBytes;
    private int replier;

    /** Smoothed: eight times the bytes of a result. */
    private long resultBytes8;

    Replicas(Config config, int firstReplier) {
        this.members = config.members();
        this.era = config.era();
        this.up = new boolean[members.end()];
        this.smallBytes = config.smallBytes();
        this.replier = firstReplier;
        members.ids().forEach(replica -> up[replica] = true);
    }

    /** Others are members from now on. None of them is reachable until that is told. */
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

    boolean quorumRejectsKey() {
        return Integer.bitCount(rejecting) >= quorum().quorum();
    }

    Members members() {
        return members;
    }

    Quorum quorum() {
        return members.quorum();
    }

    /** The number of the era in which they are the members. */
    long era() {
        return era;
    }

    /** One more than the highest number of a replica. */
    int end() {
        return up.length;
    }

    boolean anyUp() {
        return !allUp().isEmpty();
    }

    List<Integer> allUp() {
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

    /** While results are small all replicas send them in full, which needs no second round; otherwise one, in turn. */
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

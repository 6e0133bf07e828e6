package io.pbft.client.core;

import io.pbft.protocol.membership.Members;
import java.util.Arrays;

/**
 * Estimates the current view as the highest view that f + 1 replicas have reached according to their signed replies.
 * One of them is correct, so faulty replicas cannot advance the estimate to a view that does not exist. Replaying old
 * replies cannot lower it either. Not thread-safe.
 */
final class ViewBelief {
    private Members members;
    private long[] views;
    private long view;

    ViewBelief(Members members) {
        this.members = members;
        this.views = new long[members.end()];
    }

    /** Discards the reports of the previous membership. Views of a later era exceed all earlier views. */
    void regroup(Members next) {
        members = next;
        views = new long[next.end()];
    }

    long view() {
        return view;
    }

    int primary() {
        return members.primary(view);
    }

    /** Records a replica's view, and returns whether the estimate advanced. */
    boolean learn(int replica, long reported) {
        if (reported <= views[replica]) {
            return false;
        }
        views[replica] = reported;
        long[] sorted = views.clone();
        Arrays.sort(sorted);
        long vouched = sorted[sorted.length - members.quorum().weak()];
        boolean changed = vouched > view;
        view = vouched;
        return changed;
    }
}

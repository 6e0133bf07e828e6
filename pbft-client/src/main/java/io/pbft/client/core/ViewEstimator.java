package io.pbft.client.core;

import io.pbft.protocol.membership.Members;
import java.util.Arrays;

/**
 * Estimates the current view as the highest view that f + 1 replicas have reached according to their signed replies.
 * One of them is correct, so faulty replicas cannot advance the estimate to a view that does not exist. Replaying old
 * replies cannot lower it either. Not thread-safe.
 */
final class ViewEstimator {
    private Members members;
    private long[] reportedViews;
    private long view;

    ViewEstimator(Members members) {
        this.members = members;
        this.reportedViews = new long[members.idLimit()];
    }

    /** Discards the reports of the previous membership. Views of a later era exceed all earlier views. */
    void switchMembership(Members next) {
        members = next;
        reportedViews = new long[next.idLimit()];
    }

    long view() {
        return view;
    }

    int primary() {
        return members.primary(view);
    }

    /** Records a replica's view, and returns whether the estimate advanced. */
    boolean recordView(int replica, long reported) {
        if (reported <= reportedViews[replica]) {
            return false;
        }
        reportedViews[replica] = reported;
        long[] sorted = reportedViews.clone();
        Arrays.sort(sorted);
        long attestedView = sorted[sorted.length - members.quorum().weak()];
        boolean changed = attestedView > view;
        view = attestedView;
        return changed;
    }
}

package io.pbft.client.core;

import io.pbft.protocol.membership.Members;
import java.util.Arrays;

/**
 * The view that a client believes in: the greatest that f + 1 replicas have reached or passed by their own signed word. One
 * of them is correct, so f liars can neither push it beyond a view that exists nor, with what they said before, pull it back.
 * NOT thread-safe.
 */
final class ViewBelief {
    private Members members;
    private long[] views;
    private long view;

    ViewBelief(Members members) {
        this.members = members;
        this.views = new long[members.end()];
    }

    /** What others said before counts no more. Views of a later era are greater than all before. */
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

    /** Whether the view that is believed in changed by what {@code replica} reports. */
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

package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Derives later administrators from the known ones by following the {@link Succession}s that one replica sent.
 *
 * <p>The known administrators may be newer than their configuration number suggests. The first successions then lead up
 * to them and may be signed with keys that are no longer known. A single key does not identify those successions,
 * because an administrator may return to an earlier key. This class therefore processes all successions in order and
 * skips any that the current administrators did not approve. Whenever the latest key received for every administrator
 * equals the known key, the known administrators are current again, regardless of any skipped successions.
 *
 * <p>Not thread-safe.
 */
public final class Successors {
    private final Digest clusterId;
    private final SignatureScheme scheme;
    private final Deque<Succession> shown = new ArrayDeque<>();
    private Administrators known;
    private Administrators now;

    /** The signed configuration number of the latest change, by administrator index. */
    private final TreeMap<Integer, Long> numbers = new TreeMap<>();

    /** The indexes of the administrators whose latest key differs from the known key. */
    private final TreeSet<Integer> others = new TreeSet<>();

    public Successors(ClusterConfig known, List<Succession> shown, SignatureScheme scheme) {
        this.clusterId = known.clusterId();
        this.scheme = scheme;
        this.known = known.administrators();
        this.now = this.known;
        for (Succession one : shown) {
            if (one.number() > this.known.configuration()) {
                this.shown.add(one);
            }
        }
    }

    public Administrators now() {
        return now;
    }

    /** Marks the current administrators as proven, so that later successions are checked only against them. */
    public void trustThose() {
        known = now;
        others.clear();
    }

    /** Advances until the current administrators match the approvals, or until no successions remain. */
    public void seek(List<Change.Approval> approvals) {
        boolean more = true;
        while (more && !now.approve(approvals)) {
            more = advance();
        }
    }

    /** Advances to the next administrators. Returns false if no remaining succession leads to any. */
    private boolean advance() {
        while (!shown.isEmpty()) {
            Succession one = shown.remove();
            boolean approved = now.approve(one.change().approvals());
            if (!one.isOf(known) || !isLater(one) || (approved && !one.change().isSigned(clusterId, scheme))) {
                // A correct replica sends no invalid or repeated succession. Stop here to bound the wasted work.
                shown.clear();
                return false;
            }
            if (approved) {
                now = one.after(now);
            }
            if (one.key().equals(known.keys().get(one.place()))) {
                others.remove(one.place());
            } else {
                others.add(one.place());
            }
            if (others.isEmpty()) {
                now = new Administrators(known.needed(), known.keys(), now.configuration());
            }
            if (approved) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the numbers of this administrator's changes increase, as they do in chronological order. */
    private boolean isLater(Succession one) {
        long number = one.change().change().next().number();
        Long before = numbers.put(one.place(), number);
        return before == null || number > before;
    }
}

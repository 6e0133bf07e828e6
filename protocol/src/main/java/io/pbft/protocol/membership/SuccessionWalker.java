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
public final class SuccessionWalker {
    private final Digest clusterId;
    private final SignatureScheme scheme;
    private final Deque<Succession> remaining = new ArrayDeque<>();
    private Administrators trusted;
    private Administrators current;

    /** The signed configuration number of the latest change, by administrator index. */
    private final TreeMap<Integer, Long> latestConfigurations = new TreeMap<>();

    /** The indexes of the administrators whose latest key differs from the known key. */
    private final TreeSet<Integer> changedIndexes = new TreeSet<>();

    public SuccessionWalker(ClusterConfig trusted, List<Succession> remaining, SignatureScheme scheme) {
        this.clusterId = trusted.clusterId();
        this.scheme = scheme;
        this.trusted = trusted.administrators();
        this.current = this.trusted;
        for (Succession one : remaining) {
            if (one.configuration() > this.trusted.configuration()) {
                this.remaining.add(one);
            }
        }
    }

    public Administrators current() {
        return current;
    }

    /** Marks the current administrators as proven, so that later successions are checked only against them. */
    public void trustCurrent() {
        trusted = current;
        changedIndexes.clear();
    }

    /** Advances until the current administrators match the approvals, or until no successions remain. */
    public void advanceToApprovers(List<Change.Approval> approvals) {
        boolean more = true;
        while (more && !current.approve(approvals)) {
            more = advance();
        }
    }

    /** Advances to the next administrators. Returns false if no remaining succession leads to any. */
    private boolean advance() {
        while (!remaining.isEmpty()) {
            Succession one = remaining.remove();
            boolean approved = current.approve(one.change().approvals());
            if (!one.appliesTo(trusted)
                    || !recordIfLater(one)
                    || (approved && !one.change().isSigned(clusterId, scheme))) {
                // A correct replica sends no invalid or repeated succession. Stop here to bound the wasted work.
                remaining.clear();
                return false;
            }
            if (approved) {
                current = one.applyTo(current);
            }
            if (one.key().equals(trusted.keys().get(one.administratorIndex()))) {
                changedIndexes.remove(one.administratorIndex());
            } else {
                changedIndexes.add(one.administratorIndex());
            }
            if (changedIndexes.isEmpty()) {
                current = new Administrators(trusted.needed(), trusted.keys(), current.configuration());
            }
            if (approved) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the numbers of this administrator's changes increase, as they do in chronological order. */
    private boolean recordIfLater(Succession one) {
        long number = one.change().change().registration().configuration();
        Long before = latestConfigurations.put(one.administratorIndex(), number);
        return before == null || number > before;
    }
}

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
    private final Deque<Succession> remainingChanges = new ArrayDeque<>();
    private Administrators trustedAdmins;
    private Administrators currentAdmins;

    /** The signed configuration number of the latest change, by administrator index. */
    private final TreeMap<Integer, Long> latestConfigurations = new TreeMap<>();

    /** The indexes of the administrators whose latest key differs from the known key. */
    private final TreeSet<Integer> changedAdminIndexes = new TreeSet<>();

    public SuccessionWalker(ClusterConfig trustedAdmins, List<Succession> remainingChanges, SignatureScheme scheme) {
        this.clusterId = trustedAdmins.clusterId();
        this.scheme = scheme;
        this.trustedAdmins = trustedAdmins.administrators();
        this.currentAdmins = this.trustedAdmins;
        for (Succession succession : remainingChanges) {
            if (succession.configuration() > this.trustedAdmins.configuration()) {
                this.remainingChanges.add(succession);
            }
        }
    }

    public Administrators currentAdmins() {
        return currentAdmins;
    }

    /** Marks the current administrators as proven, so that later successions are checked only against them. */
    public void trustCurrent() {
        trustedAdmins = currentAdmins;
        changedAdminIndexes.clear();
    }

    /** Advances until the current administrators match the approvals, or until no successions remain. */
    public void advanceToApprovers(List<Change.Approval> approvals) {
        boolean more = true;
        while (more && !currentAdmins.approve(approvals)) {
            more = advance();
        }
    }

    /** Advances to the next administrators. Returns false if no remaining succession leads to any. */
    private boolean advance() {
        while (!remainingChanges.isEmpty()) {
            Succession succession = remainingChanges.remove();
            boolean approved = currentAdmins.approve(succession.approved().approvals());
            if (!succession.appliesTo(trustedAdmins)
                    || !recordIfLater(succession)
                    || (approved && !succession.approved().isSigned(clusterId, scheme))) {
                // A correct replica sends no invalid or repeated succession. Stop here to bound the wasted work.
                remainingChanges.clear();
                return false;
            }
            if (approved) {
                currentAdmins = succession.applyTo(currentAdmins);
            }
            if (succession.newKey().equals(trustedAdmins.keys().get(succession.administratorIndex()))) {
                changedAdminIndexes.remove(succession.administratorIndex());
            } else {
                changedAdminIndexes.add(succession.administratorIndex());
            }
            if (changedAdminIndexes.isEmpty()) {
                currentAdmins =
                        new Administrators(trustedAdmins.needed(), trustedAdmins.keys(), currentAdmins.configuration());
            }
            if (approved) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the numbers of this administrator's changes increase, as they do in chronological order. */
    private boolean recordIfLater(Succession succession) {
        long number = succession.registration().configuration();
        Long before = latestConfigurations.put(succession.administratorIndex(), number);
        return before == null || number > before;
    }
}

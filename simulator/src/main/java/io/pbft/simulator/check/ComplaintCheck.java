package io.pbft.simulator.check;

import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;

/**
 * Checks that a correct replica leaves a view because of complaints only if the replicas that have no complaint against
 * the primary do not form a quorum (rule: complaints). Not thread-safe.
 */
final class ComplaintCheck {
    private final ViolationCollector findings;
    private final Set<Integer> faultyReplicas;
    private final IntFunction<Members> membersSeenBy;

    /** The replicas that have complained, by view. */
    private final Map<Long, Set<Integer>> complainersByView = new TreeMap<>();

    /** The highest view that each replica has reached. */
    private final Map<Integer, Long> highestViews = new TreeMap<>();

    ComplaintCheck(ViolationCollector findings, Set<Integer> faultyReplicas, IntFunction<Members> membersSeenBy) {
        this.findings = findings;
        this.faultyReplicas = faultyReplicas;
        this.membersSeenBy = membersSeenBy;
    }

    void onEffect(int replica, Effect effect) {
        if (effect instanceof Effect.Broadcast sent
                && sent.message() instanceof Status status
                && status.isSlowPrimaryReport()) {
            complainersByView
                    .computeIfAbsent(status.view(), view -> new TreeSet<>())
                    .add(replica);
        } else if (effect instanceof Effect.ReportEvent note) {
            highestViews.merge(replica, note.view(), Math::max);
            if (note.event() == CoreEvent.REQUEST_TIMED_OUT && note.detail().contains("complain")) {
                checkViewChange(replica, note.view());
            }
        }
    }

    private void checkViewChange(int replica, long view) {
        Members members = membersSeenBy.apply(replica);
        Set<Integer> content = new TreeSet<>(members.ids());
        content.removeAll(complainersByView.getOrDefault(view, Set.of()));
        content.removeIf(other -> faultyReplicas.contains(other) || highestViews.getOrDefault(other, view) > view);
        content.add(members.primary(view));
        if (content.contains(replica) || content.size() >= members.quorum().quorum()) {
            findings.report(
                    Check.CALM,
                    "replica " + replica + " left view " + view
                            + " because of complaints about the primary, although replicas " + content
                            + " had not complained");
        }
    }
}

package io.pbft.simulator.check;

import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.monitor.PreferredPrimary;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks that a correct primary resigns for the preferred primary only if its successors and a quorum have been in its
 * view, and at exponentially growing intervals (rule: preferred primary). Not thread-safe.
 */
final class HandoverCheck {
    private record Handover(long era, long micros) {}

    private final ViolationCollector findings;
    private final Set<Integer> faultyReplicas;

    /** The replicas that have reported working in each view. */
    private final Map<Long, Set<Integer>> membersByView = new HashMap<>();

    /** The handovers of each replica's current process. */
    private final Map<Integer, List<Handover>> handovers = new HashMap<>();

    HandoverCheck(ViolationCollector findings, Set<Integer> faultyReplicas) {
        this.findings = findings;
        this.faultyReplicas = faultyReplicas;
    }

    static boolean isHandover(Effect.ReportEvent note) {
        return note.event() == CoreEvent.STATUS_CHANGED && note.detail().contains("preferred primary");
    }

    void onStarted(int replica) {
        handovers.remove(replica);
    }

    void onSent(int replica, Message message) {
        if (message instanceof Status status && !status.changingView()) {
            membersByView
                    .computeIfAbsent(status.view(), view -> new HashSet<>())
                    .add(replica);
        }
    }

    void onHandover(int replica, Config config, long nextView, long micros) {
        Members members = config.era().members();
        Set<Integer> present = new HashSet<>(membersByView.getOrDefault(nextView - 1, Set.of()));
        present.addAll(faultyReplicas);
        present.add(replica);
        int preferred = config.parameters().preferredPrimary();
        if (present.size() < members.quorum().quorum()
                || !present.containsAll(List.of(preferred, members.primary(nextView)))) {
            findings.report(
                    Check.CALM,
                    "replica " + replica + " resigned as primary, although only replicas " + present
                            + " were in its view");
        }
        List<Handover> earlier = handovers.computeIfAbsent(replica, id -> new ArrayList<>());
        earlier.removeIf(handover -> handover.era() != config.era().number());
        if (!earlier.isEmpty()) {
            long waited = micros - earlier.get(earlier.size() - 1).micros();
            long holdDown = (1_000L * config.parameters().viewChangeTimeoutMaxMillis())
                    << Math.min(earlier.size() - 1, PreferredPrimary.DOUBLINGS_MAX);
            // The replica's clock may run fast.
            if (waited < holdDown * 3 / 4) {
                findings.report(
                        Check.CALM,
                        "replica " + replica + " resigned as primary again after " + waited / 1_000
                                + " ms, but must wait " + holdDown / 1_000 + " ms");
            }
        }
        earlier.add(new Handover(config.era().number(), micros));
    }
}

package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Produces the finding for states or outcomes that no quorum shares. Stateless and thread-safe. */
final class DivergenceChecks {
    private static final String OUTCOMES_REMEDY = " The replicas hold all replies from this batch on, and a restart"
            + " does not change their outcomes. To see the operation and the keys, run pbft doctor on a replica's"
            + " machine as the replica's user. Start any offline replica, because its vote may complete a quorum."
            + " Otherwise run: pbft repair prepare --dir D FILE. See \"Repair the cluster\" in the manual.";
    private static final String STATES_REMEDY = " Stop the clients, but do not stop or restart a replica, because it"
            + " would execute acknowledged operations again, possibly with different results. First run: pbft repair"
            + " prepare --dir D FILE. Its review lists the differing keys on each replica's machine. See"
            + " \"Repair the cluster\" in the manual.";

    /** It does not rely on the report, because only an approved repair can be applied. */
    private static final String PENDING_REMEDY =
            " Some replicas report that they have accepted a repair. Run pbft repair apply"
                    + " with the same file and approvals for each remaining replica, and only then restart it.";

    private static final String RESTART_BAN = "do not stop or restart";

    private DivergenceChecks() {}

    /** Returns whether a replica reports a divergence, unless f + 1 replicas do not and fewer than f + 1 do. */
    static boolean isReported(Quorum quorum, List<ProbeResult> running) {
        long reporters = running.stream()
                .filter(probe -> !probe.concerns(Concern.Kind.STATE_DIFFERS).isEmpty())
                .count();
        long voters = running.stream()
                .filter(probe -> Diagnosis.isVoting(probe)
                        && probe.concerns(Concern.Kind.STATE_DIFFERS).isEmpty())
                .count();
        return reporters >= quorum.weak() || (reporters > 0 && voters < quorum.weak());
    }

    /** If the remedy for a divergence forbids restarts, makes all other remedies wait for it. */
    static List<Finding> deferRestarts(List<Finding> findings) {
        boolean isBanned = findings.stream().anyMatch(finding -> finding.todo().contains(RESTART_BAN));
        return findings.stream()
                .map(each -> isBanned
                                && !each.todo().contains(RESTART_BAN)
                                && each.todo().toLowerCase(Locale.ROOT).contains("restart")
                        ? new Finding(
                                each.code(),
                                each.blocks(),
                                each.what(),
                                each.how(),
                                "Resolve STATES_DIFFER first. " + each.todo())
                        : each)
                .toList();
    }

    /** Reports the position that most replicas name, because a faulty replica can name any. */
    static Optional<Finding> of(Quorum quorum, List<ProbeResult> running) {
        // Replicas with the same state report the same set of differing peers.
        Map<List<Integer>, List<Integer>> groups = new LinkedHashMap<>();
        List<Long> seqs = new ArrayList<>();
        for (ProbeResult probe : running) {
            List<Concern> different = probe.concerns(Concern.Kind.STATE_DIFFERS);
            if (!different.isEmpty()) {
                seqs.add(different.get(0).amount());
                groups.computeIfAbsent(different.stream().map(Concern::replica).toList(), first -> new ArrayList<>())
                        .add(probe.id());
            }
        }
        if (!isReported(quorum, running)) {
            return Optional.empty();
        }
        long seq = Collections.max(seqs, Comparator.comparingInt(each -> Collections.frequency(seqs, each)));
        // The remedy for states is also safe for outcomes, but the reverse is not true.
        boolean isOutcome =
                running.stream().filter(ProbeResult::reportsDivergentOutcome).count() >= quorum.weak();
        String noun = isOutcome ? "outcome" : "state";
        return Optional.of(new Finding(
                true,
                Finding.Kind.STATES_DIFFER.summary(),
                (isOutcome ? "At batch " : "At checkpoint ") + seq + ": "
                        + groups.values().stream()
                                .map(replicas -> replicas.size() == 1
                                        ? "replica " + replicas.get(0) + " has its own " + noun
                                        : "replicas " + replicas + " share one " + noun)
                                .collect(Collectors.joining(", "))
                        + "; a quorum needs " + quorum.quorum() + " replicas with the same " + noun + "."
                        + (seqs.size() < quorum.weak() ? " Too few replicas report this to rule out a lie." : ""),
                "The usual cause is a service that is not deterministic, or different builds of it."
                        + remedy(quorum, running, isOutcome)));
    }

    private static String remedy(Quorum quorum, List<ProbeResult> running, boolean isOutcome) {
        long pending = running.stream().filter(Diagnosis::isRepairPending).count();
        if (pending == 0) {
            return isOutcome ? OUTCOMES_REMEDY : STATES_REMEDY;
        }
        return pending >= quorum.weak()
                ? PENDING_REMEDY
                : PENDING_REMEDY
                        + " If there is no such repair, stop the clients, keep all replicas running,"
                        + " and run: pbft repair prepare --dir D FILE.";
    }
}

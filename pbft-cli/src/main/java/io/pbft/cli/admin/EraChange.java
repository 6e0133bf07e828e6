package io.pbft.cli.admin;

import io.pbft.cli.admin.AdminSession.Configuration;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.cluster.ReplicaRow;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.client.RejectedException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Plan;
import io.pbft.replica.server.ReplicaFolder;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reconfigures the replicas or parameters of a running cluster. It signs and submits a plan, which takes effect at a
 * future sequence number once the replicas have agreed on it.
 */
final class EraChange {
    private static final long PATIENCE_MILLIS = 60_000;
    private static final long PAUSE_MILLIS = 50;

    private final ClusterFolder folder;
    private final AdminSession session;
    private final PrintWriter err;
    private final AdminResult.Standing standing;
    private final ClusterConfig before;

    /** The members after the pending change completes, or the current members if no change is pending. */
    private final List<ReplicaInfo> awaited;

    EraChange(ClusterFolder folder, AdminSession session, PrintWriter err) {
        this.folder = folder;
        this.err = err;
        this.session = session;
        this.standing = session.standing();
        this.before = session.inForce(standing);
        this.awaited =
                standing.awaited().map(approved -> approved.plan().replicas()).orElse(before.replicas());
    }

    /** Returns the active configuration. */
    ClusterConfig before() {
        return before;
    }

    /** Returns the future members, including joining replicas. */
    List<ReplicaInfo> awaited() {
        return awaited;
    }

    Optional<PendingPlan> pending() {
        return standing.awaited().map(approved -> new PendingPlan(approved, before));
    }

    /** Returns whether a plan is committed but its era has not begun. Such a plan can no longer be cancelled. */
    boolean isUnderWay() {
        return standing.border() > 0;
    }

    /**
     * Checks a change without submitting it.
     *
     * @return a description of the resulting fault tolerance
     * @throws CliException if the change would be rejected or stall the cluster
     */
    String look(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Quorum quorum = checkedPlan(replicas, parameters).members().quorum();
        return quorum.replicas() + " replicas, of which " + quorum.faulty()
                + " may be faulty. The cluster needs a quorum of " + quorum.quorum();
    }

    /**
     * Submits a change and waits until it takes effect.
     *
     * @return the number of the new configuration
     * @throws CliException if the change is rejected or its outcome is unknown
     */
    long make(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Plan plan = checkedPlan(replicas, parameters);
        Configuration known = configurationBefore(parameters);
        long number = made(session.adopt(plan), known);
        AdminResult.Standing next = awaitEra(plan.era());
        Configuration now = raisesResultLimit(parameters) ? session.configuration() : known;
        session.updateFile(new Configuration(number, now.needed(), now.registered()), next);
        if (standing.awaited().isPresent()) {
            // The pending plan targeted the era that has just started, so submit it again for the next era.
            try {
                requirePendingApproved(now);
                Plan later = plan(plan.era() + 1, replicas, withNewcomers(replicas), parameters);
                number = made(session.await(later), now);
                reportPending(later, session.inForce(next));
            } catch (CliException e) {
                if (e.exitCode() == Exit.UNREACHABLE) {
                    throw e;
                }
                throw CliException.failed("the change took effect, but the pending membership change was dropped: "
                        + e.getMessage() + ". Add the joining replicas again with 'pbft member add'");
            }
            session.updateFile(new Configuration(number, now.needed(), now.registered()), next);
        }
        return number;
    }

    /**
     * Submits a change that takes effect once its new replicas have copied the state, and returns without waiting. A
     * list without new replicas clears the pending change.
     */
    long await(List<ReplicaInfo> replicas) {
        Plan plan = checkedPlan(replicas, before.parameters());
        long number = submitPending(plan);
        reportPending(plan, before);
        return number;
    }

    /** Cancels the pending change by replacing it with a plan that has no new replicas. */
    long cancelPending() {
        long number = submitPending(new Plan(
                standing.number() + 1,
                before.replicas(),
                before.parameters(),
                before.era().leader(),
                AdminSession.validUntilMillis()));
        pending().orElseThrow().joining().forEach(replica -> forgetJoining(replica.id()));
        return number;
    }

    /** Keeps {@code pbft up} from starting a local replica that will no longer join. */
    void forgetJoining(int id) {
        ReplicaFolder replica = ReplicaFolder.of(folder.path(), id);
        if (Files.exists(replica.path())) {
            replica.setJoined();
        }
    }

    /**
     * Signs the pending change with the current keys. A client whose {@code cluster.json} has an administrator's new key
     * does not accept a plan signed with the old one.
     */
    void signPendingAgain() {
        Plan pending = pending().orElseThrow().plan();
        submitPending(new Plan(
                pending.era(),
                pending.replicas(),
                pending.parameters(),
                pending.leader(),
                Math.max(pending.validUntilMillis() + 1, AdminSession.validUntilMillis())));
    }

    /** Waits until the era of the committed plan begins, and records it in {@code cluster.json}. */
    ClusterConfig awaitCommitted() {
        Configuration now = session.configuration();
        AdminResult.Standing next = awaitEra(standing.number() + 1);
        session.updateFile(now, next);
        return session.inForce(next);
    }

    private long submitPending(Plan plan) {
        Configuration now = session.configuration();
        long number = made(session.await(plan), now);
        session.updateFile(new Configuration(number, now.needed(), now.registered()), standing);
        return number;
    }

    /** Shows the whole pending change, because the operator has just signed all of it, including earlier parts. */
    private void reportPending(Plan plan, ClusterConfig active) {
        PendingPlan signed = new PendingPlan(new Plan.Approved(plan, List.of()), active);
        if (!signed.joining().isEmpty()) {
            err.println("Pending membership change: " + signed.describe() + ".");
        }
    }

    private boolean raisesResultLimit(ProtocolParameters next) {
        return next.resultBytesMax() > before.parameters().resultBytesMax();
    }

    /**
     * Reads the configuration. If {@code resultBytesMax} is too small for the answer, a change that raises the limit must
     * still be possible, so it is checked against {@code cluster.json} instead. The replicas verify its signatures anyway.
     */
    private Configuration configurationBefore(ProtocolParameters next) {
        try {
            return session.configuration();
        } catch (RejectedException e) {
            if (Failures.isResultTooLarge(e) && raisesResultLimit(next)) {
                return session.administratorsInFile();
            }
            throw e;
        }
    }

    private void requirePendingApproved(Configuration now) {
        Optional<PendingPlan> orphaned =
                pending().filter(pending -> !pending.isApprovedBy(now.administratorKeys(), now.needed()));
        if (orphaned.isPresent()) {
            throw CliException.failed("a membership change signed with a retired administrator key is pending: "
                    + orphaned.get().describe() + ". Cancel it first: pbft member cancel --dir " + folder.path());
        }
    }

    /** Builds the plan for the next era. Dry runs and real changes both pass through these checks. */
    private Plan checkedPlan(List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        Configuration now = configurationBefore(parameters);
        session.requireSignatures(now);
        if (isUnderWay()) {
            throw session.refused(Verdict.BORDER_AHEAD, now);
        }
        requirePendingApproved(now);
        Plan plan = plan(standing.number() + 1, before.replicas(), replicas, parameters);
        if (!replicas.equals(before.replicas())) {
            err.println("Warning: clients of release 0.1.0 do not follow changes of replicas or their keys. They keep"
                    + " trusting the old set and lose their tolerance of faulty replicas. Upgrade any such clients.");
        }
        return plan;
    }

    private Plan plan(long era, List<ReplicaInfo> members, List<ReplicaInfo> replicas, ProtocolParameters parameters) {
        List<Integer> working = working();
        List<Integer> staying = staying(members, replicas);
        requireQuorum(new Quorum(replicas.size()), staying, working);
        int leader = staying.stream().filter(working::contains).findFirst().orElseThrow();
        try {
            return new Plan(era, replicas, parameters, leader, AdminSession.validUntilMillis());
        } catch (IllegalArgumentException e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        }
    }

    private long made(AdminResult.Made made, Configuration now) {
        if (made.verdict() != Verdict.DONE) {
            throw session.refused(made.verdict(), now);
        }
        return made.number();
    }

    /** Applies the pending additions and replacements to {@code members}. */
    private List<ReplicaInfo> withNewcomers(List<ReplicaInfo> members) {
        List<ReplicaInfo> all = new ArrayList<>();
        for (ReplicaInfo replica : awaited) {
            members.stream()
                    .filter(member -> member.id() == replica.id())
                    .findFirst()
                    .or(() -> before.replica(replica.id()).isPresent() ? Optional.empty() : Optional.of(replica))
                    .ifPresent(all::add);
        }
        return all;
    }

    /** Returns the IDs of the replicas that currently serve requests. */
    private List<Integer> working() {
        List<ReplicaRow> rows = ReplicaRow.askHere(folder, before);
        Stream<ReplicaRow> remote = rows.stream().allMatch(row -> row.status() != null)
                ? Stream.empty()
                : session.probe(before).stream()
                        .map(seen -> new ReplicaRow(
                                seen.id(),
                                seen.news() == null ? null : seen.news().status(),
                                seen.problem()));
        return Stream.concat(rows.stream(), remote)
                .filter(ReplicaRow::serves)
                .map(ReplicaRow::id)
                .distinct()
                .toList();
    }

    private static List<Integer> staying(List<ReplicaInfo> members, List<ReplicaInfo> replicas) {
        return replicas.stream()
                .filter(replica -> members.stream()
                        .anyMatch(known ->
                                known.id() == replica.id() && known.publicKey().equals(replica.publicKey())))
                .map(ReplicaInfo::id)
                .toList();
    }

    /** Counts only retained replicas that are available now, because new replicas have no state yet. */
    private static void requireQuorum(Quorum quorum, List<Integer> staying, List<Integer> working) {
        List<Integer> silent =
                staying.stream().filter(id -> !working.contains(id)).toList();
        int ready = staying.size() - silent.size();
        if (ready < quorum.quorum()) {
            throw CliException.failed("cannot reconfigure the cluster. The new configuration of " + quorum.replicas()
                    + " replicas needs a quorum of " + quorum.quorum() + ", but only " + ready
                    + " of the retained replicas are available"
                    + (silent.isEmpty()
                            ? ""
                            : ". Retry after restoring replica "
                                    + silent.stream().map(String::valueOf).collect(Collectors.joining(", "))));
        }
    }

    private AdminResult.Standing awaitEra(long era) {
        long deadlineNanos = System.nanoTime() + PATIENCE_MILLIS * 1_000_000;
        Optional<AdminResult.Standing> now = session.standingLately();
        while (now.isEmpty() || now.get().number() < era) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw CliException.unreachable(
                        "the change was committed but has not taken effect yet. Find the cause with:"
                                + " pbft doctor --dir " + folder.path()
                                + ". Then check with: pbft config --dir " + folder.path());
            }
            try {
                Thread.sleep(PAUSE_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw CliException.unreachable(
                        "interrupted. Run 'pbft config' to check whether the change took effect");
            }
            now = session.standingLately();
        }
        return now.get();
    }
}

package io.pbft.replica.server.doctor;

import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A problem that blocks the cluster or soon will, as reported by {@code pbft doctor} and {@code GET /cluster}.
 *
 * @param code the stable name of the problem's {@link Kind}. It is a string because the reporting replica may run a
 *     different version; it is {@code UNKNOWN} if that version reports no codes
 * @param blocks whether the problem prevents the cluster from making progress now
 * @param what a one-sentence summary, whose wording may change between releases
 * @param how the evidence
 * @param todo the remedy
 */
public record Finding(String code, boolean blocks, String what, String how, String todo) {
    public Finding {
        code = Objects.requireNonNullElse(code, "UNKNOWN");
    }

    public Finding(boolean blocks, Summary summary, String how, String todo) {
        this(summary.kind().name(), blocks, summary.text(), how, todo);
    }

    /** A kind of problem and its sentence, with the affected replicas or clients filled in. */
    public record Summary(Kind kind, String text) {}

    /** The kinds of problem. Their names are released output and must not change. The runbook has a row for each. */
    public enum Kind {
        NO_QUORUM("The cluster has no quorum and cannot accept writes."),
        STATES_DIFFER("The replicas have different states, so the cluster has stalled or soon will."),
        TOO_MANY_JOURNALS_LOST("More replicas have lost their journals than the cluster tolerates."),
        TOO_MANY_REJOINS("More replicas report a rejoin than the cluster tolerates."),
        NO_FAULT_MARGIN("The loss of one more replica would stop the cluster."),
        PROBES_TIMED_OUT("All probes timed out. A service or a disk may be stuck, or this machine may be overloaded."),
        REPLICA_UNREACHABLE("Replica I is unreachable."),
        STATUS_UNAVAILABLE("Replica I does not report its status."),
        REPLICA_HALTED("Replica I has halted."),
        SERVICE_STUCK("Replica I is stuck in a service."),
        DISK_STALLED("Replica I cannot vote, because its disk does not complete a write."),
        SERVICE_SUSPENDED("The service I is suspended."),
        TIMERS_FAILED("Timers of the service I have failed."),
        ROWS_FAILED("A table change of the service I has failed for some rows."),
        REPLICA_REMOVED("Replica I was removed from the cluster."),
        PEERS_UNREACHABLE("Replica I is not connected to replicas J."),
        REPLICA_NOT_CONTRIBUTING("Replica I is not contributing to quorums."),
        REPLICA_DISAGREES("Replica I disagrees with its peers."),
        REPLICA_LAGGING("Replica I is far behind."),
        ISOLATED_VIEW_CHANGE("Replica I is waiting for view V without its peers and cannot vote."),
        VIEW_CHANGE("Replica I is waiting for view V and cannot vote."),
        FREQUENT_VIEW_CHANGES("The primary has changed repeatedly."),
        SLOW_PRIMARY("Replica I was replaced as the primary because it was slow."),
        STATE_TRANSFER("Replica I is fetching the state from its peers and cannot vote yet."),
        STATE_PARTS_LOST("Replica I lacks a part of the state that no replica has."),
        LEARNER_NOT_READY("Replica I is joining and does not have the state yet."),
        REJOINING("Replica I is rejoining after the loss of its journal and cannot vote yet."),
        REJOINED_WITH_OLD_KEY("Replica I has rejoined with its old key, so it still counts towards f."),
        REPAIR_PENDING("Replica I has accepted a repair and cannot vote yet."),
        JOURNAL_LOST("Replicas J have lost journal entries and cannot start normally."),
        DATA_CORRUPT("The data directory of replica I is corrupt."),
        DATA_DIRECTORY_COPIED("The data directory of replica I is a copy, so the replica cannot start normally."),
        DATA_DIRECTORY_UNUSABLE("The data directory of replica I cannot be checked."),
        DISK_SPACE_LOW("Replica I is low on disk space and will halt if the disk fills up."),
        COPY_ON_WRITE("Replica I stores its state with copy-on-write, so deleting data cannot free a full disk."),
        DATA_IN_MEMORY("Replica I stores its data in memory, so a reboot would erase it."),
        STATE_NEAR_LIMIT("The state is near or above its size limit, at which writes that add data fail."),
        NO_SIZE_LIMIT("The state has no size limit."),
        LEDGER_FILLS_DISK("The ledger will fill the disk of replica I within a week."),
        LEDGER_BUDGET_EXHAUSTED("Requests wait, because the ledger budget of I is used up."),
        LEDGER_GAPS("Replica I lacks parts of the ledger."),
        LEDGER_CORRUPT("Replica I has found corrupt data in its ledger."),
        DISK_FAILING("Replica I has a disk that corrupts data."),
        RECOVERY_OVERDUE("Replica I has missed its proactive recovery."),
        CLOCK_SKEW("Replica I has a skewed clock."),
        LOCAL_CLOCK_SKEW("This machine has a skewed clock."),
        CONFIG_MISMATCH("Replica I runs with a different cluster.json."),
        CLIENTS_EDITED("The clients or administrators in the cluster.json of replica I were edited, without effect."),
        ORGANIZATION_EXCEEDS_F("Organization I runs more replicas than may be faulty, so all others must trust it."),
        SINGLE_APPROVER("Any one organization can approve a change alone."),
        CHARTER_DROPPED("The cluster was restored without its charter."),
        GUESTS_ENABLED("The experimental guest service is enabled."),
        SERVICE_MISMATCH("Replica I runs a different service program than its peers."),
        VERSION_MISMATCH("The replicas run different versions."),
        JAVA_MISMATCH("The replicas report different Java releases or time zone data."),
        REPLICA_DIVERGES("Replica I repeatedly diverges from the state of its peers."),
        EQUIVOCATION("Replica I signed conflicting messages."),
        INVALID_MESSAGES("Replica I sends invalid messages."),
        CLIENT_BAD_SIGNATURES("Client I sends requests with invalid signatures."),
        CLIENT_EQUIVOCATION("Client I signs conflicting requests."),
        CLIENT_THROTTLED("Client I is throttled because it sends too many requests."),
        CLIENT_EXPENSIVE("Client I delays all other clients with expensive calls."),
        CLIENT_NOT_READING("Client I does not read its replies."),
        HANDSHAKE_SLOTS_EXHAUSTED("Unauthenticated peers exhaust the handshake slots of replicas J.");

        /** Matches the placeholders in a sentence. */
        private static final Pattern PLACEHOLDER = Pattern.compile("\\b[IJV]\\b");

        private final String summaryTemplate;

        Kind(String summaryTemplate) {
            this.summaryTemplate = summaryTemplate;
        }

        /** Returns the sentence with the placeholders I (a name or ID), J (several replicas) and V (a view). */
        String summaryTemplate() {
            return summaryTemplate;
        }

        /** Fills in the placeholders in order. */
        public Summary summary(Object... arguments) {
            Matcher open = PLACEHOLDER.matcher(summaryTemplate);
            StringBuilder text = new StringBuilder();
            for (Object argument : arguments) {
                if (!open.find()) {
                    throw new IllegalArgumentException(this + " has fewer than " + arguments.length + " placeholders");
                }
                open.appendReplacement(text, Matcher.quoteReplacement(argument.toString()));
            }
            return new Summary(this, open.appendTail(text).toString());
        }
    }
}

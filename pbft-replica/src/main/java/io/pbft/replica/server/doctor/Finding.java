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
        NO_QUORUM("Nothing can be written."),
        STATES_DIFFER("The replicas have different states, and soon nothing more will be answered."),
        TOO_MANY_JOURNALS_LOST("More replicas have lost their promises than may be faulty."),
        NO_FAULT_MARGIN("The loss of one more replica would stop the cluster."),
        PROBES_TIMED_OUT("No replica spoke in time, and this machine may be the slow one."),
        REPLICA_UNREACHABLE("Replica I does not answer."),
        STATUS_UNAVAILABLE("Replica I does not report its status."),
        REPLICA_HALTED("Replica I has halted."),
        REPLICA_REMOVED("Replica I was removed from the cluster."),
        PEERS_UNREACHABLE("Replica I does not reach replicas J."),
        REPLICA_LAGGING("Replica I is far behind."),
        ISOLATED_VIEW_CHANGE("Replica I waits alone for view V and does not vote."),
        VIEW_CHANGE("Replica I waits for view V and does not vote."),
        FREQUENT_VIEW_CHANGES("The primary was replaced again and again."),
        SLOW_PRIMARY("Replica I was replaced as the primary, since it was slow."),
        STATE_TRANSFER("Replica I fetches the state from the others, and votes when it has it."),
        STATE_PARTS_LOST("Replica I lacks a part of the state that no replica has."),
        LEARNER_NOT_READY("Replica I is to join, and does not have the state yet."),
        REJOINING("Replica I lost what it had promised, and does not vote yet."),
        JOURNAL_LOST("Replicas J have lost promises, and do not start as usual."),
        DATA_CORRUPT("What replica I has on its disk is damaged."),
        DATA_DIRECTORY_UNUSABLE("The folder of replica I cannot be checked."),
        DISK_SPACE_LOW("Replica I will halt when its disk is full."),
        DISK_FAILING("Replica I has a disk that damages data."),
        CLOCK_SKEW("Replica I has a wrong clock."),
        LOCAL_CLOCK_SKEW("This machine has a wrong clock."),
        CONFIG_MISMATCH("Replica I runs with another cluster.json."),
        SERVICE_MISMATCH("Replica I runs a different service program than its peers."),
        VERSION_MISMATCH("The replicas run different versions."),
        REPLICA_DIVERGES("Replica I comes to another state than the others, again and again."),
        EQUIVOCATION("Replica I signed statements that contradict each other."),
        INVALID_MESSAGES("Replica I sends what no correct replica sends."),
        CLIENT_BAD_SIGNATURES("Client I sends requests whose signatures are false."),
        CLIENT_EQUIVOCATION("Client I signs requests that contradict each other."),
        CLIENT_THROTTLED("Client I asks for far more than it can be served."),
        CLIENT_NOT_READING("Client I does not read its answers."),
        HANDSHAKE_SLOTS_EXHAUSTED("Strangers crowd the ports of replicas J.");

        /** Matches the placeholders in a sentence. */
        private static final Pattern OPEN = Pattern.compile("\\b[IJV]\\b");

        private final String sentence;

        Kind(String sentence) {
            this.sentence = sentence;
        }

        /** Returns the sentence with the placeholders I (a replica or client), J (several replicas) and V (a view). */
        public String sentence() {
            return sentence;
        }

        /** Fills in the placeholders in order. */
        public Summary about(Object... these) {
            Matcher open = OPEN.matcher(sentence);
            StringBuilder said = new StringBuilder();
            for (Object one : these) {
                if (!open.find()) {
                    throw new IllegalArgumentException(this + " has fewer than " + these.length + " placeholders");
                }
                open.appendReplacement(said, Matcher.quoteReplacement(one.toString()));
            }
            return new Summary(this, open.appendTail(said).toString());
        }
    }
}

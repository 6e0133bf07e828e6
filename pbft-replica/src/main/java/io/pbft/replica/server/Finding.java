package io.pbft.replica.server;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Something that blocks progress or soon will, in sentences.
 *
 * @param blocks whether the cluster cannot make progress for it now
 * @param what what is wrong: the sentence of its {@link Kind}
 * @param how how that is known
 * @param todo what to do about it
 */
public record Finding(boolean blocks, String what, String how, String todo) {
    /** What can be wrong. The runbook has a row for each. */
    public enum Kind {
        NO_QUORUM("Nothing can be written."),
        STATES_DIFFER("The replicas have different states, and soon nothing more will be answered."),
        PROMISES_LOST_BY_MANY("More replicas have lost their promises than may be faulty."),
        NONE_TO_SPARE("The loss of one more replica would stop the cluster."),
        UNHEARD("No replica spoke in time, and this machine may be the slow one."),
        AWAY("Replica I does not answer."),
        SILENT("Replica I does not report its status."),
        HALTED("Replica I has halted."),
        CUT_OFF("Replica I does not reach replicas J."),
        BEHIND("Replica I is far behind."),
        LEFT_ALONE("Replica I waits alone for view V and does not vote."),
        VIEW_CHANGE("Replica I waits for view V and does not vote."),
        UNSTEADY("The primary was replaced again and again."),
        SLOW("Replica I was replaced as the primary, since it was slow."),
        TRANSFER("Replica I fetches the state from the others, and votes when it has it."),
        PARTS_LOST("Replica I lacks a part of the state that no replica has."),
        AWAITED("Replica I is to join, and does not have the state yet."),
        REJOINING("Replica I lost what it had promised, and does not vote yet."),
        PROMISES_LOST("Replicas J have lost promises, and do not start as usual."),
        DAMAGED("What replica I has on its disk is damaged."),
        FOLDER("The folder of replica I cannot be checked."),
        DISK_FULL("Replica I will halt when its disk is full."),
        DISK_DAMAGES("Replica I has a disk that damages data."),
        CLOCK("Replica I has a wrong clock."),
        CLOCK_HERE("This machine has a wrong clock."),
        CONFIGURATION("Replica I runs with another cluster.json."),
        VERSIONS("The replicas run different versions."),
        DIVERGES("Replica I comes to another state than the others, again and again."),
        LIED("Replica I signed statements that contradict each other."),
        REFUSED("Replica I sends what no correct replica sends."),
        FORGED("Client I sends requests whose signatures are false."),
        CONTRADICTS("Client I signs requests that contradict each other."),
        GREEDY("Client I asks for far more than it can be served."),
        DEAF("Client I does not read its answers."),
        STRANGERS("Strangers crowd the ports of replicas J.");

        /** What a sentence leaves open. */
        private static final Pattern OPEN = Pattern.compile("\\b[IJV]\\b");

        private final String sentence;

        Kind(String sentence) {
            this.sentence = sentence;
        }

        /** With I for a replica or a client, J for several replicas and V for a view. */
        public String sentence() {
            return sentence;
        }

        /** The sentence about these, in their order. */
        public String about(Object... these) {
            Matcher open = OPEN.matcher(sentence);
            StringBuilder said = new StringBuilder();
            for (Object one : these) {
                if (!open.find()) {
                    throw new IllegalArgumentException(this + " is not about " + these.length + " things");
                }
                open.appendReplacement(said, Matcher.quoteReplacement(one.toString()));
            }
            return open.appendTail(said).toString();
        }
    }
}

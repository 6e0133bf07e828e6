package io.pbft.replica.server.net;

import io.pbft.protocol.NodeId;
import io.pbft.replica.core.CoreEvent;
import java.util.EnumMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts since the process started: refused messages by sender and reason, and events of the core. Bounded by the nodes
 * of the cluster times the reasons. Thread-safe.
 */
public final class Counters {
    /** Dropped unread: its sender has too much here already. */
    public static final String NO_ROOM = "NO_ROOM";

    /** Dropped unread: its sender was caught with what no correct node sends a moment ago. */
    public static final String SHUT_OUT = "SHUT_OUT";

    /** Of a client that signed another request for the same number. */
    public static final String CONTRADICTION = "CONTRADICTION";

    /** Votes beyond those that a correct replica sends: {@link VoteQuota}. */
    public static final String MORE_VOTES = "MORE_VOTES";

    /** Not the encoding of any message. */
    public static final String MALFORMED = "MALFORMED";

    /** The verifier itself failed on it, which is a defect. */
    public static final String NOT_VERIFIABLE = "NOT_VERIFIABLE";

    private final Map<NodeId, Map<String, LongAdder>> refused = new ConcurrentHashMap<>();
    private final Map<CoreEvent, LongAdder> events = new EnumMap<>(CoreEvent.class);
    private final LongAdder accepted = new LongAdder();
    private final LongAdder spent = new LongAdder();

    public Counters() {
        for (CoreEvent event : CoreEvent.values()) {
            events.put(event, new LongAdder());
        }
    }

    /** Whether this is the first message of this sender that is refused for this reason. */
    boolean refused(NodeId from, String reason) {
        LongAdder count = refused.computeIfAbsent(from, node -> new ConcurrentHashMap<>())
                .computeIfAbsent(reason, why -> new LongAdder());
        count.increment();
        return count.sum() == 1;
    }

    void accepted() {
        accepted.increment();
    }

    /** A vote came after its quorum. */
    void spentVote() {
        spent.increment();
    }

    public long spentVotes() {
        return spent.sum();
    }

    public void noted(CoreEvent event) {
        count(event).increment();
    }

    public long events(CoreEvent event) {
        return count(event).sum();
    }

    public long acceptedMessages() {
        return accepted.sum();
    }

    /** Refused messages, of all senders, by reason. */
    public Map<String, Long> refusedByReason() {
        Map<String, Long> sums = new TreeMap<>();
        refused.values().forEach(reasons -> reasons.forEach((reason, n) -> sums.merge(reason, n.sum(), Long::sum)));
        return sums;
    }

    /** Refused messages by sender and reason. */
    public Map<String, Map<String, Long>> refusedBySender() {
        Map<String, Map<String, Long>> bySender = new TreeMap<>();
        refused.forEach((node, reasons) -> {
            Map<String, Long> counts = new TreeMap<>();
            reasons.forEach((reason, n) -> counts.put(reason, n.sum()));
            bySender.put(node.toString(), counts);
        });
        return bySender;
    }

    private LongAdder count(CoreEvent event) {
        LongAdder count = events.get(event);
        if (count == null) {
            throw new IllegalStateException("no counter for " + event);
        }
        return count;
    }
}

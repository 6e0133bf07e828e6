package io.pbft.benchmarks.attack;

import java.util.List;
import java.util.Locale;

/**
 * The attack scenarios. Malicious clients and unauthenticated peers run as separate processes ({@link RogueCommand}).
 * Replica attacks run inside one of the four replicas ({@link SwitchedLies}).
 */
enum Attack {
    /** The baseline, which shows the noise between two measurements of the same cluster. */
    NOTHING("no attack", Who.OUTSIDER),
    /** The baseline for client attacks, which shows the cost of merely sharing the machine with the attacker. */
    SILENT_CLIENT("a client signs requests but does not send them", Who.OUTSIDER, "silent"),
    /**
     * Must precede {@link #SLOW_PRIMARY}, because backups that have just replaced a primary do not suspect the next
     * one.
     */
    PATIENT_PRIMARY("the primary delays each proposal by a third of the request timeout", Who.PRIMARY, "delay"),
    SLOW_PRIMARY("the primary sends each proposal just before it would be replaced", Who.PRIMARY, "delay"),
    FORGED_REQUESTS("a client sends requests with invalid signatures", Who.OUTSIDER, "forged"),
    REQUEST_FLOOD("a client sends valid requests without waiting for answers", Who.OUTSIDER, "flood"),
    SPLIT_REQUESTS("a client sends conflicting operations with the same number", Who.OUTSIDER, "split"),
    DEAF_CLIENT("a client requests large values and never reads the replies", Who.OUTSIDER, "deaf"),
    READS("a client reads as often as it can", Who.OUTSIDER, "reads"),
    LARGE_READS("a client reads a large value as often as it can", Who.OUTSIDER, "large_reads"),
    STRANGERS("unauthenticated peers open connections and never finish the handshake", Who.OUTSIDER, "strangers"),
    REPLICA_FORGERIES("a replica floods its peers with forged votes", Who.BACKUP, "forged-storm"),
    ALL_AT_ONCE(
            "forged votes, forged requests and unauthenticated connections combined",
            Who.BACKUP,
            "forged-storm",
            "forged",
            "strangers"),
    /** Must run last, because the evidence against the replica persists and hides any later finding about it. */
    REPLICA_FLOOD("a replica floods its peers with validly signed votes", Who.BACKUP, "storm");

    /** The source of an attack. */
    enum Who {
        PRIMARY,
        BACKUP,
        OUTSIDER
    }

    private final String words;
    private final Who who;

    @SuppressWarnings("ImmutableEnumChecker") // List.of returns an immutable list.
    private final List<String> ways;

    Attack(String words, Who who, String... ways) {
        this.words = words;
        this.who = who;
        this.ways = List.of(ways);
    }

    /** Returns the name used on the command line. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns a human-readable description. */
    String words() {
        return words;
    }

    Who who() {
        return who;
    }

    /** Returns the behavior of the Byzantine replica, if the attack involves one. */
    String ofReplica() {
        return ways.get(0);
    }

    /** Returns the behavior of each external attacker process. */
    List<String> outsiders() {
        return who == Who.OUTSIDER ? ways : ways.subList(1, ways.size());
    }
}

package io.pbft.benchmarks.attack;

import java.util.List;
import java.util.Locale;

/**
 * What is done to the cluster. Those of clients and strangers are processes of their own ({@link RogueCommand}); those
 * of replicas happen inside one of the four ({@link SwitchedLies}).
 */
enum Attack {
    /** Beside which the others are read: what two measurements of one cluster differ by. */
    NOTHING("nobody attacks", Who.OUTSIDER),
    /** Beside which those of clients are read: what they take from the others by working on the same machine. */
    SILENT_CLIENT("a client signs as many requests, and sends none", Who.OUTSIDER, "silent"),
    /** Before the slow one: backups that have just replaced a primary complain of no other. */
    PATIENT_PRIMARY("the primary delays each proposal by a third of the request timeout", Who.PRIMARY, "delay"),
    SLOW_PRIMARY("the primary sends each proposal just before it would be replaced", Who.PRIMARY, "delay"),
    FORGED_REQUESTS("a client sends requests whose signatures are false", Who.OUTSIDER, "forged"),
    REQUEST_FLOOD("a client sends valid requests without waiting for answers", Who.OUTSIDER, "flood"),
    SPLIT_REQUESTS("a client tells each replica another operation under one number", Who.OUTSIDER, "split"),
    DEAF_CLIENT("a client asks for large values and never reads", Who.OUTSIDER, "deaf"),
    READS("a client reads as often as it can", Who.OUTSIDER, "reads"),
    LARGE_READS("a client reads a large value as often as it can", Who.OUTSIDER, "large_reads"),
    STRANGERS("strangers open connections, and begin handshakes that they never end", Who.OUTSIDER, "strangers"),
    REPLICA_FORGERIES("a replica floods the others with votes whose signatures are false", Who.BACKUP, "forged-storm"),
    ALL_AT_ONCE(
            "a replica floods with false votes, a client with false requests, and strangers come too",
            Who.BACKUP,
            "forged-storm",
            "forged",
            "strangers"),
    /** The last one: the proofs against this liar stay, and nothing else is said of it from then on. */
    REPLICA_FLOOD("a replica floods the others with votes that it signed", Who.BACKUP, "storm");

    /** Where an attack comes from. */
    enum Who {
        PRIMARY,
        BACKUP,
        OUTSIDER
    }

    private final String words;
    private final Who who;

    @SuppressWarnings("ImmutableEnumChecker") // As List.of makes it, it cannot change.
    private final List<String> ways;

    Attack(String words, Who who, String... ways) {
        this.words = words;
        this.who = who;
        this.ways = List.of(ways);
    }

    /** As the command takes it. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** For a person. */
    String words() {
        return words;
    }

    Who who() {
        return who;
    }

    /** What the faulty replica is told to do, where there is one. */
    String ofReplica() {
        return ways.get(0);
    }

    /** The processes that attack from outside, by what they do. */
    List<String> outsiders() {
        return who == Who.OUTSIDER ? ways : ways.subList(1, ways.size());
    }
}

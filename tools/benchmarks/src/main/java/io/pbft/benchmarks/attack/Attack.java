package io.pbft.benchmarks.attack;

import java.util.List;
import java.util.Locale;

/**
 * The attack scenarios. Malicious clients and unauthenticated peers run as separate processes ({@link RogueCommand}).
 * Replica attacks run inside one of the four replicas ({@link SwitchableCorruption}).
 */
enum Attack {
    /** The baseline, which shows the noise between two measurements of the same cluster. */
    NOTHING("no attack", AttackerRole.OUTSIDER),
    /** The baseline for client attacks, which shows the cost of merely sharing the machine with the attacker. */
    SILENT_CLIENT("a client signs requests but does not send them", AttackerRole.OUTSIDER, "silent"),
    /**
     * Must precede {@link #SLOW_PRIMARY}, because backups that have just replaced a primary do not suspect the next
     * one.
     */
    PATIENT_PRIMARY(
            "the primary delays each proposal by a third of the request timeout", AttackerRole.PRIMARY, "delay"),
    SLOW_PRIMARY("the primary sends each proposal just before it would be replaced", AttackerRole.PRIMARY, "delay"),
    FORGED_REQUESTS("a client sends requests with invalid signatures", AttackerRole.OUTSIDER, "forged"),
    REQUEST_FLOOD("a client sends valid requests without waiting for answers", AttackerRole.OUTSIDER, "flood"),
    SPLIT_REQUESTS("a client sends conflicting operations with the same number", AttackerRole.OUTSIDER, "split"),
    DEAF_CLIENT("a client requests large values and never reads the replies", AttackerRole.OUTSIDER, "deaf"),
    READS("a client reads as often as it can", AttackerRole.OUTSIDER, "reads"),
    LARGE_READS("a client reads a large value as often as it can", AttackerRole.OUTSIDER, "large_reads"),
    STRANGERS(
            "unauthenticated peers open connections and never finish the handshake",
            AttackerRole.OUTSIDER,
            "strangers"),
    REPLICA_FORGERIES("a replica floods its peers with forged votes", AttackerRole.BACKUP, "forged-storm"),
    ALL_AT_ONCE(
            "forged votes, forged requests and unauthenticated connections combined",
            AttackerRole.BACKUP,
            "forged-storm",
            "forged",
            "strangers"),
    /** Must run last, because the evidence against the replica persists and hides any later finding about it. */
    REPLICA_FLOOD("a replica floods its peers with validly signed votes", AttackerRole.BACKUP, "storm");

    /** The source of an attack. */
    enum AttackerRole {
        PRIMARY,
        BACKUP,
        OUTSIDER
    }

    private final String label;
    private final AttackerRole attackerRole;

    @SuppressWarnings("ImmutableEnumChecker") // List.of returns an immutable list.
    private final List<String> behaviors;

    Attack(String label, AttackerRole attackerRole, String... behaviors) {
        this.label = label;
        this.attackerRole = attackerRole;
        this.behaviors = List.of(behaviors);
    }

    /** Returns the name used on the command line. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns a human-readable description. */
    String label() {
        return label;
    }

    AttackerRole attackerRole() {
        return attackerRole;
    }

    /** Returns the behavior of the Byzantine replica, if the attack involves one. */
    String replicaBehavior() {
        return behaviors.get(0);
    }

    /** Returns the behavior of each external attacker process. */
    List<String> outsiderBehaviors() {
        return attackerRole == AttackerRole.OUTSIDER ? behaviors : behaviors.subList(1, behaviors.size());
    }
}

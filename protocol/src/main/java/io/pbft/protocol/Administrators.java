package io.pbft.protocol;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.Change;
import java.util.List;

/**
 * Who may change a cluster while it runs. They send requests as clients do, with numbers of their own, and what counts is how
 * many of them have signed a {@link Change}.
 *
 * @param needed how many signatures a change needs
 * @param keys of administrator 0 and on; none: nobody changes the cluster while it runs, and {@code cluster.json} says who
 *     its clients are
 * @param configuration the number of the configuration up to which these are known; 1: the one that the cluster began with
 */
public record Administrators(int needed, List<PublicKey> keys, int configuration) {
    /** Of a cluster that no administrator changes. */
    public static final Administrators NONE = new Administrators(0, List.of());

    public static final int MAX = 64;

    /** Administrator J sends requests as client {@code FIRST_ID + J}. */
    public static final int FIRST_ID = Limits.CLIENTS_MAX;

    public static final int LAST_ID = FIRST_ID + MAX - 1;

    public Administrators {
        keys = List.copyOf(keys);
        if (keys.size() > MAX) {
            throw new IllegalArgumentException(keys.size() + " administrators: expected at most " + MAX);
        }
        if (keys.isEmpty() ? needed != 0 : needed < 1 || needed > keys.size()) {
            throw new IllegalArgumentException("needed: expected 1 to " + keys.size() + " signatures, found " + needed);
        }
        if (configuration < 1) {
            throw new IllegalArgumentException("configuration: expected a number from 1 on, found " + configuration);
        }
    }

    /** Those that a cluster begins with. */
    public Administrators(int needed, List<PublicKey> keys) {
        this(needed, keys, 1);
    }

    public boolean exist() {
        return !keys.isEmpty();
    }

    /** Whether there are some, and enough of them stand under a change or a plan. Whether they signed it is another question. */
    public boolean approve(List<Change.Approval> approvals) {
        return exist()
                && approvals.stream()
                                .map(Change.Approval::by)
                                .filter(keys::contains)
                                .distinct()
                                .count()
                        >= needed;
    }
}

package io.pbft.protocol;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.Change;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * The administrators who may reconfigure a running cluster. They send requests like clients, under reserved client IDs.
 * A {@link Change} is authorized by the number of administrators that signed it.
 *
 * @param needed the number of signatures that a change requires
 * @param keys the public keys, indexed by administrator. If the list is empty, the cluster cannot be changed while it
 *     runs and {@code cluster.json} defines its clients
 * @param configuration the number of the latest configuration that this record reflects; the initial configuration is 1
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Administrators(int needed, List<PublicKey> keys, int configuration) {
    /** The value for a cluster without administrators. */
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

    /** Creates the administrators of the initial configuration. */
    public Administrators(int needed, List<PublicKey> keys) {
        this(needed, keys, 1);
    }

    public boolean exist() {
        return !keys.isEmpty();
    }

    /**
     * Returns whether administrators exist and enough distinct ones appear in {@code approvals}. Does not verify the
     * signatures.
     */
    public boolean approve(List<Change.Approval> approvals) {
        return exist()
                && approvals.stream()
                                .map(Change.Approval::signerKey)
                                .filter(keys::contains)
                                .distinct()
                                .count()
                        >= needed;
    }
}

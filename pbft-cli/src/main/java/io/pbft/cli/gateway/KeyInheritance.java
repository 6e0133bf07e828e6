package io.pbft.cli.gateway;

import io.pbft.cli.support.CliException;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Predecessor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * Decides whether a gateway may start with the idempotency keys of a different cluster or client, or without any.
 *
 * @param predecessor the cluster that the current cluster continues, if the genesis is available and names one
 * @param choice the value of {@code --earlier-keys}
 */
record KeyInheritance(Optional<Predecessor> predecessor, Optional<Choice> choice) {
    enum Choice {
        ADOPT,
        NONE
    }

    /** The time that a successor may need from its genesis until its gateways run. */
    private static final Duration FOUNDING_MAX = Duration.ofDays(30);

    static Digest owner(Digest clusterId, int client) {
        return Digest.ofBoth(clusterId.toBytes(), Bytes.utf8("client-" + client));
    }

    /** Refuses an empty directory if the operator may have forgotten keys whose retries can still arrive. */
    void checkEmpty(Path directory, Duration retention, long nowMillis) {
        long sinceMillis = nowMillis - FOUNDING_MAX.plus(retention).toMillis();
        boolean recent = predecessor.isPresent() && predecessor.get().foundedMillis() > sinceMillis;
        if (choice.map(Choice.ADOPT::equals).orElse(recent)) {
            throw CliException.usage(directory + " has no idempotency keys, so retries of requests to the earlier"
                    + " cluster would execute again. Stop the earlier gateway, and move its directory here or name it"
                    + " with --data. If there are no earlier keys, start once with --earlier-keys none");
        }
    }

    /**
     * Returns the sequence number up to which this cluster is known to contain the operations of a different owner. A
     * successor starts above this number, so the number also covers the keys that the predecessor had inherited.
     *
     * @throws CliException if the keys may belong to an unrelated cluster
     */
    long inheritedSeq(Path directory, Digest storedOwner, int client) {
        if (predecessor.isPresent()
                && storedOwner.equals(owner(predecessor.get().clusterId(), client))) {
            return predecessor.get().checkpoint().seq();
        }
        if (!choice.equals(Optional.of(Choice.ADOPT))) {
            throw CliException.usage("the idempotency keys in " + directory + " belong to a different cluster or"
                    + " client. Check --dir, --client and --data. If this gateway replaces their earlier owner,"
                    + " for example after a restore, start it once with --earlier-keys adopt. Do not use an empty"
                    + " directory instead, because retries would execute again");
        }
        return 0;
    }
}

package io.pbft.gateway;

import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.Predecessor;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides whether a gateway may start with the idempotency keys of a different cluster or client, or without any.
 *
 * @param predecessor the cluster that the current cluster continues, if the genesis is available and names one
 * @param clientDirectory the directory of the gateway's client, in which a restore leaves its date
 * @param choice the value of {@code --earlier-keys}
 * @param replacedLog the value of {@code --replace-log}
 */
public record KeyInheritance(
        Optional<Predecessor> predecessor,
        Path clientDirectory,
        Optional<Choice> choice,
        Optional<String> replacedLog) {
    public enum Choice {
        ADOPT,
        NONE
    }

    /** The time that a cluster may need from its genesis or restore until its gateways run. */
    private static final Duration FOUNDING_MAX = Duration.ofDays(30);

    private static final String RESTORE_MARKER = "restored";

    /** Records in a client's directory that the client has replaced one of an earlier cluster. */
    public static void markRestored(Path clientDirectory, long nowMillis) throws IOException {
        DurableFiles.create(
                clientDirectory.resolve(RESTORE_MARKER),
                (Instant.ofEpochMilli(nowMillis) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    private boolean isRestoredAfter(long millis) {
        Path marker = clientDirectory.resolve(RESTORE_MARKER);
        try {
            return Files.exists(marker)
                    && Instant.parse(Files.readString(marker).strip()).toEpochMilli() > millis;
        } catch (IOException | DateTimeParseException e) {
            throw CliException.usage(
                    "cannot read the date of the restore from " + marker + ". Let the gateway read"
                            + " that file, or decide with --earlier-keys",
                    e);
        }
    }

    public static Digest owner(Digest clusterId, int client) {
        return Digest.ofBoth(clusterId.toBytes(), Bytes.utf8("client-" + client));
    }

    /** Refuses an empty directory if the operator may have forgotten keys whose retries can still arrive. */
    void checkEmpty(Path directory, Duration retention, long nowMillis) {
        long sinceMillis = nowMillis - FOUNDING_MAX.plus(retention).toMillis();
        boolean recent = predecessor.isPresent() && predecessor.get().foundedMillis() > sinceMillis;
        if (choice.map(Choice.ADOPT::equals).orElseGet(() -> recent || isRestoredAfter(sinceMillis))) {
            throw CliException.usage(directory + " has no idempotency keys, so retries of requests to the earlier"
                    + " cluster would execute again. Stop the earlier gateway, and move its directory here or name it"
                    + " with --data. If there are no earlier keys, start once with --earlier-keys none");
        }
    }

    /**
     * Returns a test for the receipts of a different owner whose operations this cluster is known to contain.
     *
     * @throws CliException if the keys may belong to an unrelated cluster
     */
    public Predicate<Receipt> inheritedReceipts(Path directory, Digest storedOwner, int client) {
        if (predecessor.isPresent()
                && storedOwner.equals(owner(predecessor.get().clusterId(), client))) {
            return receipt -> isInherited(receipt, predecessor.get());
        }
        if (!choice.equals(Optional.of(Choice.ADOPT))) {
            throw CliException.usage("the idempotency keys in " + directory + " belong to a different cluster or"
                    + " client. Check --dir, --client and --data. If this gateway replaces their earlier owner,"
                    + " for example after a restore, start it once with --earlier-keys adopt. Do not use an empty"
                    + " directory instead, because retries would execute again");
        }
        return receipt -> false;
    }

    /**
     * A successor starts above its predecessor's last sequence number, so the checkpoint also covers the keys that the
     * predecessor had inherited. The later batches had only prepared. If the founders had few journals, a later view may
     * have committed different batches, so a receipt from such a view proves nothing.
     */
    private static boolean isInherited(Receipt receipt, Predecessor old) {
        long seq = receipt.leaf().seq();
        return seq <= old.checkpoint().seq()
                || (seq <= old.lastSeq()
                        && receipt.trees().stream()
                                .flatMap(tree -> tree.signatories().stream())
                                .allMatch(signer ->
                                        signer.view() <= old.recovered().lowestView()));
    }
}

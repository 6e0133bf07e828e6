package io.pbft.cli.ledger;

import io.pbft.cli.cluster.HeadFile;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;

/**
 * The head up to which earlier audits have checked a ledger. A second file next to it has the configuration of that
 * head's era, so that the next audit need not verify the earlier transitions again. That file may be missing or older.
 * A third file exists if an audit has skipped entries, and has the number of the entry after them.
 */
final class ResumeFile {
    private final Path file;
    private final Path eraFile;
    private final Path skippedFile;
    private final long firstEntry;
    private Optional<CheckpointCertificate> head = Optional.empty();

    ResumeFile(Path file, long firstEntry) {
        this.file = file;
        this.firstEntry = firstEntry;
        this.skippedFile = Path.of(file + ".skipped");
        this.eraFile = Path.of(file + ".era.json");
        if (Files.exists(file)) {
            head = Optional.of(HeadFile.read(file));
            if (HeadFrames.encode(head.get()).size() != file.toFile().length()) {
                throw CliException.usage("--resume: " + file + " is not a head that an audit saved. To check the copy"
                        + " against a proof, pass it as --head");
            }
        }
    }

    Optional<CheckpointCertificate> head() {
        return head;
    }

    Optional<ClusterConfig> era(ClusterConfig genesis, SignatureScheme scheme) {
        if (head.isEmpty() || !Files.exists(eraFile)) {
            return Optional.empty();
        }
        ClusterConfig saved = ClusterConfig.read(eraFile, scheme);
        if (!saved.clusterId().equals(genesis.clusterId())) {
            throw CliException.usage("--resume: according to " + eraFile + ", the head belongs to a different cluster"
                    + " than --genesis. Use a separate file for each cluster");
        }
        long era = saved.era().number();
        return era > genesis.era().number() && era <= HeadFrames.era(head.get())
                ? Optional.of(saved)
                : Optional.empty();
    }

    /** Returns the {@code --from-entry} with which an earlier audit skipped entries, or 0. */
    long skippedBefore() {
        try {
            return head.isPresent() && Files.exists(skippedFile)
                    ? Long.parseLong(Files.readString(skippedFile).strip())
                    : 0;
        } catch (IOException | NumberFormatException e) {
            throw CliException.usage(
                    "--resume: cannot read " + skippedFile + ". To audit from the start, delete " + file, e);
        }
    }

    /** Saves a head whose entries are all checked or skipped on purpose, unless the file has a later one. */
    void advance(LedgerReader.VerifiedHead audited) {
        if (head.isEmpty() || head.get().seq() <= audited.certificate().seq()) {
            boolean skips = firstEntry
                    > head.map(saved -> HeadFrames.tree(saved).size()).orElse(0L);
            // A new audit must not inherit the number of a deleted one.
            if (skips || (head.isEmpty() && Files.exists(skippedFile))) {
                replace(skippedFile, Bytes.utf8(firstEntry + "\n"));
            }
            replace(file, HeadFrames.encode(audited.certificate()));
            head = Optional.of(audited.certificate());
            replace(eraFile, Bytes.utf8(audited.config().toJson()));
        }
    }

    /** Replaces a file atomically and durably. */
    static void replace(Path file, Bytes content) {
        Path absolute = file.toAbsolutePath();
        new DiskLedgerFiles(Objects.requireNonNull(absolute.getParent()))
                .replace(String.valueOf(absolute.getFileName()), content);
    }
}

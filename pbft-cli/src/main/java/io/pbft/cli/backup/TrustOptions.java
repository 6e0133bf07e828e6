package io.pbft.cli.backup;

import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Selects the keys that verify a file. A backup lists keys too, but a forger could have chosen them. */
final class TrustOptions {
    @Option(
            names = "--config",
            paramLabel = "cluster.json",
            description = "Your own copy of the cluster.json or genesis of the cluster that signed FILE.")
    private Optional<Path> configFile = Optional.empty();

    @Option(
            names = "--trust",
            paramLabel = "FILE",
            description = "Keep the newest proven era in FILE, which the first run creates from --config. Reject"
                    + " certificates of earlier eras, and with --max-age also their receipts.")
    private Optional<Path> trustFile = Optional.empty();

    @Option(
            names = "--trust-backup-keys",
            description = "As a last resort, use the keys that a backup lists itself. This detects corruption, but"
                    + " the machine that wrote the backup could have forged all of its data.")
    private boolean trustsBackupKeys;

    /** Returns the trusted cluster, or empty if the user trusts the keys in the backup. */
    Optional<KnownEras> forBackup() {
        if (configFile.isPresent() == trustsBackupKeys) {
            throw CliException.usage(
                    trustsBackupKeys
                            ? "expected --config or --trust-backup-keys, found both"
                            : "cannot verify the backup without trusted keys, because it could be forged. Pass your own"
                                    + " copy of its cluster.json or genesis as --config. If every copy is lost, pass"
                                    + " --trust-backup-keys");
        }
        return configFile.map(KnownEras::read);
    }

    Optional<TrustFile> file() {
        return trustFile.map(TrustFile::new);
    }

    /** Returns the trusted cluster for any other file. It is empty only if there is a trust file. */
    Optional<KnownEras> configured() {
        if (trustsBackupKeys) {
            throw CliException.usage("--trust-backup-keys applies only to a backup. Pass only --config");
        }
        if (configFile.isEmpty() && trustFile.isEmpty()) {
            throw CliException.usage("Missing required option: '--config=cluster.json'");
        }
        return configFile.map(KnownEras::read);
    }
}

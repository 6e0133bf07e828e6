package io.pbft.cli.backup;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.InputFile;
import io.pbft.support.cluster.KnownEras;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Reads the entries of named services, which an export leaves out. */
final class BackupEntries {
    private BackupEntries() {}

    /** Appends the entries of all services, as a restore receives them, and returns the warnings. */
    static List<String> read(Path dir, Path backup, JournalOptions options, StringBuilder entries) throws IOException {
        ClusterDirectory cluster = new ClusterDirectory(dir);
        KnownEras known = KnownEras.loadBeside(cluster.configFile(), cluster.readNewestConfig());
        try (InputStream in = new InputFile(backup).open()) {
            return new BackupCheck.Reader(Optional.of(known), options, dir, new PrintWriter(Writer.nullWriter()))
                    .read(in, "read", entry -> {
                        if (!entry.system()) {
                            entries.append(entry.key().toUtf8())
                                    .append(entry.value().toUtf8());
                        }
                    })
                    .warnings();
        }
    }
}

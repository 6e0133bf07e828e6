package io.pbft.cli.backup;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.ServiceBuild;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.util.List;

/** Names the service jars that a restored cluster needs, because a backup does not contain them. */
final class JarReminder {
    private static final String PREFIX = "pbft: a backup contains no jars. ";

    private JarReminder() {}

    static void print(ReplicaFolder folder, StateSnapshot state, PrintWriter err) {
        try {
            List<JarVersion> pinned = StoredSettings.jarsIn(state.systemEntry(StoredSettings.KEY));
            for (JarVersion jar : pinned) {
                if (!jar.isRetired()) {
                    err.println(PREFIX + "Copy the jar with " + jar.describe() + " (SHA-256 "
                            + jar.digest().toHex() + ")");
                }
            }
            for (ServiceBuild build : JarServices.recordedBuilds(folder).orElse(List.of())) {
                if (JarVersion.find(pinned, build.name()).isEmpty()) {
                    err.println(PREFIX + "Copy the jar with the service " + build.name() + " (SHA-256 " + build.digest()
                            + ")");
                }
            }
        } catch (ConfigException | StorageFailure e) {
            // The backup is still valid, so it must not fail because of this reminder.
            err.println(PREFIX + "Copy all service jars, which cannot be listed: " + e.getMessage());
        }
        // The checkpoint names neither the jars that the journal activates, nor the earlier ones that an audit needs.
        if (Files.isDirectory(folder.keptJars())) {
            err.println(PREFIX + "Copy " + folder.keptJars() + ", which has every pinned jar that this replica found");
        }
    }
}

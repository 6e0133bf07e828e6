package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.GeneratedKeys;
import io.pbft.crypto.PublicKey;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Options shared by the commands that reconfigure a running cluster. */
public final class AdminOptions {
    static final String KEYS = "An administrator's private key file. Repeat if several signatures are required"
            + " (default: D/admin-0/key.pem).";

    static final String PUBLIC_KEY = "The public key that 'pbft key generate' printed on the node's own machine, or a"
            + " PEM file with it. By default, a private key is generated in D.";

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--admin", paramLabel = "FILE", description = KEYS)
    private List<Path> admins = new ArrayList<>();

    @Option(names = "--dry-run", description = "Check the change without applying it.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    ClusterDirectory clusterDirectory() {
        return dir.clusterDirectory();
    }

    boolean dryRun() {
        return dryRun;
    }

    boolean json() {
        return json;
    }

    List<Path> keyFiles() {
        return keyFiles(clusterDirectory(), admins);
    }

    List<Path> keyFilesExcept(PublicKey key) {
        return keyFiles().stream()
                .filter(file -> !GeneratedKeys.publicKeyOf(file).equals(key))
                .toList();
    }

    /** Returns the files given with {@code --admin}, or by default the key of administrator 0. */
    static List<Path> keyFiles(ClusterDirectory folder, List<Path> admins) {
        return admins.isEmpty() ? List.of(folder.admin(0).resolve("key.pem")) : admins;
    }

    /**
     * Connects, and records in {@code cluster.json} any membership change that has completed since the last command.
     *
     * @throws io.pbft.cli.support.CliException if the cluster has no administrators, or the keys are not theirs
     */
    AdminSession connect() {
        AdminSession session = connect(clusterDirectory(), admins);
        try {
            if (!dryRun) {
                clusterDirectory().advanceEra(session.activeConfig(session.eraStatus()));
            }
            return session;
        } catch (RuntimeException e) {
            session.close();
            throw e;
        }
    }

    public static AdminSession connect(ClusterDirectory folder, List<Path> admins) {
        List<Path> keys = keyFiles(folder, admins);
        keys.forEach(key -> AdminSession.endRotation(folder, key));
        return AdminSession.connect(folder, folder.read(), keys);
    }
}

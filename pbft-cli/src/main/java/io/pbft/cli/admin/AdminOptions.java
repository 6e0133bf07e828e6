package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.governance.OrganizationDirectory;
import io.pbft.crypto.PublicKey;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Options shared by the commands that reconfigure a running cluster. */
public final class AdminOptions {
    static final String ADMIN_KEY_HELP =
            "An administrator's private key file. Repeat if several signatures are required"
                    + " (default: D/admin-0/key.pem, or D/operator/key.pem under a charter).";

    static final String PUBLIC_KEY_HELP =
            "The public key that 'pbft key generate' printed on the node's own machine, or a"
                    + " PEM file with it. By default, a private key is generated in D.";

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--admin", paramLabel = "FILE", description = ADMIN_KEY_HELP)
    private List<Path> adminKeyFiles = new ArrayList<>();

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
        return keyFiles(clusterDirectory(), adminKeyFiles);
    }

    List<Path> keyFilesExcept(PublicKey key) {
        return keyFiles().stream()
                .filter(file -> !UnassignedKeyStore.publicKeyOf(file).equals(key))
                .toList();
    }

    /** Returns the files given with {@code --admin}, or by default the key of the operator or of administrator 0. */
    static List<Path> keyFiles(ClusterDirectory directory, List<Path> admins) {
        if (!admins.isEmpty()) {
            return admins;
        }
        Path administrator = directory.adminDirectory(0).resolve("key.pem");
        // The charter decides if the directory has both keys or neither, so that an error names the right file.
        boolean operates = Files.exists(administrator) == Files.exists(directory.operatorKeyFile())
                ? directory.readNewestConfig().charter().exists()
                : Files.exists(directory.operatorKeyFile());
        return List.of(operates ? directory.operatorKeyFile() : administrator);
    }

    /**
     * Connects, and records in {@code cluster.json} any membership change that has completed since the last command.
     *
     * @throws CliException if the cluster has no administrators, or the keys are not theirs
     */
    AdminSession connect() {
        AdminSession session = connect(clusterDirectory(), adminKeyFiles);
        try {
            if (!dryRun) {
                clusterDirectory().saveIfLaterEra(session.activeConfig(session.eraStatus()));
            }
            return session;
        } catch (RuntimeException e) {
            session.close();
            throw e;
        }
    }

    public static AdminSession connect(ClusterDirectory directory, List<Path> admins) {
        List<Path> keys = keyFiles(directory, admins);
        if (admins.isEmpty()
                && Files.notExists(keys.get(0))
                && directory.readNewestConfig().administrators().exist()) {
            throw CliException.usage(
                    keys.get(0) + ": there is no such file. Name the key file with --admin or PBFT_ADMIN_KEY");
        }
        if (keys.contains(directory.operatorKeyFile())) {
            new OrganizationDirectory(directory).updateUnlessListed(directory.operatorKeyFile());
        }
        keys.forEach(key -> AdminSession.finishInterruptedRotation(directory, key));
        return AdminSession.connect(directory, directory.readNewestConfig(), keys);
    }
}

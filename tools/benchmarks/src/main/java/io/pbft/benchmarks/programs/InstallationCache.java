package io.pbft.benchmarks.programs;

import io.pbft.checkpoint.io.Directories;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.UUID;

/**
 * A directory of installations that concurrent processes share. A conda environment cannot be renamed, so each
 * installation happens in its final location under a file lock, and a marker file records that it is complete.
 */
record InstallationCache(Path root) {
    interface Installer {
        /**
         * @param target the directory to create
         * @param scratch an empty directory that is deleted afterwards
         */
        void install(Path target, Path scratch) throws IOException, InterruptedException;
    }

    static InstallationCache ofUser() {
        String configured = System.getenv("XDG_CACHE_HOME");
        Path base = configured == null || configured.isEmpty()
                ? Path.of(System.getProperty("user.home"), ".cache")
                : Path.of(configured);
        return new InstallationCache(base.resolve("pbft/programs").toAbsolutePath());
    }

    /**
     * Returns the installation with the given identity, and installs it first if necessary.
     *
     * @param label a hint for people who browse the cache
     */
    Path getOrInstall(String label, String identity, Installer installer) throws IOException, InterruptedException {
        String digest = UUID.nameUUIDFromBytes(identity.getBytes(StandardCharsets.UTF_8))
                .toString();
        String name = label.replaceAll("[^A-Za-z0-9]+", "-") + "-" + digest.substring(0, 13);
        Path target = Files.createDirectories(root).resolve(name);
        Path marker = root.resolve(name + ".complete");
        // A file lock excludes other processes, but throws if another thread of this process holds it.
        synchronized (InstallationCache.class) {
            try (FileChannel lock = FileChannel.open(
                    root.resolve(name + ".lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                lock.lock();
                if (!Files.exists(marker) || !Files.isDirectory(target)) {
                    System.err.println("installing " + identity + " in " + target + " ...");
                    Files.deleteIfExists(marker);
                    install(target, root.resolve(name + ".scratch"), installer);
                    Files.writeString(marker, identity + "\n");
                }
            }
        }
        return target;
    }

    private static void install(Path target, Path scratch, Installer installer)
            throws IOException, InterruptedException {
        Directories.delete(target);
        Directories.delete(scratch);
        try {
            installer.install(target, Files.createDirectory(scratch));
        } finally {
            Directories.delete(scratch);
        }
    }
}

package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.Threads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Meta;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the native code of LMDB and its Java binding. On first use, the code is extracted to the temporary directory
 * and loaded from there. A failure is permanent for the life of the process.
 *
 * <p>If the platform allows it, the extracted file is deleted after loading, so a killed process leaves nothing behind.
 */
final class LmdbLibrary {
    /** The reason why loading failed, or null if it succeeded. */
    private static final @Nullable String LOAD_ERROR = load();

    private LmdbLibrary() {}

    /**
     * Ensures that the library is loaded.
     *
     * @throws StorageFailure if it could not be loaded
     */
    static void requireLoaded(String description) {
        if (LOAD_ERROR != null) {
            throw new StorageFailure(description + " cannot be opened: LMDB's native code cannot be unpacked to "
                    + System.getProperty("java.io.tmpdir")
                    + " and loaded from there (" + LOAD_ERROR
                    + "). Start Java with -Djava.io.tmpdir=FOLDER"
                    + " (for ./pbft, set it in PBFT_JAVA_OPTS). The directory must be writable by this user and on a"
                    + " file system that is not mounted noexec");
        }
    }

    private static @Nullable String load() {
        // The JVM warns about jffi's use of Unsafe.
        System.getProperties().putIfAbsent("jffi.unsafe.disabled", "true");
        Loader loader = new Loader();
        Thread thread = new Thread(loader, "pbft-lmdb");
        thread.start();
        Threads.joinUninterruptibly(thread);
        Throwable failure = loader.failure;
        return failure == null ? null : rootCauseFirstLine(failure);
    }

    /**
     * Runs on its own thread, because loading fails on an interrupted thread. It is a separate class because other
     * threads cannot use the outer class until its initializer, which waits for this thread, has finished.
     */
    private static final class Loader implements Runnable {
        private static final Logger LOG = LoggerFactory.getLogger(LmdbLibrary.class);

        /** The system property that overrides lmdbjava's extraction directory. */
        private static final String EXTRACT_DIR_PROPERTY = "lmdbjava.extract.dir";

        private volatile @Nullable Throwable failure;

        @Override
        public void run() {
            try {
                new LmdbBufferProxy();
                if (System.getProperty(EXTRACT_DIR_PROPERTY) == null) {
                    extractToTempDirectory();
                } else {
                    Meta.version();
                }
            } catch (LinkageError | IOException | RuntimeException e) {
                failure = e;
            }
        }

        private static void extractToTempDirectory() throws IOException {
            Path directory = Files.createTempDirectory("pbft-lmdb-");
            // A fallback for platforms that cannot delete loaded libraries. Exit deletions run in reverse order, so
            // lmdbjava's files are deleted before this directory.
            directory.toFile().deleteOnExit();
            System.setProperty(EXTRACT_DIR_PROPERTY, directory.toString());
            try {
                Meta.version();
            } finally {
                System.clearProperty(EXTRACT_DIR_PROPERTY);
                delete(directory);
            }
        }

        private static void delete(Path directory) {
            try {
                Directories.delete(directory);
            } catch (IOException e) {
                LOG.debug("Cannot delete {} now, so it will be deleted on exit", directory, e);
            }
        }
    }

    /** Returns the first line of the root cause, because messages from native loaders contain whole stack traces. */
    private static String rootCauseFirstLine(Throwable failure) {
        Throwable first = failure;
        while (first.getCause() != null) {
            first = first.getCause();
        }
        return String.valueOf(first.getMessage()).lines().findFirst().orElse("");
    }
}

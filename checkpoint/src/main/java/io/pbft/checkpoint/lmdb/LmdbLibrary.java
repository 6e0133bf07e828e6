package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Threads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Meta;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * LMDB itself, and what lets Java call it, are native code. It is unpacked into the folder for temporary files, and loaded from
 * there, when it is needed first. What fails then fails for as long as the process lives.
 *
 * <p>Once it is loaded its file is deleted, where the system allows that: a process that is killed leaves nothing there.
 */
final class LmdbLibrary {
    /** Why it could not be loaded; null: it was. */
    private static final @Nullable String PROBLEM = load();

    private LmdbLibrary() {}

    /** @throws StorageFailure when it cannot be loaded */
    static void require(String what) {
        if (PROBLEM != null) {
            throw new StorageFailure(what + " cannot be opened: LMDB's native code cannot be unpacked to "
                    + System.getProperty("java.io.tmpdir")
                    + " and loaded from there (" + PROBLEM
                    + "). Start Java with -Djava.io.tmpdir=FOLDER"
                    + " (./pbft takes it from PBFT_JAVA_OPTS), a folder that this user may write, on a file system that"
                    + " is not mounted noexec");
        }
    }

    private static @Nullable String load() {
        Loader loader = new Loader();
        Thread thread = new Thread(loader, "pbft-lmdb");
        thread.start();
        Threads.awaitEnd(thread);
        Throwable failure = loader.failure;
        return failure == null ? null : firstLine(failure);
    }

    /**
     * Loads on a thread of its own: on one that is interrupted it would fail. A class of its own, too: the one above is there for
     * other threads only when this one has ended.
     */
    private static final class Loader implements Runnable {
        private static final Logger LOG = LoggerFactory.getLogger(LmdbLibrary.class);

        /** Where lmdbjava unpacks to, if not among all temporary files. */
        private static final String UNPACK_TO = "lmdbjava.extract.dir";

        private volatile @Nullable Throwable failure;

        @Override
        public void run() {
            try {
                new LmdbBuffers();
                if (System.getProperty(UNPACK_TO) == null) {
                    unpackToOwnFolder();
                } else {
                    Meta.version();
                }
            } catch (LinkageError | IOException | RuntimeException e) {
                failure = e;
            }
        }

        private static void unpackToOwnFolder() throws IOException {
            Path folder = Files.createTempDirectory("pbft-lmdb-");
            // For systems that keep the files of loaded code. It goes after what lmdbjava has in it, which is noted
            // later.
            folder.toFile().deleteOnExit();
            System.setProperty(UNPACK_TO, folder.toString());
            try {
                Meta.version();
            } finally {
                System.clearProperty(UNPACK_TO);
                delete(folder);
            }
        }

        private static void delete(Path folder) {
            try (Stream<Path> files = Files.list(folder)) {
                for (Path file : files.toList()) {
                    Files.delete(file);
                }
                Files.delete(folder);
            } catch (IOException e) {
                LOG.debug("{} goes when this process ends", folder, e);
            }
        }
    }

    /** Of what it began with: the messages of native loaders hold whole traces. */
    private static String firstLine(Throwable failure) {
        Throwable first = failure;
        while (first.getCause() != null) {
            first = first.getCause();
        }
        return String.valueOf(first.getMessage()).lines().findFirst().orElse("");
    }
}

package io.pbft.replica.host;

import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A replica's own copies of its jars, named by their digests. An audit needs even a refused jar, which an operator is likely to
 * overwrite. The archive copies every jar of the store, because a replica may apply an activation's outcome without running it.
 * Thread-safe.
 */
final class JarArchive {
    private static final Logger LOG = LoggerFactory.getLogger(JarArchive.class);

    private final Path directory;
    private final Set<Digest> kept = new HashSet<>();
    private final Set<Digest> warned = new HashSet<>();

    JarArchive(Path directory) {
        this.directory = directory;
    }

    /** Copies a jar once. A failure does not stop the replica, and the next call tries again. */
    synchronized void keep(Digest digest, Path source) {
        if (kept.contains(digest)) {
            return;
        }
        Path copy = fileOf(digest);
        try {
            byte[] content = Files.readAllBytes(source);
            // The file may have changed since the store listed it.
            if (Digest.of(content).equals(digest)) {
                if (!Files.exists(copy) || Files.mismatch(source, copy) >= 0) {
                    DurableFiles.createDirectories(directory);
                    DurableFiles.replace(copy, content);
                }
                kept.add(digest);
            }
        } catch (IOException e) {
            if (warned.add(digest)) {
                LOG.warn("Cannot copy {} to {}. Keep that jar yourself, because audits may need it", source, copy, e);
            }
        }
    }

    Optional<PinnedJar> find(Digest digest) {
        return JarStore.of(fileOf(digest)).find(digest);
    }

    private Path fileOf(Digest digest) {
        return directory.resolve(digest.toHex() + ".jar");
    }
}

package io.pbft.replica.service;

import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link PinnedJar pinned jars} that an operator or auditor has put on this machine. Holding a jar has no effect until the
 * cluster activates its digest. The store notices new files by itself, and never fetches one. Thread-safe.
 *
 * <pre>{@code
 * StateMachine machine = Services.of(new KvStateMachine()).withJars(JarStore.of(Path.of("/usr/local/lib/pbft")));
 * }</pre>
 */
public final class JarStore {
    private static final Logger LOG = LoggerFactory.getLogger(JarStore.class);

    /** The result of reading a file, which is reused while the file's size and modification time stay the same. */
    private record ScannedFile(String stamp, Optional<JarVersion> version) {}

    private final List<Path> locations;
    private final Map<Path, ScannedFile> files = new HashMap<>();
    private final Map<Digest, PinnedJar> addedJars = new HashMap<>();

    private JarStore(List<Path> locations) {
        this.locations = locations;
    }

    /** Creates a store of the given jars, and of all files in the given directories whose names end with {@code .jar}. */
    public static JarStore of(Path... locations) {
        return new JarStore(List.of(locations));
    }

    /** Adds a jar that is already in memory, and returns this store. */
    public synchronized JarStore add(PinnedJar jar) {
        addedJars.put(jar.version().digest(), jar);
        return this;
    }

    /** Returns the jars that the store holds now, ordered by service and version. */
    public synchronized List<JarVersion> versions() {
        scan();
        return Stream.concat(
                        addedJars.values().stream().map(PinnedJar::version),
                        files.values().stream().flatMap(file -> file.version().stream()))
                .distinct()
                .sorted(Comparator.comparing(JarVersion::service)
                        .thenComparingInt(JarVersion::version)
                        .thenComparing(JarVersion::digest))
                .toList();
    }

    /** Returns the jar with this digest. A file is hashed again, because it may have changed since it was listed. */
    public synchronized Optional<PinnedJar> find(Digest digest) {
        if (addedJars.containsKey(digest)) {
            return Optional.of(addedJars.get(digest));
        }
        scan();
        for (Map.Entry<Path, ScannedFile> file : files.entrySet()) {
            if (file.getValue().version().map(JarVersion::digest).equals(Optional.of(digest))) {
                Optional<PinnedJar> jar = read(file.getKey());
                file.setValue(new ScannedFile(file.getValue().stamp(), jar.map(PinnedJar::version)));
                if (jar.isPresent() && jar.get().version().digest().equals(digest)) {
                    return jar;
                }
            }
        }
        return Optional.empty();
    }

    /** Copies the files that the last lookup has listed. */
    synchronized void copyTo(JarArchive archive) {
        files.forEach((path, file) -> file.version().ifPresent(jar -> archive.keep(jar.digest(), path)));
    }

    /** @throws MissingJarError if the store lacks the jar */
    PinnedJar require(JarVersion jar) {
        return find(jar.digest()).orElseThrow(() -> new MissingJarError(jar, advice()));
    }

    private String advice() {
        String directories = locations.stream()
                .filter(Files::isDirectory)
                .map(Path::toString)
                .collect(Collectors.joining(" or "));
        return directories.isEmpty()
                ? ". Obtain that jar from its author or a replica's kept-jars, and start again with --service"
                        + " naming it or its directory"
                : ", which is not in " + directories
                        + ". Obtain that jar from its author or a replica's kept-jars, and copy it there";
    }

    private void scan() {
        Map<Path, ScannedFile> before = new HashMap<>(files);
        files.clear();
        for (Path file : listFiles()) {
            try {
                BasicFileAttributes found = Files.readAttributes(file, BasicFileAttributes.class);
                String stamp = found.size() + " " + found.lastModifiedTime() + " " + found.fileKey() + " "
                        + Files.isReadable(file);
                ScannedFile known = before.get(file);
                boolean unchanged = known != null && known.stamp().equals(stamp);
                files.put(
                        file,
                        unchanged ? known : new ScannedFile(stamp, read(file).map(PinnedJar::version)));
            } catch (IOException e) {
                LOG.debug("Cannot inspect {}", file, e);
            }
        }
    }

    private List<Path> listFiles() {
        List<Path> found = new ArrayList<>();
        for (Path location : locations) {
            if (!Files.isDirectory(location)) {
                found.add(location);
                continue;
            }
            try (DirectoryStream<Path> jars = Files.newDirectoryStream(location, "*.jar")) {
                jars.forEach(found::add);
            } catch (IOException | DirectoryIteratorException e) {
                LOG.debug("Cannot list {}", location, e);
            }
        }
        return found;
    }

    private static Optional<PinnedJar> read(Path file) {
        String reason = Files.isReadable(file)
                ? "it is incomplete, or its manifest names no service"
                : "this user cannot read it";
        try {
            if (Files.isRegularFile(file) && PinnedJar.isPinned(file)) {
                return Optional.of(PinnedJar.read(file));
            }
        } catch (IOException e) {
            reason = String.valueOf(e.getMessage());
        }
        LOG.warn("Cannot use {} as a pinned jar: {}", file, reason.replaceAll("[^ -~]", "?"));
        return Optional.empty();
    }
}

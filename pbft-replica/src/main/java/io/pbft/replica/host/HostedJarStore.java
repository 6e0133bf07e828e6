package io.pbft.replica.host;

import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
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

/** Finds the jars in the locations of a store, and rereads a file only if it has changed. Thread-safe. */
final class HostedJarStore extends JarStore {
    private static final Logger LOG = LoggerFactory.getLogger(JarStore.class);

    /** The result of reading a file, which is reused while the file's size and modification time stay the same. */
    private record ScannedFile(String stamp, Optional<JarVersion> version) {}

    private final List<Path> locations;
    private final Map<Path, ScannedFile> files = new HashMap<>();
    private final Map<Digest, PinnedJar> addedJars = new HashMap<>();

    HostedJarStore(List<Path> locations) {
        this.locations = locations;
    }

    @Override
    public synchronized JarStore add(PinnedJar jar) {
        addedJars.put(jar.version().digest(), jar);
        return this;
    }

    @Override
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

    @Override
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

    synchronized boolean hasSource() {
        return !locations.isEmpty() || !addedJars.isEmpty();
    }

    /** Copies the files that the last lookup has listed. */
    synchronized void copyTo(JarArchive archive) {
        files.forEach((path, file) -> file.version().ifPresent(jar -> archive.keep(jar.digest(), path)));
    }

    /** @throws MissingJarError if the store lacks the jar */
    HostedJar require(JarVersion jar) {
        return (HostedJar) find(jar.digest()).orElseThrow(() -> new MissingJarError(jar, advice()));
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
                return Optional.of(HostedJar.load(file));
            }
        } catch (IOException e) {
            reason = String.valueOf(e.getMessage());
        }
        LOG.warn("Cannot use {} as a pinned jar: {}", file, reason.replaceAll("[^ -~]", "?"));
        return Optional.empty();
    }
}

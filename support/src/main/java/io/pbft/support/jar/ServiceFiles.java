package io.pbft.support.jar;

import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.File;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The values of {@code --service}, sorted by their kind without running any code.
 *
 * @param store the pinned jars, and the directories that contain more
 * @param pinnedFiles the pinned jars that were named as files
 * @param releasesJars all other files, whose code runs as soon as they are loaded
 */
public record ServiceFiles(JarStore store, List<JarVersion> pinnedFiles, List<Path> releasesJars) {
    /** @throws CliException if a directory is unreadable or a pinned jar is invalid */
    public static ServiceFiles of(List<Path> values) {
        List<Path> locations = new ArrayList<>();
        List<JarVersion> pinned = new ArrayList<>();
        List<Path> releases = new ArrayList<>();
        for (Path path : values.stream().flatMap(ServiceFiles::split).toList()) {
            if (Files.isDirectory(path)) {
                if (!Files.isReadable(path) || !Files.isExecutable(path)) {
                    throw CliException.usage(
                            "--service: cannot load " + path + ": this user cannot read the directory");
                }
                locations.add(path);
            } else if (PinnedJar.isPinned(path)) {
                pinned.add(readPinned(path).version());
                locations.add(path);
            } else {
                releases.add(path);
            }
        }
        return new ServiceFiles(JarStore.of(locations.toArray(Path[]::new)), pinned, releases);
    }

    /** Returns the files that the values name, and the pinned jars in the directories that they name. */
    public static List<Path> jarFiles(List<Path> values) {
        List<Path> files = new ArrayList<>();
        for (Path path : values.stream().flatMap(ServiceFiles::split).toList()) {
            File[] children = path.toFile().listFiles((directory, name) -> name.endsWith(".jar"));
            files.addAll(
                    children == null
                            ? List.of(path)
                            : Stream.of(children)
                                    .map(File::toPath)
                                    .filter(PinnedJar::isPinned)
                                    .sorted()
                                    .toList());
        }
        return files;
    }

    /** Splits a value like a class path, so that {@code PBFT_SERVICE} can name several. */
    private static Stream<Path> split(Path value) {
        return Files.exists(value)
                ? Stream.of(value)
                : Stream.of(value.toString().split(File.pathSeparator))
                        .filter(part -> !part.isEmpty())
                        .map(Path::of);
    }

    /** @throws CliException if the file is not a valid pinned jar */
    public static HostedJar readPinned(Path file) {
        try {
            return HostedJar.load(file);
        } catch (IOException e) {
            String reason = e instanceof FileSystemException ? Phrases.describeFileError(e) : e.getMessage();
            throw CliException.usage(
                    "cannot load " + file + ": " + String.valueOf(reason).replaceAll("[^ -~]", "?"), e);
        }
    }

    /**
     * Returns the built-in services with all jars, for a replay. Unlike a replica, a replay accepts several jars with {@code
     * Releases} for one service.
     *
     * @throws CliException if a jar cannot be loaded
     */
    public Services forReplay(Services builtIn) {
        Map<String, List<StateMachine>> builds = new TreeMap<>();
        for (Path file : releasesJars) {
            ServiceJar jar = ServiceJar.load(file);
            // This rejects the names of built-in services.
            jar.addTo(builtIn);
            jar.providers()
                    .forEach(provider -> builds.computeIfAbsent(provider.name(), name -> new ArrayList<>())
                            .add(jar.createStateMachine(provider)));
        }
        Services all = builtIn.withJars(store);
        for (Map.Entry<String, List<StateMachine>> service : builds.entrySet()) {
            all = all.with(service.getKey(), new ReleasesHistory(service.getValue()));
        }
        return all;
    }
}

package io.pbft.replica.server.config;

import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.RejoinMarker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The files that are the same in the data directories of all founders, and that a replica cannot derive from a later
 * {@code cluster.json} after the loss of its disk.
 *
 * @param base64ByName the content of each file that exists
 */
public record SharedFiles(Map<String, String> base64ByName) {
    public static final SharedFiles NONE = new SharedFiles(Map.of());

    /** In the order of writing, because {@code terms} without {@code service-jars} records a start without jars. */
    private static final List<String> NAMES = List.of("cluster.first.json", "service-jars", "terms");

    /** Leaves enough space in a status response. */
    private static final int FILE_BYTES_MAX = 512 << 10;

    public SharedFiles {
        base64ByName = Map.copyOf(base64ByName);
    }

    public static SharedFiles read(ReplicaFolder folder) throws IOException {
        Map<String, String> contents = new TreeMap<>();
        for (String name : NAMES) {
            Path file = folder.path().resolve(name);
            if (Files.exists(file) && Files.size(file) <= FILE_BYTES_MAX) {
                contents.put(name, Base64.getEncoder().encodeToString(Files.readAllBytes(file)));
            }
        }
        return new SharedFiles(contents);
    }

    /** Records the rejoin before it writes the files, which make a directory look as if its replica had run there. */
    public void prepareRejoin(ReplicaFolder folder) {
        new RejoinMarker(folder).set();
        NAMES.stream()
                .filter(base64ByName::containsKey)
                .forEach(name -> DurableFile.write(
                        folder.path().resolve(name), Base64.getDecoder().decode(base64ByName.get(name))));
    }
}

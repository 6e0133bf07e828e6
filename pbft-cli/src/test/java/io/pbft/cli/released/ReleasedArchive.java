package io.pbft.cli.released;

import io.pbft.cli.Eventually;
import io.pbft.protocol.membership.Release;
import io.pbft.replica.server.net.FreePorts;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/** Reads the files in {@code tools/compatibility/releases}, which earlier releases have written. */
public final class ReleasedArchive {
    public static final Path DIRECTORY = Path.of("../tools/compatibility/releases");

    private ReleasedArchive() {}

    /** Returns the versions of all earlier releases, oldest first. */
    public static List<String> releases() {
        return Stream.of(Release.values())
                .filter(release -> release != Release.CURRENT)
                .map(release -> release.name().substring(1).replace('_', '.') + ".0")
                .toList();
    }

    public static InputStream open(String name) throws IOException {
        return new BufferedInputStream(Files.newInputStream(Path.of(DIRECTORY.toString(), name)));
    }

    public static void unpack(String name, Path target) throws IOException {
        try (ZipInputStream in = new ZipInputStream(open(name))) {
            for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                Path file = target.resolve(entry.getName());
                Files.createDirectories(file.getParent());
                Files.copy(in, file);
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
            }
        }
    }

    /** Reserves the signed ports of a recorded cluster, once a concurrent build on this machine has released them. */
    static void reserveFourPorts(int first) {
        for (int port = first; port < first + 4; port++) {
            InetSocketAddress address = new InetSocketAddress("127.0.0.1", port);
            Eventually.holds("port " + port + " is free", () -> FreePorts.reserve(address));
        }
    }

    /** Replaces the consecutive ports that start at {@code firstPort} in every configuration file below {@code dir}. */
    public static void movePorts(Path dir, int firstPort, List<Integer> ports) throws IOException {
        try (Stream<Path> files = Files.walk(dir)) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".json")).toList()) {
                String text = Files.readString(file);
                for (int id = 0; id < ports.size(); id++) {
                    // The result has no space after the colon, so a later round cannot replace it again.
                    text = text.replace("\"port\" : " + (firstPort + id) + ",", "\"port\":" + ports.get(id) + ",");
                }
                Files.writeString(file, text);
            }
        }
    }
}

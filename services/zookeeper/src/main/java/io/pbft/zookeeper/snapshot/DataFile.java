package io.pbft.zookeeper.snapshot;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A snapshot or transaction log in one of ZooKeeper's directories.
 *
 * @param zxid the zxid in the file's name: the last transaction before a snapshot started, or the first transaction of a log
 */
record DataFile(Path path, long zxid) {
    static final Pattern SNAPSHOT = Pattern.compile("snapshot\\.([0-9a-f]{1,16})(?:\\.gz|\\.snappy)?");
    static final Pattern LOG = Pattern.compile("log\\.([0-9a-f]{1,16})");

    static Optional<DataFile> parse(Path path, Pattern kind) {
        Matcher name = kind.matcher(String.valueOf(path.getFileName()));
        return name.matches()
                ? Optional.of(new DataFile(path, Long.parseUnsignedLong(name.group(1), 16)))
                : Optional.empty();
    }

    /** Lists the files of one kind in a directory, or in its {@code version-2} subdirectory, oldest first. */
    static List<DataFile> list(Path directory, Pattern kind) throws IOException {
        Path versioned = directory.resolve("version-2");
        try (Stream<Path> files = Files.list(Files.isDirectory(versioned) ? versioned : directory)) {
            return files.flatMap(file -> parse(file, kind).stream())
                    .sorted(Comparator.comparingLong(DataFile::zxid))
                    .toList();
        }
    }
}

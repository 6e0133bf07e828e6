package io.pbft.cli.backup;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Opens files that only this process can read, and that disappear even if it is killed. */
final class TemporaryFile {
    private TemporaryFile() {}

    static FileChannel open(Path directory) throws IOException {
        return FileChannel.open(
                Files.createTempFile(directory, "pbft-", ".tmp"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE);
    }
}

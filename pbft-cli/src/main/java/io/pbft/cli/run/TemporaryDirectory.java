package io.pbft.cli.run;

import io.pbft.checkpoint.io.Directories;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The directory of a throwaway cluster. It is always new, so closing it cannot delete existing data. Thread-safe. */
public final class TemporaryDirectory implements AutoCloseable {
    private final Path path;

    public TemporaryDirectory(String prefix) {
        try {
            path = Files.createTempDirectory(prefix);
        } catch (IOException e) {
            throw CliException.usage(
                    "cannot create a temporary directory: " + e + ". Set java.io.tmpdir to a writable directory", e);
        }
    }

    public Path path() {
        return path;
    }

    @Override
    public synchronized void close() {
        try {
            Directories.delete(path);
        } catch (IOException e) {
            throw CliException.usage("cannot remove " + path + ": " + e + "; remove it by hand", e);
        }
    }
}

package io.pbft.cli.backup;

import io.pbft.checkpoint.io.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A private directory for a temporary state. It is also deleted if the operator ends the command with Ctrl-C. */
public final class WorkDirectory implements AutoCloseable {
    private final Path path;
    private final Thread onExit = new Thread(this::deleteOnExit);

    public WorkDirectory(Path parent, String prefix) throws IOException {
        path = Files.createTempDirectory(parent, prefix);
        Runtime.getRuntime().addShutdownHook(onExit);
    }

    public Path path() {
        return path;
    }

    private void deleteOnExit() {
        try {
            Directories.delete(path);
        } catch (IOException e) {
            System.err.println("pbft: cannot delete " + path + ". Delete it by hand");
        }
    }

    @Override
    public void close() throws IOException {
        try {
            Runtime.getRuntime().removeShutdownHook(onExit);
        } catch (IllegalStateException exiting) {
            return; // The hook is already deleting the directory.
        }
        Directories.delete(path);
    }
}

package io.pbft.cli.support;

import io.pbft.crypto.io.DurableFiles;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates the file of {@code --out}. It never replaces a file, and leaves no partial one if the source fails. */
public final class NewFile {
    private NewFile() {}

    public static void write(Path file, DurableFiles.Content content) {
        if (Files.exists(file)) {
            throw CliException.usage(file + " already exists. Remove it, or choose a different --out");
        }
        try {
            DurableFiles.createDirectories(file.toAbsolutePath().resolveSibling(""));
            DurableFiles.create(file, content, DurableFiles.ownerOnly(file));
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + Phrases.describeFileError(e), e);
        }
    }
}

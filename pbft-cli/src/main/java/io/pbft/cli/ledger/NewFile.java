package io.pbft.cli.ledger;

import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Failures;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Creates a proof or evidence. It never replaces a file, and leaves no partial one if the source fails. */
final class NewFile {
    private NewFile() {}

    interface Content {
        void writeTo(OutputStream out) throws IOException;
    }

    static void write(Path file, Content content) {
        if (Files.exists(file)) {
            throw CliException.usage(file + " already exists. Remove it, or choose a different --out");
        }
        try {
            Path directory = Files.createDirectories(file.toAbsolutePath().resolveSibling(""));
            Path partial = Files.createTempFile(directory, "proof", ".partial");
            try {
                try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(partial))) {
                    content.writeTo(out);
                }
                Files.move(partial, file);
            } finally {
                Files.deleteIfExists(partial);
            }
        } catch (IOException e) {
            throw CliException.usage("cannot write " + file + ": " + Failures.describeFileError(e), e);
        }
    }
}

package io.pbft.examples;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Renders the sources that {@code pbft service new notes} writes, and that the README shows. */
final class Starter {
    private static final Path TEMPLATES = Path.of("../pbft-cli/src/main/resources/io/pbft/cli/service/starter");

    private Starter() {}

    static String source(String template) throws IOException {
        return Files.readString(TEMPLATES.resolve(template + ".template"))
                .replace("@PACKAGE@", "com.example")
                .replace("@API@", "NotesApi")
                .replace("@CLASS@", "NotesService")
                .replace("@NAME@", "notes");
    }
}

package io.pbft.examples.sale;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;

/** Captures the output of a {@link Display}. */
final class Screen {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream notes = new ByteArrayOutputStream();

    Display display() {
        return new Display(new PrintStream(out, true, UTF_8), new PrintStream(notes, true, UTF_8));
    }

    List<String> lines() {
        return out.toString(UTF_8).lines().toList();
    }

    List<String> notes() {
        return notes.toString(UTF_8).lines().toList();
    }
}

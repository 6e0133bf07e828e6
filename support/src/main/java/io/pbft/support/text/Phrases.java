package io.pbft.support.text;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Locale;

/** Formats the recurring parts of messages. */
public final class Phrases {
    private Phrases() {}

    /** Returns a readable reason for a file error. */
    public static String describeFileError(IOException error) {
        if (error instanceof NoSuchFileException) {
            return "there is no such file";
        }
        if (error instanceof AccessDeniedException) {
            return "permission denied";
        }
        return error.getMessage() == null ? error.toString() : error.getMessage();
    }

    /** Formats a count with its noun, such as "1 replica" or "2 replicas". */
    public static String pluralize(long number, String noun) {
        return String.format(Locale.ROOT, "%d %s%s", number, noun, number == 1 ? "" : "s");
    }
}

package io.pbft.support.text;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.function.IntPredicate;

/** Escapes text for a terminal. Control characters in a value could otherwise move the cursor or inject input. */
public final class TerminalText {
    private TerminalText() {}

    /** Returns {@code words} on one line, with backslash escapes for control characters and invalid bytes. */
    public static String escapeLine(String words) {
        return escape(words, c -> false);
    }

    /** Like {@link #escapeLine}, but preserves line breaks and tabs. */
    public static String escapeMultiline(String words) {
        return escape(words, c -> c == '\n' || c == '\t');
    }

    private static String escape(String words, IntPredicate isUnescaped) {
        if (words.codePoints().noneMatch(c -> !isUnescaped.test(c) && isUnsafe(c))) {
            return words;
        }
        StringBuilder out = new StringBuilder(words.length() + 16);
        words.codePoints().forEach(c -> {
            if (isUnescaped.test(c) || !isUnsafe(c)) {
                out.appendCodePoint(c);
            } else if (c == ArgumentBytes.ESCAPED_DASH) {
                out.append('-');
            } else if (c == '\n') {
                out.append("\\n");
            } else if (c == '\t') {
                out.append("\\t");
            } else {
                boolean isByte = c < 0x80 || Character.getType(c) == Character.SURROGATE;
                out.append(String.format(Locale.ROOT, isByte ? "\\x%02x" : "\\u%04x", isByte ? c & 0xff : c));
            }
        });
        return out.toString();
    }

    /** Matches control characters, line separators, bidirectional overrides and escaped invalid bytes. */
    private static boolean isUnsafe(int c) {
        int type = Character.getType(c);
        return type == Character.CONTROL
                || type == Character.SURROGATE
                || type == Character.LINE_SEPARATOR
                || type == Character.PARAGRAPH_SEPARATOR
                || (c >= 0x202a && c <= 0x202e)
                || (c >= 0x2066 && c <= 0x2069);
    }

    /** Whether standard output is a terminal. */
    public static boolean isTerminal() {
        return isTerminal(1);
    }

    /** Whether a user can answer a question. A background job cannot, because reading its terminal would stop it. */
    public static boolean isInteractive() {
        try {
            // After the program's name, field 2 is its process group, and field 5 is the terminal's foreground group.
            String stat = Files.readString(Path.of("/proc/self/stat"));
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
            return isTerminal(0) && isTerminal(2) && fields[2].equals(fields[5]);
        } catch (IOException e) {
            return false;
        }
    }

    private static boolean isTerminal(int fd) {
        try {
            String target =
                    Files.readSymbolicLink(Path.of("/proc/self/fd/" + fd)).toString();
            return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console");
        } catch (IOException | UnsupportedOperationException e) {
            // Terminals are detected only on Linux. Elsewhere, the output is not escaped.
            return false;
        }
    }
}

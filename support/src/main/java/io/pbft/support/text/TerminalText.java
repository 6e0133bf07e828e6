package io.pbft.support.text;

import io.pbft.checkpoint.io.Libc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntPredicate;

/** Escapes text for a terminal. Control characters in a value could otherwise move the cursor or inject input. */
public final class TerminalText {
    private static final int FILE_TYPE_BITS = 0xF000;
    private static final int CHARACTER_DEVICE = 0x2000;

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
        return mayBeTerminal() && Libc.isTerminal(1, true);
    }

    /** Whether a user can read a question on standard error and answer it on standard input. */
    public static boolean isInteractive() {
        return mayBeInteractive() && Libc.isTerminal(0, true) && Libc.isTerminal(2, true);
    }

    /** Like {@link #isTerminal}, but also accepts other devices. It avoids the slow first call of the C library. */
    public static boolean mayBeTerminal() {
        return mayBeTerminal(1);
    }

    /** Like {@link #isInteractive}, but also accepts other devices. It avoids the slow first call of the C library. */
    public static boolean mayBeInteractive() {
        return mayBeTerminal(0) && mayBeTerminal(2);
    }

    /**
     * Accepts every character device except {@code /dev/null}. {@link System#console} does not suffice, because it is
     * absent if either input or output is redirected, as in {@code xargs pbft get}.
     */
    private static boolean mayBeTerminal(int descriptor) {
        try {
            Map<String, Object> file = Files.readAttributes(Path.of("/dev/fd/" + descriptor), "unix:mode,rdev");
            return file.get("mode") instanceof Integer mode
                    && (mode & FILE_TYPE_BITS) == CHARACTER_DEVICE
                    && !Files.getAttribute(Path.of("/dev/null"), "unix:rdev").equals(file.get("rdev"));
        } catch (IOException | UnsupportedOperationException e) {
            return Libc.isTerminal(descriptor, false);
        }
    }
}

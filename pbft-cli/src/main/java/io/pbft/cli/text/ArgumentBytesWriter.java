package io.pbft.cli.text;

import io.pbft.support.text.ArgumentBytes;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.io.OutputStream;
import java.io.Writer;

/**
 * Writes strings in the format of {@link ArgumentBytes}: text as UTF-8, and escaped bytes as their original values. Not
 * thread-safe.
 */
public final class ArgumentBytesWriter extends Writer {
    private final OutputStream out;

    /** A high surrogate that awaits its low surrogate from the next call, or 0. */
    private char pendingHighSurrogate;

    private boolean escapesControlCharacters;

    public ArgumentBytesWriter(OutputStream out) {
        this.out = out;
    }

    /** Escapes control characters from now on, except for line breaks and tabs. See {@link TerminalText#escapeMultiline}. */
    public void escapeControlCharacters() {
        escapesControlCharacters = true;
    }

    @Override
    public void write(char[] characters, int from, int length) throws IOException {
        String words = (pendingHighSurrogate == 0 ? "" : String.valueOf(pendingHighSurrogate))
                + new String(characters, from, length);
        pendingHighSurrogate = 0;
        int end = words.length();
        if (end > 0 && Character.isHighSurrogate(words.charAt(end - 1))) {
            pendingHighSurrogate = words.charAt(--end);
        }
        String complete = words.substring(0, end);
        out.write(ArgumentBytes.toBytes(escapesControlCharacters ? TerminalText.escapeMultiline(complete) : complete)
                .toByteArray());
    }

    @Override
    public void flush() throws IOException {
        out.flush();
    }

    @Override
    public void close() throws IOException {
        out.close();
    }
}

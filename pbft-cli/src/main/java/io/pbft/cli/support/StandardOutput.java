package io.pbft.cli.support;

import io.pbft.cli.text.ExactWriter;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The standard output of a command. It remembers why a write failed, whereas {@code System.out} and a plain
 * {@link PrintWriter} discard the exception.
 */
public final class StandardOutput extends PrintWriter {
    private static final int BUFFER_BYTES = 1 << 16;

    private final Recorder recorder;
    private final ExactWriter text;

    public StandardOutput(OutputStream target) {
        this(new Recorder(target));
    }

    private StandardOutput(Recorder recorder) {
        this(recorder, new ExactWriter(new BufferedOutputStream(recorder, BUFFER_BYTES)));
    }

    private StandardOutput(Recorder recorder, ExactWriter text) {
        super(text, true);
        this.recorder = recorder;
        this.text = text;
    }

    /** Opens the standard output of this process. Writes to the stream throw if they fail. */
    public static OutputStream stream() {
        return new FileOutputStream(FileDescriptor.out);
    }

    /** Shows control characters as escape sequences from now on. */
    public void escapeControlCharacters() {
        text.escapeControlCharacters();
    }

    /** Flushes {@code out} and returns the first write error, if there was one. */
    public static Optional<IOException> failure(PrintWriter out) {
        if (!out.checkError()) {
            return Optional.empty();
        }
        IOException cause = out instanceof StandardOutput standard ? standard.recorder.failure : null;
        return Optional.of(cause == null ? new IOException("write error") : cause);
    }

    /** Returns whether the reader closed the pipe, as {@code head} does when it has read enough. */
    public static boolean isClosedPipe(IOException failure) {
        return "Broken pipe".equals(failure.getMessage());
    }

    public static String message(IOException failure) {
        return "cannot write to standard output: " + Failures.reason(failure) + ". The output is incomplete";
    }

    /** Rejects all writes after the first failure, so that the output is truncated but never has a gap. */
    private static final class Recorder extends OutputStream {
        private final OutputStream target;
        private volatile @Nullable IOException failure;

        Recorder(OutputStream target) {
            this.target = target;
        }

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            IOException earlier = failure;
            if (earlier != null) {
                throw earlier;
            }
            try {
                target.write(bytes, offset, length);
            } catch (IOException e) {
                failure = e;
                throw e;
            }
        }
    }
}

package io.pbft.cli.support;

import io.pbft.cli.text.ArgumentBytesWriter;
import io.pbft.support.text.Phrases;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The standard output of a command. It remembers why a write failed, whereas {@code System.out} and a plain
 * {@link PrintWriter} discard the exception.
 */
public final class StandardOutput extends PrintWriter {
    private static final int BUFFER_BYTES = 1 << 16;

    private final FailureRecordingStream recorder;
    private final ArgumentBytesWriter writer;

    public StandardOutput(OutputStream target) {
        this(new FailureRecordingStream(target));
    }

    private StandardOutput(FailureRecordingStream recorder) {
        this(recorder, new ArgumentBytesWriter(new BufferedOutputStream(recorder, BUFFER_BYTES)));
    }

    private StandardOutput(FailureRecordingStream recorder, ArgumentBytesWriter writer) {
        super(writer, true);
        this.recorder = recorder;
        this.writer = writer;
    }

    /** Opens the standard output of this process. Writes to the stream throw if they fail. */
    public static OutputStream stream() {
        return new FileOutputStream(FileDescriptor.out);
    }

    /** Shows control characters as escape sequences from now on. */
    public void escapeControlCharacters() {
        writer.escapeControlCharacters();
    }

    /** Flushes {@code out} and returns the first write error, if there was one. */
    public static Optional<IOException> firstWriteError(PrintWriter out) {
        if (!out.checkError()) {
            return Optional.empty();
        }
        IOException cause = out instanceof StandardOutput standard ? standard.recorder.failure : null;
        return Optional.of(cause == null ? new IOException("write error") : cause);
    }

    /**
     * Returns whether the reader closed the pipe, as {@code head} does when it has read enough. The JDK exposes no error
     * number and the message depends on the locale, so this provokes the same error for comparison.
     */
    public static boolean isClosedPipe(IOException failure) {
        try {
            Pipe pipe = Pipe.open();
            try (Pipe.SinkChannel sink = pipe.sink()) {
                pipe.source().close();
                sink.write(ByteBuffer.allocate(1));
            } catch (IOException closed) {
                return closed.toString().equals(failure.toString());
            }
            return false;
        } catch (IOException e) {
            return false;
        }
    }

    public static String writeErrorMessage(IOException failure) {
        return "cannot write to standard output: " + Phrases.describeFileError(failure) + ". The output is incomplete";
    }

    /** Rejects all writes after the first failure, so that the output is truncated but never has a gap. */
    private static final class FailureRecordingStream extends OutputStream {
        private final OutputStream target;
        private volatile @Nullable IOException failure;

        FailureRecordingStream(OutputStream target) {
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

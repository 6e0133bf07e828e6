package io.pbft.crypto.io;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads a file that a user or a peer supplies into memory, unless it exceeds the limit of its kind or the heap. */
public final class WholeFiles {
    /** Reading a stream needs twice its size, and so does decoding it. */
    public static final long HEAP_BYTES_MAX = Runtime.getRuntime().maxMemory() / 3;

    private WholeFiles() {}

    /** Rejects an oversized regular file without reading it. The message of that exception does not name the file. */
    public static byte[] read(Path file, int bytesMax) throws IOException {
        requireFits(Files.size(file), bytesMax);
        try (InputStream in = Files.newInputStream(file)) {
            return read(in, bytesMax);
        }
    }

    public static byte[] read(InputStream in, int bytesMax) throws IOException {
        byte[] content = in.readNBytes((int) Math.min(bytesMax, HEAP_BYTES_MAX) + 1);
        requireFits(content.length, bytesMax);
        return content;
    }

    /** @throws IOException if content of this size must not be read into memory */
    public static void requireFits(long bytes, long bytesMax) throws IOException {
        if (bytes > bytesMax) {
            throw new IOException("it is larger than " + bytesMax + " bytes. Check that it is the right file");
        }
        if (bytes > HEAP_BYTES_MAX) {
            throw new IOException("it is larger than a third of the Java heap. If it is the right file, raise the heap,"
                    + " for example with PBFT_JAVA_OPTS=-Xmx4g");
        }
    }
}

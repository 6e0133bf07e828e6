package io.pbft.checkpoint.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that is being checked for corruption. {@link #openUncached} uses direct I/O, because the page cache can hide
 * corruption on disk. If the file system does not support direct I/O or needs too large a block size, reads fall back
 * to the page cache.
 *
 * <p>Not thread-safe.
 */
public final class IntegrityCheckReader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(IntegrityCheckReader.class);

    /** Direct reads must be aligned to file system blocks. No device has larger sectors than this. */
    static final int ALIGNMENT_BYTES_MIN = 4096;

    /** Some file systems have larger blocks. Above this size, checking one page would read too much. */
    static final int ALIGNMENT_BYTES_MAX = 65_536;

    /** The option for direct I/O, which not every JDK provides. */
    private static final Optional<OpenOption> DIRECT_OPTION = directOption();

    private static final AtomicBoolean FALLBACK_LOGGED = new AtomicBoolean();

    /** Direct I/O. A read returns the number of bytes, or -1 at the end of the file. */
    interface DirectReads {
        int read(ByteBuffer to, long at) throws IOException;

        void close() throws IOException;
    }

    private final Path path;
    private final UninterruptibleFile file;

    /** Null if reads use the page cache. */
    private final @Nullable DirectReads directReads;

    /** The alignment of direct reads. It exceeds {@link #ALIGNMENT_BYTES_MAX} once every size has failed. */
    private int alignmentBytes = ALIGNMENT_BYTES_MIN;

    private ByteBuffer alignedBuffer = ByteBuffer.allocate(0);

    IntegrityCheckReader(Path path, UninterruptibleFile file, @Nullable DirectReads directReads) {
        this.path = path;
        this.file = file;
        this.directReads = directReads;
    }

    public static IntegrityCheckReader openCached(Path path) throws IOException {
        return new IntegrityCheckReader(path, UninterruptibleFile.open(path, StandardOpenOption.READ), null);
    }

    public static IntegrityCheckReader openUncached(Path path) throws IOException {
        // Open the file normally first, so that a problem with it is not mistaken for missing direct I/O support.
        UninterruptibleFile file = UninterruptibleFile.open(path, StandardOpenOption.READ);
        return new IntegrityCheckReader(path, file, openDirect(path));
    }

    private static @Nullable DirectReads openDirect(Path path) {
        if (DIRECT_OPTION.isEmpty()) {
            logDirectUnsupported(path, "not supported by this JDK");
            return null;
        }
        try {
            UninterruptibleFile opened = UninterruptibleFile.open(path, StandardOpenOption.READ, DIRECT_OPTION.get());
            return new DirectReads() {
                @Override
                public int read(ByteBuffer to, long at) throws IOException {
                    return opened.read(to, at);
                }

                @Override
                public void close() throws IOException {
                    opened.close();
                }
            };
        } catch (UnsupportedOperationException e) {
            logDirectUnsupported(path, String.valueOf(e.getMessage()));
        } catch (NoSuchFileException e) {
            LOG.debug("{} was deleted while it was being opened", path, e);
        } catch (IOException e) {
            logDirectUnsupported(path, IoErrors.reason(e));
        }
        return null;
    }

    private static void logDirectUnsupported(Path path, String reason) {
        if (FALLBACK_LOGGED.compareAndSet(false, true)) {
            LOG.info(
                    "{}: direct I/O is unavailable ({}), so the scrub reads through the page cache and may detect"
                            + " disk corruption only after a reboot",
                    path.toAbsolutePath(),
                    reason);
        }
    }

    private static Optional<OpenOption> directOption() {
        try {
            for (Object option :
                    Class.forName("com.sun.nio.file.ExtendedOpenOption").getEnumConstants()) {
                if (option instanceof OpenOption direct && option.toString().equals("DIRECT")) {
                    return Optional.of(direct);
                }
            }
        } catch (ClassNotFoundException e) {
            // Fall back to the page cache.
        }
        return Optional.empty();
    }

    public long size() throws IOException {
        return file.size();
    }

    /** Thrown if a file was opened but cannot be read, because of a media error or an earlier failed write. */
    public static final class UnreadableException extends IOException {
        private static final long serialVersionUID = 1L;

        UnreadableException(IOException cause) {
            super("it cannot be read (" + IoErrors.reason(cause) + "). " + IoErrors.REMOUNT_ADVICE, cause);
        }
    }

    /**
     * Reads from {@code offset} until {@code to} is full or the file ends.
     *
     * @throws UnreadableException if a read fails
     */
    public void read(long offset, ByteBuffer to) throws IOException {
        try {
            if (directReads == null || !readDirect(directReads, offset, to)) {
                file.readFully(to, offset);
            }
        } catch (ClosedChannelException e) {
            throw e;
        } catch (IOException e) {
            throw new UnreadableException(e);
        }
    }

    /** Reads with direct I/O. Returns false if no supported block size works. */
    private boolean readDirect(DirectReads from, long offset, ByteBuffer to) throws IOException {
        while (alignmentBytes <= ALIGNMENT_BYTES_MAX) {
            try {
                readBlocks(from, offset, to);
                return true;
            } catch (ClosedChannelException e) {
                throw e;
            } catch (IOException e) {
                if (anyProbeSucceeds(from)) {
                    throw e;
                }
                alignmentBytes *= 2;
                alignedBuffer = ByteBuffer.allocate(0);
                if (alignmentBytes > ALIGNMENT_BYTES_MAX) {
                    logDirectUnsupported(path, IoErrors.reason(e));
                }
            }
        }
        return false;
    }

    /** Probes the block size. If any probe succeeds, a failed read is a media error and not an alignment error. */
    private boolean anyProbeSucceeds(DirectReads from) throws IOException {
        long last = Math.max(0, size() - 1);
        for (long position : new long[] {0, last / 2, last}) {
            try {
                readBlocks(from, position, ByteBuffer.allocate(1));
                return true;
            } catch (ClosedChannelException e) {
                throw e;
            } catch (IOException e) {
                LOG.debug("{}: a direct read of {} bytes at {} failed", path, alignmentBytes, position, e);
            }
        }
        return false;
    }

    private void readBlocks(DirectReads from, long offset, ByteBuffer to) throws IOException {
        long begin = offset / alignmentBytes * alignmentBytes;
        long end = (offset + to.remaining() + alignmentBytes - 1) / alignmentBytes * alignmentBytes;
        int bytes = Math.toIntExact(end - begin);
        if (alignedBuffer.capacity() < bytes) {
            alignedBuffer = ByteBuffer.allocateDirect(bytes + alignmentBytes).alignedSlice(alignmentBytes);
        }
        alignedBuffer.clear().limit(bytes);
        int read = 0;
        // A read that ends inside a block has reached the end of the file.
        while (alignedBuffer.hasRemaining() && read >= 0 && alignedBuffer.position() % alignmentBytes == 0) {
            read = from.read(alignedBuffer, begin + alignedBuffer.position());
        }
        alignedBuffer.flip();
        int skipped = (int) Math.min(offset - begin, alignedBuffer.limit());
        alignedBuffer.position(skipped).limit(Math.min(alignedBuffer.limit(), skipped + to.remaining()));
        to.put(alignedBuffer);
    }

    @Override
    public void close() throws IOException {
        try {
            if (directReads != null) {
                directReads.close();
            }
        } finally {
            file.close();
        }
    }
}

package io.pbft.checkpoint.io;

import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;

/**
 * A file that survives thread interrupts. An interrupt closes a {@link FileChannel} and releases its lock, and an
 * application may interrupt the thread on which it calls a replica. This class reopens the channel, repeats the
 * operation and restores the interrupt status.
 *
 * <p>Not thread-safe.
 */
public final class UninterruptibleFile implements AutoCloseable {
    private interface ChannelOperation<T> {
        T apply(FileChannel channel) throws IOException;
    }

    private final Path path;
    private final OpenOption[] reopenOptions;
    private FileChannel channel;
    private boolean locked;

    private UninterruptibleFile(Path path, FileChannel channel, OpenOption... reopenOptions) {
        this.path = path;
        this.channel = channel;
        this.reopenOptions = reopenOptions;
    }

    /** Opens a file. A new file is accessible only to its owner. */
    public static UninterruptibleFile open(Path path, OpenOption... options) throws IOException {
        OpenOption[] reopenOptions = Arrays.stream(options)
                .filter(option -> option != StandardOpenOption.CREATE)
                .toArray(OpenOption[]::new);
        return new UninterruptibleFile(path, DurableFiles.openPrivate(path, options), reopenOptions);
    }

    /** Performs one read, which may not fill {@code to}. Returns -1 at the end of the file. */
    int read(ByteBuffer to, long at) throws IOException {
        int begin = to.position();
        return runUninterruptibly(open -> open.read(to.position(begin), at));
    }

    /** Reads until {@code to} is full or the file ends. */
    public void readFully(ByteBuffer to, long at) throws IOException {
        int begin = to.position();
        while (to.hasRemaining() && read(to, at + to.position() - begin) >= 0) {
            // The loop condition does the reading.
        }
    }

    /** Writes all of {@code from}. */
    public void write(ByteBuffer from, long at) throws IOException {
        long position = at;
        while (from.hasRemaining()) {
            int begin = from.position();
            long next = position;
            position += runUninterruptibly(open -> open.write(from.position(begin), next));
        }
    }

    /** Syncs the file to disk, including writes made through other channels. */
    public void force(boolean withMetadata) throws IOException {
        runUninterruptibly(open -> {
            open.force(withMetadata);
            return true;
        });
    }

    public long size() throws IOException {
        return runUninterruptibly(FileChannel::size);
    }

    /** Locks the file until it is closed. Returns false if another process holds the lock. */
    public boolean tryLock() throws IOException {
        locked = runUninterruptibly(open -> open.tryLock() != null);
        return locked;
    }

    private <T> T runUninterruptibly(ChannelOperation<T> work) throws IOException {
        // Clear a pending interrupt first, so that it does not close the channel.
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    return work.apply(channel);
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                    reopen();
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void reopen() throws IOException {
        channel = FileChannel.open(path, reopenOptions);
        if (locked && channel.tryLock() == null) {
            throw new IOException("another process has locked it");
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}

package io.pbft.checkpoint.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;

/**
 * A file that stays open when a thread that uses it is interrupted. An interrupt closes a {@link FileChannel}, and its
 * lock with it, and an application may interrupt the thread on which it calls a replica. Here an interrupted operation
 * is repeated to its end, and the thread is still interrupted on return.
 *
 * <p>One thread at a time.
 */
public final class UninterruptibleFile implements AutoCloseable {
    private interface Work<T> {
        T on(FileChannel channel) throws IOException;
    }

    private final Path path;
    private final OpenOption[] again;
    private FileChannel channel;
    private boolean locked;

    private UninterruptibleFile(Path path, FileChannel channel, OpenOption... again) {
        this.path = path;
        this.channel = channel;
        this.again = again;
    }

    public static UninterruptibleFile open(Path path, OpenOption... options) throws IOException {
        OpenOption[] again = Arrays.stream(options)
                .filter(option -> option != StandardOpenOption.CREATE)
                .toArray(OpenOption[]::new);
        return new UninterruptibleFile(path, FileChannel.open(path, options), again);
    }

    /** One read, which may bring less than {@code to} has room for; -1 at the end of the file. */
    int read(ByteBuffer to, long at) throws IOException {
        int begin = to.position();
        return toItsEnd(open -> open.read(to.position(begin), at));
    }

    /** Fills {@code to}, as far as the file goes. */
    public void readFully(ByteBuffer to, long at) throws IOException {
        int begin = to.position();
        while (to.hasRemaining() && read(to, at + to.position() - begin) >= 0) {
            // Until all of it is there or the file ends.
        }
    }

    /** Writes all of {@code from}. */
    public void write(ByteBuffer from, long at) throws IOException {
        long place = at;
        while (from.hasRemaining()) {
            int begin = from.position();
            long next = place;
            place += toItsEnd(open -> open.write(from.position(begin), next));
        }
    }

    /** Makes durable what was written, also by way of another channel. */
    public void force(boolean withMetadata) throws IOException {
        toItsEnd(open -> {
            open.force(withMetadata);
            return true;
        });
    }

    public long size() throws IOException {
        return toItsEnd(FileChannel::size);
    }

    /** Whether no other process has the file locked: then this one has it until it is closed. */
    public boolean tryLock() throws IOException {
        locked = toItsEnd(open -> open.tryLock() != null);
        return locked;
    }

    private <T> T toItsEnd(Work<T> work) throws IOException {
        // An interruption that is older costs no channel.
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    return work.on(channel);
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                    openAgain();
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private void openAgain() throws IOException {
        channel = FileChannel.open(path, again);
        if (locked && channel.tryLock() == null) {
            throw new IOException("another process has locked it");
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}

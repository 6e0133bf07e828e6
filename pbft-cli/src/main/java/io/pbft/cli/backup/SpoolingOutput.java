package io.pbft.cli.backup;

import io.pbft.crypto.io.DurableFiles;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import io.pbft.transport.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a slow destination from holding a snapshot open, during which the replica's state file grows with every write.
 * Data normally goes straight to the destination. If the destination blocks and the state file has grown by an eighth,
 * the rest goes to a temporary file instead. The caller can then close the snapshot before it calls {@link #finish}.
 */
final class SpoolingOutput extends OutputStream {
    private static final int STATE_GROWTH_DIVISOR = 8;
    private static final long POLL_MILLIS = 100;

    /** The temporary file leaves at least this much of the disk to the replica. */
    private static final long FREE_BYTES_MIN = 256L << 20;

    private final OutputStream destination;
    private final File stateFile;
    private final long spoolThresholdBytes;
    private final long freeBytesMin;
    private final ExecutorService writer = Executors.newSingleThreadExecutor(DaemonThreads.factory("pbft-backup"));
    private Future<Boolean> pendingWrite = CompletableFuture.completedFuture(true);
    private @Nullable FileChannel spool;

    /** @param stateFile the state file, alongside which the temporary file is created */
    SpoolingOutput(OutputStream destination, Path stateFile) {
        this(destination, stateFile, FREE_BYTES_MIN);
    }

    SpoolingOutput(OutputStream destination, Path stateFile, long freeBytesMin) {
        this.destination = destination;
        this.stateFile = stateFile.toFile();
        this.spoolThresholdBytes = this.stateFile.length() + this.stateFile.length() / STATE_GROWTH_DIVISOR;
        this.freeBytesMin = freeBytesMin;
    }

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        byte[] copy = Arrays.copyOfRange(bytes, offset, offset + length);
        while (spool == null && !awaitPendingWrite(POLL_MILLIS)) {
            if (stateFile.length() > spoolThresholdBytes) {
                spool = openSpool();
            }
        }
        if (spool == null) {
            pendingWrite = writer.submit(() -> {
                destination.write(copy);
                return true;
            });
        } else {
            append(spool, copy);
        }
    }

    /** Returns whether the pending write has completed. */
    private boolean awaitPendingWrite(long millis) throws IOException {
        try {
            return pendingWrite.get(millis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    /** The file is unlinked as soon as it is open, so it disappears even if the process is killed. */
    private FileChannel openSpool() {
        try {
            return DurableFiles.openPrivate(
                    stateFile
                            .toPath()
                            .resolveSibling("backup-" + ProcessHandle.current().pid()),
                    StandardOpenOption.CREATE_NEW,
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE,
                    StandardOpenOption.DELETE_ON_CLOSE);
        } catch (IOException e) {
            throw spoolError(Phrases.describeFileError(e));
        }
    }

    private void append(FileChannel file, byte[] bytes) {
        if (stateFile.getUsableSpace() - bytes.length < freeBytesMin) {
            throw spoolError("its disk is nearly full");
        }
        try {
            Channels.newOutputStream(file).write(bytes);
        } catch (IOException e) {
            throw spoolError(Phrases.describeFileError(e));
        }
    }

    private CliException spoolError(String reason) {
        return CliException.usage("cannot complete the backup, because its destination is slow and the rest cannot be"
                + " buffered in " + stateFile.getParent() + ": " + reason
                + ". Waiting would fill the replica's disk. Use a faster destination or free some space, and retry");
    }

    /** Waits until the destination has accepted all data. */
    void finish() throws IOException {
        awaitPendingWrite(Long.MAX_VALUE);
        if (spool != null) {
            Channels.newInputStream(spool.position(0)).transferTo(destination);
        }
    }

    /** Discards unwritten data, and leaves the destination open. */
    @Override
    public void close() throws IOException {
        writer.shutdown();
        if (spool != null) {
            spool.close();
        }
    }
}

package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.replica.recovery.ExecutedBatches;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link ExecutedBatches} of a replica. The file is mapped into memory, so it survives the process without a system
 * call per batch, but a power failure can lose its last changes.
 */
public final class ExecutedBatchesFile {
    private static final Logger LOG = LoggerFactory.getLogger(ExecutedBatchesFile.class);

    private ExecutedBatchesFile() {}

    private static Path file(ReplicaFolder folder) {
        return folder.path().resolve("repair.batches");
    }

    /** Opens the record for the replica that has locked the directory. A full disk must not prevent its start. */
    public static ExecutedBatches open(ReplicaFolder folder) {
        Path file = file(folder);
        try {
            // A write to a hole in a mapped file could fail at any time, so all blocks are allocated now.
            if (!Files.exists(file) || Files.size(file) != ExecutedBatches.BYTES) {
                DurableFile.writePrivate(file, new byte[ExecutedBatches.BYTES]);
            }
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                return new ExecutedBatches(
                        channel.map(FileChannel.MapMode.READ_WRITE, 0, ExecutedBatches.BYTES),
                        seqBeforeUpgrade(folder));
            }
        } catch (IOException | StorageFailure e) {
            LOG.warn("cannot open {}, so a repair may not detect a loss: {}. Check the disk", file, e.toString());
            return read(folder);
        }
    }

    /** Returns a copy of the record, which is empty if the file is unreadable. The replica may be running. */
    public static ExecutedBatches read(ReplicaFolder folder) {
        try {
            return new ExecutedBatches(
                    ByteBuffer.wrap(Arrays.copyOf(Files.readAllBytes(file(folder)), ExecutedBatches.BYTES)),
                    seqBeforeUpgrade(folder));
        } catch (IOException e) {
            return new ExecutedBatches(ByteBuffer.allocate(ExecutedBatches.BYTES), seqBeforeUpgrade(folder));
        }
    }

    /** Writes the record to the disk. Thread-safe. */
    public static void sync(ExecutedBatches executed) {
        try {
            if (executed.slots() instanceof MappedByteBuffer mapped) {
                mapped.force();
            }
        } catch (UncheckedIOException e) {
            LOG.warn("cannot store the executed batches for a repair: {}", e.getMessage());
        }
    }

    private static long seqBeforeUpgrade(ReplicaFolder folder) {
        try {
            return Long.parseLong(
                    Files.readString(folder.path().resolve("repair.executed")).strip());
        } catch (IOException | NumberFormatException e) {
            return 0;
        }
    }
}

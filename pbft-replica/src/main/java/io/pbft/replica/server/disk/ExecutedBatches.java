package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.replica.limits.ServiceCallTracker;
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
import java.util.Optional;
import java.util.stream.LongStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the running call of each recent batch and, unless the journal has the batch's outcome, the checksum of its first
 * execution. The file is mapped into memory, so it survives the process without a system call per batch, but a power
 * failure can lose its last changes. Not thread-safe.
 */
public final class ExecutedBatches {
    private static final Logger LOG = LoggerFactory.getLogger(ExecutedBatches.class);

    // Each sequence number of the window has a slot with these offsets.
    private static final int SEQ = 0;
    private static final int BATCH = 8;
    private static final int CHECKSUM = 16;
    private static final int RECOMPUTED_FROM = 24;
    private static final int CALL_SEQ = 32;
    private static final int CALL_TARGET = 40;
    private static final int TARGET_BYTES = 34;
    private static final int SLOT_BYTES = 80;
    private static final int FILE_BYTES = Limits.WINDOW_MAX * SLOT_BYTES;

    /** A call that has not returned. The service is empty for the unnamed service and for a migration. */
    public record UnfinishedCall(long seq, String service) {}

    private final ByteBuffer slots;

    private ExecutedBatches(ByteBuffer slots) {
        this.slots = slots;
    }

    private static Path file(ReplicaFolder folder) {
        return folder.path().resolve("repair.batches");
    }

    /** Opens the record for the replica that has locked the directory. A full disk must not prevent its start. */
    public static ExecutedBatches open(ReplicaFolder folder) {
        Path file = file(folder);
        try {
            // A write to a hole in a mapped file could fail at any time, so all blocks are allocated now.
            if (!Files.exists(file) || Files.size(file) != FILE_BYTES) {
                DurableFile.write(file, new byte[FILE_BYTES]);
            }
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                return new ExecutedBatches(channel.map(FileChannel.MapMode.READ_WRITE, 0, FILE_BYTES));
            }
        } catch (IOException | StorageFailure e) {
            LOG.warn("cannot open {}, so a repair may not detect a loss: {}. Check the disk", file, e.toString());
            return read(folder);
        }
    }

    /** Returns a copy of the record, which is empty if the file is unreadable. The replica may be running. */
    public static ExecutedBatches read(ReplicaFolder folder) {
        try {
            return new ExecutedBatches(ByteBuffer.wrap(Arrays.copyOf(Files.readAllBytes(file(folder)), FILE_BYTES)));
        } catch (IOException e) {
            return new ExecutedBatches(ByteBuffer.allocate(FILE_BYTES));
        }
    }

    /** Writes the record to the disk. Thread-safe. */
    public void sync() {
        try {
            if (slots instanceof MappedByteBuffer mapped) {
                mapped.force();
            }
        } catch (UncheckedIOException e) {
            LOG.warn("cannot store the executed batches for a repair: {}", e.getMessage());
        }
    }

    private static int slot(long seq) {
        return Math.floorMod(seq, Limits.WINDOW_MAX) * SLOT_BYTES;
    }

    public void recordCall(ServiceCallTracker.Call call) {
        int slot = slot(call.seq());
        Bytes target = call.target();
        // Only the prefix of a named service starts with the byte 0xff, which the length of the name follows.
        int length = target.size() > 2 && target.get(0) == -1 ? Math.min(2 + target.get(1), target.size()) : 0;
        slots.putLong(slot + CALL_SEQ, call.seq()).put(slot + CALL_TARGET, (byte) 0);
        for (int i = 0; i < Math.min(length, TARGET_BYTES); i++) {
            slots.put(slot + CALL_TARGET + i, target.get(i));
        }
    }

    public void recordEndOfCalls(long seq) {
        slots.putLong(slot(seq) + CALL_SEQ, 0);
    }

    public Optional<UnfinishedCall> unfinishedCall(long seq) {
        byte[] target = new byte[TARGET_BYTES];
        slots.get(slot(seq) + CALL_TARGET, target);
        return slots.getLong(slot(seq) + CALL_SEQ) == seq
                ? Optional.of(new UnfinishedCall(seq, ServiceCallTracker.serviceOf(Bytes.wrap(target))))
                : Optional.empty();
    }

    public boolean contains(long seq, Digest batch) {
        return slots.getLong(slot(seq) + SEQ) == seq && slots.getLong(slot(seq) + BATCH) == batch.prefix();
    }

    /**
     * Records an execution, and returns false if the first execution of the batch had a different outcome.
     *
     * @param signedSeq the last checkpoint that an earlier process has signed
     */
    public boolean recordOutcome(long seq, Digest batch, long checksum, long signedSeq) {
        int slot = slot(seq);
        if (!contains(seq, batch)) {
            slots.putLong(slot + CHECKSUM, checksum).putLong(slot + RECOMPUTED_FROM, Long.MAX_VALUE);
            slots.putLong(slot + BATCH, batch.prefix()).putLong(slot + SEQ, seq);
        } else if (slots.getLong(slot + CHECKSUM) != checksum) {
            slots.putLong(slot + RECOMPUTED_FROM, Math.min(slots.getLong(slot + RECOMPUTED_FROM), signedSeq + 1));
            return false;
        }
        return true;
    }

    /** Returns the first checkpoint that may contain a changed outcome of the batches in a range, or {@link Long#MAX_VALUE}. */
    public long firstRecomputedCheckpoint(long afterSeq, long lastSeq) {
        return LongStream.rangeClosed(afterSeq + 1, lastSeq)
                .filter(seq -> slots.getLong(slot(seq) + SEQ) == seq)
                .map(seq -> slots.getLong(slot(seq) + RECOMPUTED_FROM))
                .min()
                .orElse(Long.MAX_VALUE);
    }
}

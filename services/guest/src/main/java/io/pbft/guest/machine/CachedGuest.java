package io.pbft.guest.machine;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.cpu.Processor;
import io.pbft.guest.image.PackedImage;
import io.pbft.guest.linux.Guest;
import io.pbft.guest.linux.Image;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.linux.SnapshotStorage;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.wire.WireWriter;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A running guest, which caches the snapshot and the log in the state.
 *
 * <p>The cache is valid only if its digest equals {@link GuestProgress#historyDigest}. Otherwise, {@link #load} rebuilds it.
 * This one rule covers a restart of the replica, a state transfer, a rollback to a checkpoint and an operation that was
 * undone. The digest is cleared before the guest changes and set by {@link #commit}, so an exception leaves the cache
 * invalid.
 */
final class CachedGuest {
    /** A deletion reads the old value and changes the state's tree, so it counts like writing this many bytes. */
    private static final int DELETION_BYTES = 1_024;

    /**
     * Unlike pages, the kernel's state stays on the heap after a snapshot. It counts this many times, so that a guest
     * cannot have both a large kernel and many snapshots that wait for a checkpoint.
     */
    private static final int KERNEL_BYTES_WEIGHT = 3;

    private final String name;
    private final GuestListener listener;
    private @Nullable Guest guest;
    private @Nullable Digest cachedHistoryDigest;
    private long keySpaceId;
    private long cacheBytes;

    /** The state of the current operation, through which the guest loads pages on demand. */
    private @Nullable State state;

    /**
     * The keys and value checksums that the current snapshot has written. The chain already covers all inputs, so the
     * checksums only have to reveal corrupt memory and need not resist an attacker.
     */
    private final WireWriter writtenChecksums = new WireWriter();

    private long writtenBytes;

    CachedGuest(String name, GuestListener listener) {
        this.name = name;
        this.listener = listener;
    }

    /** Sets the state to load pages from, and the heap that unchanged pages may occupy. */
    void attachState(@Nullable State current, long bytes) {
        state = current;
        cacheBytes = bytes;
        if (guest != null) {
            guest.memory().limitCache(bytes);
        }
    }

    /** Returns the guest that {@code head} describes. The caller may only inspect it. */
    Guest load(GuestProgress head) {
        if (cachedHistoryDigest == null || !cachedHistoryDigest.equals(head.historyDigest)) {
            reload(head);
        }
        return guest();
    }

    private void reload(GuestProgress head) {
        listener.operationStarted();
        cachedHistoryDigest = null;
        // The processor holds only translated code, which takes seconds to create and is validated before each use.
        Processor processor = guest == null ? null : guest.processor();
        guest = null;
        GuestDefinition definition = GuestDefinition.of(state(), name);
        keySpaceId = definition.keySpaceId();
        guest = processor == null
                ? Guest.restore(image(definition), new SnapshotStore())
                : Guest.restore(image(definition), new SnapshotStore(), processor);
        guest.memory().limitCache(cacheBytes);
        boolean same = true;
        for (int i = 0; i < head.logEntryCount; i++) {
            Bytes stored = state().get(Keys.logEntry(keySpaceId, i)).orElseThrow();
            LogEntry entry = FieldCodec.decode(stored.view(Digest.SIZE, stored.size()), LogEntry::read);
            // Memory may have been corrupt during the first execution. The replica must then keep running, because it
            // refetches its state only after its next checkpoint differs from those of its peers.
            if (!outcomeDigest(entry.execute(guest())).isAt(stored, 0) && same) {
                same = false;
                listener.replayDiverged(name, head.stepCount - head.logEntryCount + i);
            }
        }
        cachedHistoryDigest = head.historyDigest;
        listener.reloaded(name, head.logEntryCount);
    }

    /** Starts the program and returns the cost. Unless this is the first start, {@link #load} must have been called. */
    long start(GuestProgress head, GuestDefinition definition, KernelVersion version, long timeMillis, Digest seed) {
        Image image = image(definition);
        cachedHistoryDigest = null;
        if (head.startCount == 0) {
            keySpaceId = definition.keySpaceId();
            guest = Guest.create(image, new SnapshotStore());
            guest.memory().limitCache(cacheBytes);
        }
        long cost = guest().start(
                        image,
                        definition.program(version),
                        timeMillis,
                        seed.toBytes().toByteArray());
        head.extendHistoryDigest(FieldCodec.encode(out -> {
            out.bytes(definition.encode());
            out.i64(timeMillis);
            out.digest(seed);
        }));
        head.startCount++;
        head.startedMillis = timeMillis;
        return cost;
    }

    /** Executes an entry on the loaded guest, without writing to the state. */
    LogEntry.StepOutcome execute(LogEntry entry) {
        cachedHistoryDigest = null;
        if (!guest().memory().verifyCleanPage()) {
            listener.pageReloaded(name);
        }
        return entry.execute(guest());
    }

    /** Appends an executed entry to the log. */
    void appendToLog(GuestProgress head, LogEntry entry, LogEntry.StepOutcome effect) {
        Bytes stored = outcomeDigest(effect).toBytes().concat(entry.encode());
        state().put(Keys.logEntry(keySpaceId, head.logEntryCount++), stored);
        head.extendHistoryDigest(stored);
        head.logBytes += stored.size();
        head.logInstructions += entry.cost(effect);
        head.instructions += effect.instructions();
        head.stepCount++;
    }

    private static Digest outcomeDigest(LogEntry.StepOutcome effect) {
        return Digest.ofBoth(
                FieldCodec.encode(out -> out.i64(effect.instructions())),
                new StepResult(true, effect.truncated(), 0, effect.outputs()).encode());
    }

    /** Replaces the log by a snapshot, and returns the bytes that count towards the snapshot rate. */
    long snapshot(GuestProgress head) {
        listener.operationStarted();
        cachedHistoryDigest = null;
        writtenChecksums.clear();
        writtenBytes = 0;
        long kernelBytes = guest().snapshot();
        for (int i = 0; i < head.logEntryCount; i++) {
            state().delete(Keys.logEntry(keySpaceId, i));
        }
        head.extendHistoryDigest(writtenChecksums.digest().toBytes());
        head.logEntryCount = 0;
        head.logBytes = 0;
        head.logInstructions = 0;
        head.snapshotCount++;
        listener.snapshotTaken(name, writtenBytes);
        return writtenBytes + (KERNEL_BYTES_WEIGHT - 1) * kernelBytes;
    }

    /** Stores {@code head}, which must describe the guest as it is now. */
    void commit(GuestProgress head) {
        state().put(Keys.guestProgress(name), head.encode());
        cachedHistoryDigest = head.historyDigest;
    }

    Guest guest() {
        return Objects.requireNonNull(guest);
    }

    private State state() {
        return Objects.requireNonNull(state);
    }

    private Image image(GuestDefinition definition) {
        return new PackedImage(
                definition.imageChunkCount(),
                index -> state().get(Keys.imageBlock(definition.imageKeySpaceId(), index))
                        .orElseThrow());
    }

    private final class SnapshotStore implements SnapshotStorage {
        @Override
        public byte @Nullable [] get(byte[] key) {
            return state().get(Keys.snapshot(keySpaceId, key))
                    .map(Bytes::toByteArray)
                    .orElse(null);
        }

        @Override
        public void put(byte[] key, byte[] value) {
            state().put(Keys.snapshot(keySpaceId, key), Bytes.wrap(value));
            writtenChecksums.bytes(Bytes.wrap(key));
            CRC32C checksum = new CRC32C();
            checksum.update(value);
            writtenChecksums.i64(checksum.getValue());
            writtenBytes += value.length;
        }

        @Override
        public void delete(byte[] key) {
            state().delete(Keys.snapshot(keySpaceId, key));
            writtenChecksums.bytes(Bytes.wrap(key));
            writtenChecksums.i64(-1);
            writtenBytes += DELETION_BYTES;
        }
    }
}

package io.pbft.simulator.world;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.replica.core.Reservation;
import io.pbft.simulator.NodeFault;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A journal on a virtual disk, which outlives the journal. Pending appends are grouped into one write with fsync. Their
 * entries are built when the write starts and are durable when it ends. A crash during the write preserves a random
 * prefix of the appends. A disk error has the same effect and also closes the journal. Not thread-safe.
 */
public final class SimJournal implements Journal {
    /** The durable entries and the disk's faults. It survives crashes. */
    public static final class Disk {
        private final TreeMap<EntryKey, JournalEntry> durableEntries = new TreeMap<>();
        private long writeCount;
        private long entriesWritten;
        private long truncatedSeq;
        private boolean corruptsWrites;
        private boolean misdirectsWrites;
        private Consumer<JournalEntry> entryObserver = entry -> {};

        /** The last reservation written, even if the write was misdirected. */
        private Reservation reservation = Reservation.NONE;

        /** Passes each entry to {@code observer} as it becomes durable. */
        public void setEntryObserver(Consumer<JournalEntry> observer) {
            entryObserver = observer;
        }

        /** Every durable entry, in ascending order of (kind, seq, view). */
        public List<JournalEntry> entries() {
            return List.copyOf(durableEntries.values());
        }

        /** Returns whether the entry exists, or was made obsolete by a stable checkpoint. */
        public boolean contains(JournalEntry.Kind kind, long seq, long view) {
            EntryKey key = new EntryKey(kind, seq, view);
            return durableEntries.containsKey(key) || isSuperseded(key, truncatedSeq);
        }

        public int size() {
            return durableEntries.size();
        }

        /** Replaces the disk with an empty disk. */
        public void wipe() {
            durableEntries.clear();
            truncatedSeq = 0;
            reservation = Reservation.NONE;
            corruptsWrites = false;
            misdirectsWrites = false;
        }

        /** Flips a bit in every entry written from now on. */
        public void corruptFutureWrites() {
            corruptsWrites = true;
        }

        /** Makes some entries overwrite a different entry from now on. */
        public void misdirectFutureWrites() {
            misdirectsWrites = true;
        }

        /** Like {@link #contains}, but also true for a PRE-PREPARE or PREPARE that the reservation covers. */
        public boolean containsOrReserves(JournalEntry.Kind kind, long seq, long view) {
            boolean mayBeLost = kind == JournalEntry.Kind.PROPOSAL || kind == JournalEntry.Kind.PREPARE;
            return contains(kind, seq, view) || (mayBeLost && reservation.covers(view, seq));
        }

        private void put(JournalEntry original) {
            JournalEntry entry = corruptsWrites ? withFlippedBit(original) : original;
            entryObserver.accept(original);
            durableEntries.put(new EntryKey(entry.kind(), entry.seq(), entry.view()), entry);
        }

        /** Writes {@code entry} over a different entry, selected by {@code choice}. */
        private void putMisdirected(JournalEntry entry, long choice) {
            List<EntryKey> keys = new ArrayList<>(durableEntries.keySet());
            keys.remove(new EntryKey(entry.kind(), entry.seq(), entry.view()));
            if (keys.isEmpty()) {
                put(entry);
                return;
            }
            EntryKey key = keys.get((int) Long.remainderUnsigned(choice, keys.size()));
            durableEntries.put(key, new JournalEntry(key.kind, key.seq, key.view, entry.content()));
        }

        private static JournalEntry withFlippedBit(JournalEntry entry) {
            byte[] content = entry.content().toByteArray();
            if (content.length > 0) {
                content[content.length / 2] ^= 0x10;
            }
            return new JournalEntry(entry.kind(), entry.seq(), entry.view(), Bytes.wrap(content));
        }

        private void truncate(long seq) {
            truncatedSeq = Math.max(truncatedSeq, seq);
            durableEntries.entrySet().removeIf(at -> isSuperseded(at.getKey(), seq));
        }

        private static boolean isSuperseded(EntryKey key, long seq) {
            return switch (key.kind) {
                case PROPOSAL, PREPARED, PREPARE, COMMIT, OUTCOME, CONFIRMED -> key.seq <= seq;
                case CHECKPOINT -> key.seq < seq;
                case STABLE, VIEW_CHANGE, NEW_VIEW, RESERVED -> false;
            };
        }
    }

    private record EntryKey(JournalEntry.Kind kind, long seq, long view) implements Comparable<EntryKey> {
        @Override
        public int compareTo(EntryKey other) {
            int byKind = kind.compareTo(other.kind);
            if (byKind != 0) {
                return byKind;
            }
            int bySeq = Long.compare(seq, other.seq);
            return bySeq != 0 ? bySeq : Long.compare(view, other.view);
        }
    }

    /** @param mayBeLost whether the append only joins the next write instead of triggering one */
    private record Append(Supplier<List<JournalEntry>> entries, Runnable onDurable, boolean mayBeLost) {}

    /** An append whose entries are being written. */
    private record InFlightAppend(List<JournalEntry> entries, Runnable onDurable) {}

    /** The fraction of entries that a faulty disk misdirects. */
    private static final double MISDIRECTED_SHARE = 0.2;

    private final Disk disk;
    private final DiskHealth health;
    private final Consumer<Throwable> onFailure;
    private final EventQueue events;
    private final KeyedRandom keyedRandom;
    private final long randomKey;
    private final long writeLatencyMinMicros;
    private final long writeLatencyMaxMicros;
    private List<Append> pendingAppends = new ArrayList<>();
    private List<InFlightAppend> inFlightAppends = List.of();

    /**
     * The truncation points to apply after the pending appends and after the write in progress, respectively. This
     * preserves the order of appends and truncations.
     */
    private long pendingTruncationSeq;

    private long inFlightTruncationSeq;
    private boolean closed;

    /**
     * Opens a journal on {@code disk}.
     *
     * @param onFailure notified if a write fails
     * @param randomKey identifies the disk in keyed random decisions
     */
    public SimJournal(
            Disk disk,
            DiskHealth health,
            Consumer<Throwable> onFailure,
            EventQueue events,
            KeyedRandom keyedRandom,
            long randomKey,
            long writeLatencyMinMicros,
            long writeLatencyMaxMicros) {
        this.disk = disk;
        this.health = health;
        this.onFailure = onFailure;
        this.events = events;
        this.keyedRandom = keyedRandom;
        this.randomKey = randomKey;
        this.writeLatencyMinMicros = writeLatencyMinMicros;
        this.writeLatencyMaxMicros = writeLatencyMaxMicros;
    }

    @Override
    public List<JournalEntry> load() {
        return disk.entries();
    }

    @Override
    public void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
        if (closed) {
            return;
        }
        pendingAppends.add(new Append(entries, onDurable, false));
        if (inFlightAppends.isEmpty()) {
            startWrite();
        }
    }

    /** The entries join the next write that a different append triggers, and are lost if the process crashes first. */
    @Override
    public void appendWithoutSync(List<JournalEntry> entries) {
        if (!closed) {
            pendingAppends.add(new Append(() -> entries, () -> {}, true));
        }
    }

    private void startWrite() {
        List<InFlightAppend> group = new ArrayList<>(pendingAppends.size());
        for (Append append : pendingAppends) {
            group.add(new InFlightAppend(append.entries.get(), append.onDurable));
        }
        pendingAppends = new ArrayList<>();
        inFlightAppends = group;
        inFlightTruncationSeq = Math.max(inFlightTruncationSeq, pendingTruncationSeq);
        pendingTruncationSeq = 0;
        long number = disk.writeCount++;
        long micros =
                health.writeLatencyMicros(keyedRandom, randomKey, number, writeLatencyMinMicros, writeLatencyMaxMicros);
        events.scheduleAfter(micros, () -> onWritten(group));
    }

    private void onWritten(List<InFlightAppend> group) {
        if (closed) {
            return;
        }
        if (health.failsWrite()) {
            crash();
            onFailure.accept(new StorageFailure("the disk reports an error of a synchronous write of the journal"));
            return;
        }
        for (InFlightAppend append : group) {
            append.entries.forEach(this::put);
        }
        if (inFlightTruncationSeq > 0) {
            disk.truncate(inFlightTruncationSeq);
            inFlightTruncationSeq = 0;
        }
        // A callback may halt the replica, whose crash must not write a part of this group again.
        group.replaceAll(append -> new InFlightAppend(List.of(), append.onDurable));
        for (InFlightAppend append : group) {
            append.onDurable.run();
        }
        inFlightAppends = List.of();
        if (!closed && pendingAppends.stream().anyMatch(append -> !append.mayBeLost)) {
            startWrite();
        }
    }

    /** Writes all appended entries for a graceful shutdown, without running their callbacks. */
    public void flushAndClose() {
        if (closed) {
            return;
        }
        closed = true;
        inFlightAppends.forEach(append -> append.entries.forEach(this::put));
        pendingAppends.forEach(append -> append.entries.get().forEach(this::put));
        inFlightAppends = List.of();
        pendingAppends.clear();
        long superfluous = Math.max(inFlightTruncationSeq, pendingTruncationSeq);
        if (superfluous > 0) {
            disk.truncate(superfluous);
        }
    }

    /** Simulates a crash. Pending appends are lost, and any prefix of the write in progress may survive. */
    public void crash() {
        closed = true;
        if (!inFlightAppends.isEmpty()) {
            long survivingCount = keyedRandom.randomBetween(
                    RandomDecisionKind.TORN_WRITE, randomKey, disk.writeCount, 0, inFlightAppends.size());
            for (int i = 0; i < survivingCount; i++) {
                inFlightAppends.get(i).entries.forEach(this::put);
            }
        }
        pendingAppends.clear();
        inFlightAppends = List.of();
    }

    private void put(JournalEntry entry) {
        long number = disk.entriesWritten++;
        if (entry.kind() == JournalEntry.Kind.RESERVED) {
            disk.reservation = Reservation.decode(entry.content());
        }
        double share = disk.misdirectsWrites ? MISDIRECTED_SHARE : 0;
        if (keyedRandom.shouldInjectFault(RandomDecisionKind.MISDIRECT, share, randomKey, number, events.now())) {
            health.reportIf(true, NodeFault.Kind.MISDIRECT_DISK);
            disk.putMisdirected(entry, keyedRandom.randomBits(RandomDecisionKind.MISDIRECT, randomKey, ~number));
        } else {
            health.reportIf(disk.corruptsWrites, NodeFault.Kind.CORRUPT_DISK);
            disk.put(entry);
        }
    }

    @Override
    public void truncate(long seq) {
        if (pendingAppends.isEmpty()) {
            inFlightTruncationSeq = Math.max(inFlightTruncationSeq, seq);
        } else {
            pendingTruncationSeq = Math.max(pendingTruncationSeq, seq);
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}

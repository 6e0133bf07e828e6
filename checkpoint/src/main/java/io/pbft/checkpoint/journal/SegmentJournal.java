package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.checkpoint.io.FullDiskDetector;
import io.pbft.checkpoint.io.IoErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link Journal} on disk, as an append-only log of segments in the {@link JournalFormat}.
 *
 * <p><b>Writing.</b> {@link JournalWriter} collects entries into groups, and {@link SegmentWriter} persists each group
 * with one write and one fsync. Segment blocks are preallocated, so an fsync writes metadata only when the segment
 * grows by {@link SegmentWriter#PREALLOCATION_BYTES}. Reused segments have already grown.
 *
 * <p><b>Truncation.</b> Segments are removed whole, oldest first, once a truncation covers all their entries. Entries
 * that are never truncated, such as the last VIEW-CHANGE, are copied into the first group of each new segment. Each
 * group names the oldest required segment, so that a missing segment is detected.
 *
 * <p><b>Recovery.</b> On open, {@link JournalScan} reads the whole journal and distinguishes a torn tail from
 * corruption. After a torn tail, the journal continues from the last complete group. That group is written and synced
 * again, because a failed write may have left it only in the page cache.
 *
 * <p>Only one thread at a time may call the methods of {@link Journal}. {@link #counters} is thread-safe.
 */
public final class SegmentJournal implements Journal {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentJournal.class);

    /** Totals since the journal was opened. The byte count covers only entry contents. */
    public record Counters(long writes, long entries, long bytes) {}

    /** The maximum number of scan attempts if segments are removed during the scan. */
    private static final int SCAN_ATTEMPTS_MAX = 5;

    private final Path directory;
    private final DirectoryLock lock;
    private final JournalMarkFile markFile;
    private final SegmentWriter segmentWriter;
    private final JournalWriter writer;
    private @Nullable List<JournalEntry> loadedEntries;
    private boolean closed;

    private SegmentJournal(
            Path directory,
            DirectoryLock lock,
            JournalMarkFile markFile,
            SegmentWriter segmentWriter,
            List<JournalEntry> loadedEntries,
            Executor callbacks,
            Consumer<StorageFailure> onFailure,
            boolean ownThread) {
        this.directory = directory;
        this.lock = lock;
        this.markFile = markFile;
        this.segmentWriter = segmentWriter;
        this.writer = new JournalWriter(directory, segmentWriter, callbacks, onFailure, ownThread);
        this.loadedEntries = loadedEntries;
    }

    /**
     * Opens the journal in a replica's data directory, or creates one if the replica never had a journal.
     *
     * @param replica the data directory, which contains the {@code journal} subdirectory and the mark file
     * @param callbacks runs completions and the failure callback in order. It must accept them without blocking, or an
     *     append that waits for queue capacity deadlocks
     * @param onFailure called once if a write fails
     * @throws StorageFailure if the journal cannot be opened, is in use, has an unsupported format or has lost votes
     */
    public static SegmentJournal open(Path replica, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(replica, callbacks, onFailure, true);
    }

    /**
     * Opens the journal without a writer thread. The groups are written by {@code callbacks}, which must run all tasks
     * on the appending thread. That thread then blocks on the disk, which is cheaper than switching threads if the
     * machine has no spare CPU.
     */
    public static SegmentJournal openWithoutThread(
            Path replica, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(replica, callbacks, onFailure, false);
    }

    private static SegmentJournal open(
            Path replica, Executor callbacks, Consumer<StorageFailure> onFailure, boolean ownThread) {
        Path journalDirectory = directory(replica);
        DirectoryLock lock = DirectoryLock.acquire(journalDirectory, "the journal");
        @Nullable JournalMarkFile opened = null;
        try {
            boolean markExisted = Files.exists(JournalMarkFile.file(replica));
            opened = markExisted ? JournalMarkFile.open(replica) : null;
            normalizeNames(journalDirectory);
            discardFailedWrites(journalDirectory);
            JournalScan.Result found =
                    JournalScan.read(journalDirectory, opened == null ? Optional.empty() : opened.read());
            requireNoLostVotes(journalDirectory, found, markExisted);
            opened = opened == null ? JournalMarkFile.open(replica) : opened;
            SegmentJournal journal = new SegmentJournal(
                    journalDirectory,
                    lock,
                    opened,
                    openWriter(journalDirectory, opened, found),
                    found.entries(),
                    callbacks,
                    onFailure,
                    ownThread);
            journal.writer.start();
            return journal;
        } catch (RuntimeException e) {
            if (opened != null) {
                opened.close();
            }
            lock.close();
            throw e;
        }
    }

    private static void normalizeNames(Path journalDirectory) {
        try {
            SegmentFiles.normalizeNames(journalDirectory);
        } catch (IOException e) {
            throw readFailure(journalDirectory, e);
        }
    }

    /** Makes the scan read the disk, because the previous process may have stopped after a failed write. */
    private static void discardFailedWrites(Path journalDirectory) {
        try {
            SegmentFiles.listSegments(journalDirectory).values().forEach(FailedWrites::discard);
        } catch (IOException e) {
            throw readFailure(journalDirectory, e);
        }
    }

    /** Returns false if a replica is using the journal, or if its directory is inaccessible. */
    @SuppressWarnings("try")
    private static boolean tryDiscardFailedWrites(Path journalDirectory) {
        try (DirectoryLock.InspectionLock probe = DirectoryLock.acquireForInspection(journalDirectory, "the journal")) {
            discardFailedWrites(journalDirectory);
            return true;
        } catch (StorageFailure e) {
            return false;
        }
    }

    private static SegmentWriter openWriter(Path journalDirectory, JournalMarkFile mark, JournalScan.Result found) {
        try {
            return new SegmentWriter(journalDirectory, mark, found);
        } catch (IOException e) {
            throw failure(journalDirectory, "cannot be opened", e);
        }
    }

    /**
     * A summary of a journal directory.
     *
     * @param bytes the total size of the files, including spares
     * @param groups the number of the last group, which is the total number of writes
     * @param tornBytes the size of a last group that never became durable
     * @param problems a description of each problem found
     * @param votesLost whether those problems may have destroyed votes
     * @param unreadable whether those problems are read errors, which a remount may end
     */
    public record JournalSummary(
            List<JournalEntry> entries,
            int segments,
            long bytes,
            long groups,
            int tornBytes,
            List<String> problems,
            boolean votesLost,
            boolean unreadable) {}

    /**
     * Checks a journal that no process has open, without modifying its entries.
     *
     * @throws StorageFailure if the journal is in use, cannot be read or has an unsupported format
     */
    @SuppressWarnings("try")
    public static JournalSummary inspect(Path replica) {
        Path journalDirectory = directory(replica);
        try (DirectoryLock.InspectionLock probe = DirectoryLock.acquireForInspection(journalDirectory, "the journal")) {
            discardFailedWrites(journalDirectory);
            JournalScan.Result found = JournalScan.read(journalDirectory, JournalMarkFile.readWithoutLock(replica));
            List<String> damages = new ArrayList<>();
            found.problems().forEach(damage -> damages.add(damage.message()));
            boolean isLost = found.segments().isEmpty() && Files.exists(JournalMarkFile.file(replica));
            if (isLost) {
                damages.add(journalDirectory.toAbsolutePath() + ": the journal is gone, although its mark file exists");
            }
            return new JournalSummary(
                    found.entries(),
                    found.segments().size(),
                    SegmentFiles.totalBytes(journalDirectory),
                    found.lastGroup(),
                    found.tornBytes(),
                    damages,
                    isLost || found.hasLostVotes(),
                    found.unreadable());
        } catch (IOException e) {
            throw readFailure(journalDirectory, e);
        }
    }

    /**
     * Reads the intact entries of a journal that a replica may be using. It takes the lock only after a read error.
     *
     * @param onLoss receives each problem that may have destroyed votes. A concurrent write can look like one
     * @throws StorageFailure if the journal cannot be read or has an unsupported format
     */
    public static List<JournalEntry> readWithoutLock(Path replica, Consumer<String> onLoss) {
        for (int attempt = 1; ; attempt++) {
            try {
                JournalScan.Result found =
                        JournalScan.read(directory(replica), JournalMarkFile.readWithoutLock(replica));
                if (found.unreadable() && attempt == 1 && tryDiscardFailedWrites(directory(replica))) {
                    continue;
                }
                found.problems().stream()
                        .filter(problem -> !problem.harmless())
                        .forEach(problem -> onLoss.accept(problem.message()));
                return found.entries();
            } catch (StorageFailure failure) {
                if (attempt == SCAN_ATTEMPTS_MAX || !(failure.getCause() instanceof NoSuchFileException)) {
                    throw failure;
                }
            }
        }
    }

    public static Path directory(Path replica) {
        return replica.resolve("journal");
    }

    /**
     * Returns whether the data directory shows that a journal was created and not quarantined since.
     *
     * @throws StorageFailure if the journal directory cannot be read
     */
    public static boolean exists(Path replica) {
        Path journalDirectory = directory(replica);
        try {
            return Files.exists(JournalMarkFile.file(replica))
                    || !SegmentFiles.listSegments(journalDirectory).isEmpty();
        } catch (IOException e) {
            throw readFailure(journalDirectory, e);
        }
    }

    /**
     * Quarantines the remains of a journal, so that a new one can be created. The copy is retained alongside earlier
     * copies until {@link #deleteOldQuarantines}. The caller must ensure that the replica does not contradict its lost
     * votes.
     *
     * @throws StorageFailure if the journal cannot be moved
     */
    public static void quarantine(Path replica) {
        Directories.quarantine(
                directory(replica), "the journal", SegmentFiles::isSegment, JournalMarkFile.file(replica));
    }

    /**
     * Deletes all quarantined journals except the newest, which is retained for diagnosis. Call this once a local
     * stable checkpoint is beyond all their entries.
     */
    public static void deleteOldQuarantines(Path replica) {
        Path journalDirectory = directory(replica).toAbsolutePath();
        try {
            TreeMap<Integer, Path> all = Directories.quarantinedCopies(journalDirectory);
            all.pollLastEntry();
            for (Path copy : all.values()) {
                Directories.delete(copy);
            }
        } catch (IOException e) {
            LOG.warn("Cannot delete the quarantined copies of {} ({})", journalDirectory, IoErrors.reason(e));
        }
    }

    private static void requireNoLostVotes(Path journalDirectory, JournalScan.Result found, boolean markExisted) {
        if (markExisted && found.segments().isEmpty()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "the journal " + journalDirectory.toAbsolutePath()
                            + " is gone: its mark file exists, but it has no segments. Restore the directory only if"
                            + " you have the original, never from an older copy. If it is lost and the other replicas"
                            + " are healthy, run 'pbft provision --rejoin'");
        }
        if (found.unreadable()) {
            // If the operator has requested a rejoin, this kind of failure quarantines the journal.
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "the journal " + found.problems().get(0).message()
                            + ". If the error persists, check the disk's health, then run"
                            + " 'pbft provision --rejoin' while the other replicas are healthy");
        }
        if (found.hasLostVotes()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "the journal " + journalDirectory.toAbsolutePath()
                            + " is damaged, and votes in it may be lost: "
                            + found.problems().stream()
                                    .filter(damage -> !damage.harmless())
                                    .limit(3)
                                    .map(JournalScan.Problem::message)
                                    .collect(Collectors.joining("; "))
                            + ". Check the disk's health, then run 'pbft provision --rejoin'"
                            + " while the other replicas are healthy. This replica then catches up and"
                            + " quarantines the old journal in journal.aside");
        }
        for (JournalScan.Problem damage : found.problems()) {
            LOG.warn("{}. No required data was lost", damage.message());
        }
        if (found.tornBytes() > 0) {
            LOG.info("Discarding an incomplete last write to the journal, which was never reported as durable");
        }
    }

    @Override
    public List<JournalEntry> load() {
        List<JournalEntry> entries = loadedEntries;
        if (entries == null) {
            throw new IllegalStateException("the journal was loaded before");
        }
        loadedEntries = null;
        return entries;
    }

    @Override
    public void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
        checkOpen();
        writer.append(entries, onDurable);
    }

    @Override
    public void appendWithoutSync(List<JournalEntry> entries) {
        checkOpen();
        writer.appendWithoutSync(entries);
    }

    @Override
    public void truncate(long seq) {
        checkOpen();
        writer.truncate(seq);
    }

    private void checkOpen() {
        if (closed) {
            throw new IllegalStateException("the journal is closed");
        }
    }

    /**
     * Verifies the journal on disk while appends continue. If votes are corrupt, the next write starts a new segment,
     * so that the corrupt segment is removed once a stable checkpoint supersedes it.
     *
     * @return a description of each problem found
     * @throws StorageFailure if the journal cannot be read
     */
    public List<String> scrub() {
        List<JournalScan.Problem> damages = scanDurableGroups();
        if (!damages.isEmpty()) {
            // A segment that was reused during the scan appears corrupt, as does its successor. Only real corruption
            // also appears in a second scan.
            Set<Path> seen = damages.stream().map(JournalScan.Problem::file).collect(Collectors.toSet());
            damages = scanDurableGroups().stream()
                    .filter(damage -> seen.contains(damage.file()))
                    .toList();
        }
        return rollAndDescribeProblems(damages);
    }

    /** Scans the groups that are durable when the scan starts. */
    private List<JournalScan.Problem> scanDurableGroups() {
        for (int i = 0; i < SCAN_ATTEMPTS_MAX; i++) {
            try {
                return JournalScan.readUncached(directory, segmentWriter.durableMark())
                        .problems();
            } catch (StorageFailure failure) {
                if (!(failure.getCause() instanceof NoSuchFileException)) {
                    throw failure;
                }
            }
        }
        return List.of();
    }

    private List<String> rollAndDescribeProblems(List<JournalScan.Problem> damages) {
        if (damages.stream().anyMatch(damage -> !damage.harmless())) {
            writer.requestNewSegment();
        }
        return damages.stream().map(JournalScan.Problem::message).toList();
    }

    /** Returns the total size of the segments and spares. */
    public long fileBytes() throws IOException {
        return SegmentFiles.totalBytes(directory);
    }

    public Counters counters() {
        return writer.counters();
    }

    /** Returns the number of the write that is waiting for the disk, or 0 if there is none. Thread-safe. */
    public long pendingWrite() {
        return writer.pendingWrite();
    }

    /** Writes the queued entries and closes the journal. Idempotent. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        writer.close(this::closeFiles);
    }

    /** Closes the files. The directory lock is released even if a step fails. */
    @SuppressWarnings("try")
    private void closeFiles() {
        try (DirectoryLock held = lock;
                JournalMarkFile open = markFile) {
            segmentWriter.closeSegment();
            if (!writer.hasFailed()) {
                markFile.force();
            }
        } catch (IOException e) {
            throw failure(directory, "cannot be closed", e);
        }
    }

    static StorageFailure readFailure(Path dir, IOException cause) {
        return new StorageFailure(
                "the journal " + dir.toAbsolutePath() + " cannot be read (" + IoErrors.reason(cause)
                        + "); check permissions and health of the disk. " + IoErrors.REMOUNT_ADVICE,
                cause);
    }

    static StorageFailure failure(Path dir, String problem, IOException cause) {
        return FullDiskDetector.failure("the journal " + dir.toAbsolutePath() + " " + problem, dir, cause);
    }
}

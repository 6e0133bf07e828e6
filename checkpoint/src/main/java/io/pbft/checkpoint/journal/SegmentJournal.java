package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.io.Folders;
import io.pbft.checkpoint.io.FullDisk;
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
 * The {@link Journal} on disk: an append-only log in segments, whose bytes {@link JournalFormat} draws.
 *
 * <p><b>Writing.</b> {@link JournalWriter} gathers what waits into groups; {@link SegmentWriter} makes each durable by
 * one write and one sync. A segment's blocks are on the disk before they are needed, so that the sync of a group has no
 * metadata to write, except where the segment grows by {@link SegmentWriter#GROWTH_BYTES}. Segments that were used before
 * have grown already.
 *
 * <p><b>Forgetting.</b> Only whole segments go, the oldest first, once all in them lies behind a truncation. What
 * truncation does not touch (the last VIEW-CHANGE and the like) is written again at the beginning of each segment, and
 * so is never only in an old one. Each group names the oldest segment that is needed, so that one that vanished is
 * missed.
 *
 * <p><b>Reading.</b> {@link JournalScan} reads everything when the journal is opened, and tells a torn tail from
 * damage. After a torn tail the journal goes on from the last whole group. That one is written and synced once more:
 * its write may have failed and left it to the system's cache alone.
 *
 * <p>One thread at a time calls the methods of {@link Journal}; {@link #counters} is for any.
 */
public final class SegmentJournal implements Journal {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentJournal.class);

    /** Since the journal was opened. Bytes are those of contents. */
    public record Counters(long writes, long entries, long bytes) {}

    /** How often a look is begun anew because a segment went meanwhile. */
    private static final int LOOKS_MAX = 5;

    private final Path folder;
    private final DirectoryLock lock;
    private final JournalMark mark;
    private final SegmentWriter segments;
    private final JournalWriter writer;
    private @Nullable List<JournalEntry> loaded;
    private boolean closed;

    private SegmentJournal(
            Path folder,
            DirectoryLock lock,
            JournalMark mark,
            SegmentWriter segments,
            List<JournalEntry> loaded,
            Executor callbacks,
            Consumer<StorageFailure> onFailure,
            boolean ownThread) {
        this.folder = folder;
        this.lock = lock;
        this.mark = mark;
        this.segments = segments;
        this.writer = new JournalWriter(folder, segments, callbacks, onFailure, ownThread);
        this.loaded = loaded;
    }

    /**
     * Opens the journal in a replica's folder, or begins one where there never was one.
     *
     * @param replica the replica's folder: the journal is in {@code journal} below it, and its mark beside that
     * @param callbacks runs completions and the failure, in order. It must take them without blocking, or an append
     *     that waits for room waits for ever
     * @param onFailure told once, of the write that failed
     * @throws StorageFailure when it cannot be opened, is in use, is of another format, or when promises in it are lost
     */
    public static SegmentJournal open(Path replica, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(replica, callbacks, onFailure, true);
    }

    /**
     * The same without a thread: {@code callbacks}, which must run everything on the one thread that appends, writes the groups,
     * too. That thread waits for the disk then, which costs less than handing everything over and back where the machine has no
     * processor to spare for another thread.
     */
    public static SegmentJournal openWithoutThread(
            Path replica, Executor callbacks, Consumer<StorageFailure> onFailure) {
        return open(replica, callbacks, onFailure, false);
    }

    private static SegmentJournal open(
            Path replica, Executor callbacks, Consumer<StorageFailure> onFailure, boolean ownThread) {
        Path own = folder(replica);
        DirectoryLock lock = DirectoryLock.acquire(own, "the journal");
        @Nullable JournalMark opened = null;
        try {
            boolean wasHere = Files.exists(JournalMark.file(replica));
            opened = wasHere ? JournalMark.open(replica) : null;
            JournalScan.Result found = JournalScan.read(own, opened == null ? Optional.empty() : opened.read());
            check(own, found, wasHere);
            opened = opened == null ? JournalMark.open(replica) : opened;
            SegmentJournal journal = new SegmentJournal(
                    own, lock, opened, begin(own, opened, found), found.entries(), callbacks, onFailure, ownThread);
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

    private static SegmentWriter begin(Path own, JournalMark mark, JournalScan.Result found) {
        try {
            return new SegmentWriter(own, mark, found);
        } catch (IOException e) {
            throw failure(own, "cannot be opened", e);
        }
    }

    /**
     * What a journal's folder holds.
     *
     * @param bytes of its files, spares included
     * @param groups the number of the last group: how often it was written to
     * @param tornBytes of a last group that never became durable
     * @param damages what is wrong, a sentence each
     * @param promisesLost whether promises may be lost by it
     */
    public record Contents(
            List<JournalEntry> entries,
            int segments,
            long bytes,
            long groups,
            int tornBytes,
            List<String> damages,
            boolean promisesLost) {}

    /**
     * Looks at a journal that no process has open, without changing anything.
     *
     * @throws StorageFailure when it is in use, cannot be read or is of another format
     */
    @SuppressWarnings("try")
    public static Contents inspect(Path replica) {
        Path own = folder(replica);
        try (DirectoryLock.Probe probe = DirectoryLock.probe(own, "the journal")) {
            JournalScan.Result found = JournalScan.read(own, JournalMark.peek(replica));
            List<String> damages = new ArrayList<>();
            found.damages().forEach(damage -> damages.add(damage.sentence()));
            boolean gone = found.segments().isEmpty() && Files.exists(JournalMark.file(replica));
            if (gone) {
                damages.add(own.toAbsolutePath() + ": there was a journal, and it is gone");
            }
            return new Contents(
                    found.entries(),
                    found.segments().size(),
                    SegmentFiles.bytes(own),
                    found.lastGroup(),
                    found.tornBytes(),
                    damages,
                    gone || found.promisesLost());
        } catch (IOException e) {
            throw new StorageFailure(
                    "the journal " + own.toAbsolutePath() + " cannot be read (" + StorageFailure.reason(e)
                            + "); check permissions and health of the disk",
                    e);
        }
    }

    public static Path folder(Path replica) {
        return replica.resolve("journal");
    }

    /**
     * Whether a journal was begun in a replica's folder and not put aside since, as far as anything there tells.
     *
     * @throws StorageFailure when its folder cannot be read
     */
    public static boolean wasBegun(Path replica) {
        Path own = folder(replica);
        try {
            return Files.exists(JournalMark.file(replica))
                    || !SegmentFiles.segments(own).isEmpty();
        } catch (IOException e) {
            throw new StorageFailure(
                    "the journal " + own.toAbsolutePath() + " cannot be read (" + StorageFailure.reason(e)
                            + "); check permissions and health of the disk, then start again",
                    e);
        }
    }

    /**
     * Takes what is left of a journal out of use, so that a new one can be begun. It is kept, beside what was put aside
     * before, until {@link #deleteSuperseded}. The caller sees to it that nobody votes as if nothing had been promised.
     *
     * @throws StorageFailure when that cannot be done
     */
    public static void putAside(Path replica) {
        Folders.putAside(folder(replica), "the journal", SegmentFiles::isSegment, JournalMark.file(replica));
    }

    /**
     * A checkpoint is stable here that lies beyond everything in the journals that were put aside: all but the last of them
     * are deleted. That one stays, for whoever wants to know what the disk did.
     */
    public static void deleteSuperseded(Path replica) {
        Path own = folder(replica).toAbsolutePath();
        try {
            TreeMap<Integer, Path> all = Folders.aside(own);
            all.pollLastEntry();
            for (Path copy : all.values()) {
                Folders.delete(copy);
            }
        } catch (IOException e) {
            LOG.warn("what was put aside of {} is not deleted ({})", own, StorageFailure.reason(e));
        }
    }

    private static void check(Path own, JournalScan.Result found, boolean wasHere) {
        if (wasHere && found.segments().isEmpty()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "the journal " + own.toAbsolutePath()
                            + " is gone: there was one, and now no segment of it is there. Put it back if you have the"
                            + " folder itself, not an old copy; if it is lost, and the others work, start this replica"
                            + " once with --rejoin");
        }
        if (found.promisesLost()) {
            throw StorageFailure.damaged(
                    Part.JOURNAL,
                    "the journal " + own.toAbsolutePath()
                            + " is damaged, and promises in it may be lost: "
                            + found.damages().stream()
                                    .filter(damage -> !damage.harmless())
                                    .limit(3)
                                    .map(JournalScan.Damage::sentence)
                                    .collect(Collectors.joining("; "))
                            + ". Check the disk's health, then start this replica once with --rejoin,"
                            + " while the others work: it learns from them what happened, and keeps what is left in"
                            + " journal.aside");
        }
        for (JournalScan.Damage damage : found.damages()) {
            LOG.warn("{}; nothing is lost by it", damage.sentence());
        }
        if (found.tornBytes() > 0) {
            LOG.info("the last write to the journal was cut short; it had not been reported durable, and is dropped");
        }
    }

    @Override
    public List<JournalEntry> load() {
        List<JournalEntry> entries = loaded;
        if (entries == null) {
            throw new IllegalStateException("the journal was loaded before");
        }
        loaded = null;
        return entries;
    }

    @Override
    public void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
        checkOpen();
        writer.append(entries, onDurable);
    }

    @Override
    public void appendReserved(List<JournalEntry> entries) {
        checkOpen();
        writer.appendReserved(entries);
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
     * Reads from the disk all that was written, while more is written. Where promises are damaged the next write begins
     * a new segment: once a stable checkpoint has superseded what the damaged one holds, it goes.
     *
     * @return what is wrong, a sentence each
     * @throws StorageFailure when it cannot be read
     */
    public List<String> scrub() {
        List<JournalScan.Damage> damages = look();
        if (!damages.isEmpty()) {
            // A segment that went while it was read, and was used for another one already, looks damaged, and so does
            // the one behind it: once. Damage is seen again.
            Set<Path> seen = damages.stream().map(JournalScan.Damage::file).collect(Collectors.toSet());
            damages = look().stream()
                    .filter(damage -> seen.contains(damage.file()))
                    .toList();
        }
        return told(damages);
    }

    /** What is wrong with the groups that were durable when it began. */
    private List<JournalScan.Damage> look() {
        for (int i = 0; i < LOOKS_MAX; i++) {
            try {
                return JournalScan.readUncached(folder, segments.durable()).damages();
            } catch (StorageFailure failure) {
                if (!(failure.getCause() instanceof NoSuchFileException)) {
                    throw failure;
                }
            }
        }
        return List.of();
    }

    private List<String> told(List<JournalScan.Damage> damages) {
        if (damages.stream().anyMatch(damage -> !damage.harmless())) {
            writer.rollIfRoom();
        }
        return damages.stream().map(JournalScan.Damage::sentence).toList();
    }

    /** Of segments and spares. */
    public long fileBytes() throws IOException {
        return SegmentFiles.bytes(folder);
    }

    public Counters counters() {
        return writer.counters();
    }

    /** Writes what waits, then ends. May be called twice. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        writer.close(this::closeFiles);
    }

    /** Whatever fails on the way, the folder is free afterwards. */
    @SuppressWarnings("try")
    private void closeFiles() {
        try (DirectoryLock held = lock;
                JournalMark open = mark) {
            segments.closeSegment();
            if (!writer.hasFailed()) {
                mark.force();
            }
        } catch (IOException e) {
            throw failure(folder, "cannot be closed", e);
        }
    }

    static StorageFailure failure(Path folder, String problem, IOException cause) {
        return new StorageFailure(
                "the journal " + folder.toAbsolutePath() + " " + problem + " "
                        + FullDisk.advice(folder, StorageFailure.reason(cause))
                        + ". What was reported durable before is not affected",
                cause);
    }
}

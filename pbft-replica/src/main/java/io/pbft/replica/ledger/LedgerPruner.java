package io.pbft.replica.ledger;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerHead;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Deletes the bodies of old segments from a directory, after it has verified that other copies have them. The index and
 * the heads stay, so proofs of consistency still work.
 *
 * <p>A replica or observer may be running, because it never writes to a complete segment and it reads the file {@code
 * pruned} before it looks for gaps. That file is written before the other copies are checked for the last time, so two
 * copies that prune at once and name each other cannot both succeed.
 */
public final class LedgerPruner {
    private static final String SET_ASIDE = ".pruning";

    /** The number of entries that are now pruned, and the bytes that this run freed. */
    public record Result(long prunedEntries, long freedBytes) {}

    /** Reports that nothing more was deleted, because another copy cannot be relied on. */
    public static final class Refused extends Exception {
        private static final long serialVersionUID = 1;

        Refused(String message) {
            super(message);
        }
    }

    private record Range(long from, long to) {}

    private final Path dir;
    private final LedgerFiles files;
    private final List<LedgerReader> copies;

    public LedgerPruner(Path dir, List<LedgerSource> copies) {
        if (copies.isEmpty()) {
            throw new IllegalArgumentException("pruning needs at least one other copy");
        }
        this.dir = dir;
        this.files = new DiskLedgerFiles(dir);
        this.copies = copies.stream().map(LedgerReader::new).toList();
    }

    /**
     * Prunes the segments that are certified, complete, and entirely below a sequence number.
     *
     * @throws LedgerException if the directory itself is not a valid ledger
     */
    public Result prune(long beforeSeq, LedgerVerifier.Progress progress) throws IOException, Refused {
        LedgerReader own = new LedgerReader(LedgerSource.of(files));
        Path lockFile = dir.resolve("prune.lock");
        // A refused run must not create the lock file, which would lock out the owner if a different user ran it.
        Range verified = Files.exists(lockFile) ? null : verifiedRange(own, beforeSeq, progress);
        try (UninterruptibleFile lock =
                UninterruptibleFile.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            if (!lock.tryLock()) {
                throw new Refused("another process is pruning " + dir);
            }
            Range range = verified != null && verified.from() == LedgerReader.await(own.pruned())
                    ? verified
                    : verifiedRange(own, beforeSeq, progress);
            return new Result(range.to(), range.from() == range.to() ? 0 : delete(range.from(), range.to()));
        }
    }

    /** Returns the entries to prune, after verifying that all copies have them. */
    private Range verifiedRange(LedgerReader own, long beforeSeq, LedgerVerifier.Progress progress)
            throws IOException, Refused {
        LedgerHead head = HeadFrames.tree(LedgerReader.await(own.head()));
        long marked = LedgerReader.await(own.pruned());
        long from = firstRemaining(marked);
        long first = LedgerScan.firstEntry(own, head, from, entry -> entry.seq() >= beforeSeq);
        long to = Math.max(marked, LedgerLayout.segmentOf(first) * LedgerLayout.SEGMENT_ENTRIES);
        if (from < to) {
            LedgerHead prefix =
                    LedgerReader.await(own.verifiedFrontier(to, head)).head();
            for (LedgerReader copy : copies) {
                verifyCopy(copy, from, prefix, progress);
            }
        }
        return new Range(from, to);
    }

    /** Returns the first entry whose body may still exist, because an earlier run may have been interrupted. */
    private long firstRemaining(long marked) throws IOException {
        long first = marked;
        while (first > 0 && (Files.exists(bodies(first - 1, "")) || Files.exists(bodies(first - 1, SET_ASIDE)))) {
            first = LedgerLayout.segmentOf(first - 1) * LedgerLayout.SEGMENT_ENTRIES;
            restore(first);
        }
        return first;
    }

    private void verifyCopy(LedgerReader copy, long from, LedgerHead prefix, LedgerVerifier.Progress progress)
            throws Refused {
        try {
            long size = HeadFrames.tree(LedgerReader.await(copy.head())).size();
            if (size < prefix.size()) {
                throw new Refused("the copy " + copy + " has only " + size + " of " + prefix.size() + " entries");
            }
            AtomicLong bytes = new AtomicLong();
            LedgerScan.forEach(
                    copy,
                    prefix,
                    from,
                    prefix.size(),
                    (record, body) -> progress.onProgress(
                            record.index() + 1 - from, prefix.size() - from, bytes.addAndGet(record.length())));
        } catch (LedgerException e) {
            throw new Refused("the copy " + copy + " is incomplete or different: " + e.getMessage());
        }
    }

    /** Sets each file aside before deleting it, which reveals a "copy" that is only another name for that file. */
    private long delete(long from, long to) throws IOException, Refused {
        long freed = 0;
        long next = from;
        mark(to);
        try {
            for (; next < to; next += LedgerLayout.SEGMENT_ENTRIES) {
                boolean exists = Files.exists(bodies(next, ""));
                if (exists) {
                    Files.move(bodies(next, ""), bodies(next, SET_ASIDE), StandardCopyOption.ATOMIC_MOVE);
                }
                for (LedgerReader copy : copies) {
                    if (LedgerReader.await(copy.pruned()) > next
                            || LedgerReader.await(copy.range(LedgerLayout.bodiesFile(next), 0, 1))
                                    .isEmpty()) {
                        throw new Refused(
                                "the copy " + copy + " shares its files with " + dir + ", or is being pruned");
                    }
                }
                if (exists) {
                    freed += Files.size(bodies(next, SET_ASIDE));
                    Files.delete(bodies(next, SET_ASIDE));
                }
            }
        } finally {
            if (next < to) {
                restore(next);
                mark(next);
            }
        }
        return freed;
    }

    private void restore(long entry) throws IOException {
        if (Files.exists(bodies(entry, SET_ASIDE))) {
            Files.move(bodies(entry, SET_ASIDE), bodies(entry, ""), StandardCopyOption.ATOMIC_MOVE);
            Directories.fsync(Objects.requireNonNull(bodies(entry, "").getParent()));
        }
    }

    private void mark(long entries) {
        files.replace(
                LedgerLayout.PRUNED,
                Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(entries).array()));
    }

    private Path bodies(long entry, String suffix) {
        return dir.resolve(LedgerLayout.bodiesFile(entry) + suffix);
    }
}

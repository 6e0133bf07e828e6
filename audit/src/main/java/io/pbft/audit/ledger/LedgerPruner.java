package io.pbft.audit.ledger;

import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.PruneMark;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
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
        Path lockFile = dir.resolve("prune.lock");
        try (UninterruptibleFile lock =
                UninterruptibleFile.open(lockFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            if (!lock.tryLock() || lock.size() > 0) {
                throw new Refused("another process is pruning " + dir);
            }
            try {
                return pruneLocked(beforeSeq, progress);
            } finally {
                // The file would lock out a different user. A process that has opened it already must not use it.
                Files.delete(lockFile);
                lock.write(ByteBuffer.allocate(1), 0);
            }
        }
    }

    /** Only the sequence number decides what is deleted. A wrong mark can at most cause more verification. */
    private Result pruneLocked(long beforeSeq, LedgerVerifier.Progress progress) throws IOException, Refused {
        LedgerReader own = new LedgerReader(LedgerSource.of(files));
        LedgerHead head = HeadFrames.tree(LedgerReader.await(own.head()));
        PruneMark marked = PruneMark.readOrDerive(files);
        long from = firstRemaining(Math.min(marked.entries(), LedgerLayout.segmentEnd(head.size())), head);
        PruneMark actual = new PruneMark(from, Math.min(from, marked.byOperator()));
        if (!PruneMark.read(files).equals(Optional.of(actual))) {
            mark(actual);
        }
        long first = LedgerScan.firstEntry(own, head, from, entry -> entry.seq() >= beforeSeq);
        long to = LedgerLayout.segmentOf(first) * LedgerLayout.SEGMENT_ENTRIES;
        if (to <= from) {
            return new Result(from, 0);
        }
        LedgerHead prefix = LedgerReader.await(own.verifiedFrontier(to, head)).head();
        for (LedgerReader copy : copies) {
            verifyCopy(copy, from, prefix, progress);
        }
        return new Result(to, delete(actual, to));
    }

    /** Returns the first entry whose body may still exist, because an earlier run may have been interrupted. */
    private long firstRemaining(long marked, LedgerHead head) throws IOException {
        long first = marked;
        while (first > 0
                && (first > head.size()
                        || Files.exists(bodies(first - 1, ""))
                        || Files.exists(bodies(first - 1, SET_ASIDE)))) {
            first -= LedgerLayout.SEGMENT_ENTRIES;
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
    private long delete(PruneMark before, long to) throws IOException, Refused {
        long freed = 0;
        long next = before.entries();
        mark(new PruneMark(to, to));
        try {
            for (; next < to; next += LedgerLayout.SEGMENT_ENTRIES) {
                boolean exists = Files.exists(bodies(next, ""));
                if (exists) {
                    DurableFiles.rename(bodies(next, ""), bodies(next, SET_ASIDE));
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
                mark(next == before.entries() ? before : new PruneMark(next, next));
            }
        }
        return freed;
    }

    private void restore(long entry) throws IOException {
        if (Files.exists(bodies(entry, SET_ASIDE))) {
            DurableFiles.rename(bodies(entry, SET_ASIDE), bodies(entry, ""));
        }
    }

    private void mark(PruneMark mark) throws IOException {
        if (mark.entries() == 0) {
            Files.deleteIfExists(dir.resolve(LedgerLayout.PRUNED));
            Directories.fsync(dir);
        } else {
            files.replace(LedgerLayout.PRUNED, mark.encode());
        }
    }

    private Path bodies(long entry, String suffix) {
        return dir.resolve(LedgerLayout.bodiesFile(entry) + suffix);
    }
}

package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes one copy of the ledger. A voter appends the entries that it executes, and {@link LedgerCopier} adds entries
 * from other copies.
 *
 * <p>Records have fixed positions and bodies are only appended, so recovery needs no scan. After a crash, the {@link
 * Inventory} names only entries that were synced before it was written, and everything else is written again. An entry
 * is <i>confirmed</i> once it is known to be under a certified root. Confirmed entries are never overwritten. Other
 * entries stay until they are overwritten, because they may be the last correct copy of a certified entry.
 *
 * <p>Thread-safe. {@link #append} and {@link #resume} never wait for an fsync.
 */
public final class LedgerDirectory implements AutoCloseable {
    private final LedgerFiles files;

    /** Serializes the methods that fsync, and guards the next two fields. It is acquired before the monitor. */
    private final Object syncLock = new Object();

    /** A later sync could succeed, and would then list lost entries as stored. Guarded by {@link #syncLock}. */
    private @Nullable StorageFailure failedSync;

    private Inventory durableInventory;

    private final HeadLog headLog;

    private volatile Optional<CheckpointCertificate> publishedHead;

    /** The entry below which gaps are not filled, because the other copies have pruned them. */
    private volatile long givenUpBelow;

    private Inventory inventory;
    private final Set<String> unsyncedFiles = new TreeSet<>();

    /** The frontier after the last append. The appends since {@link #resume} started at {@link #firstAppended}. */
    private LedgerFrontier frontier = LedgerFrontier.EMPTY;

    private long firstAppended;
    private @Nullable Segment segment;

    private final BodyCompactor compactor;
    private boolean hasCopiedCompactBody;
    private boolean followsSources = true;

    /** An observer copies entries before its replay finds their feature level, so by default a copy follows its sources. */
    private BooleanSupplier mayCompact = () -> hasCopiedCompactBody;

    /** The segment that was written last. Records below {@code indexBytes} may have been written before. */
    private static final class Segment {
        private final long number;
        private final String indexFile;
        private final String bodiesFile;
        private long indexBytes;
        private long bodiesBytes;

        Segment(long entry, LedgerFiles files) {
            number = LedgerLayout.segmentOf(entry);
            indexFile = LedgerLayout.indexFile(entry);
            bodiesFile = LedgerLayout.bodiesFile(entry);
            indexBytes = files.size(indexFile);
            bodiesBytes = files.size(bodiesFile);
        }
    }

    /** Opens a copy, which may be empty. If its inventory is lost, the copier verifies the entries again. */
    public LedgerDirectory(LedgerFiles files) {
        this.files = files;
        compactor = new BodyCompactor(files);
        publishedHead = HeadFrames.decode(files.readOrEmpty(LedgerLayout.HEAD, 0, HeadFrames.BYTES_MAX));
        CheckpointCertificate head = publishedHead.orElse(CheckpointCertificate.GENESIS);
        inventory = Inventory.decode(files.readOrEmpty(LedgerLayout.RANGES, 0, LedgerSource.READ_BYTES_MAX))
                .orElse(new Inventory(
                        EntryRanges.NONE.with(0, HeadFrames.tree(head).size()), EntryRanges.NONE, head));
        durableInventory = Inventory.EMPTY;
        headLog = new HeadLog(files);
        if (inventory.newestHead().seq() > head.seq()) {
            headLog.recover(inventory.newestHead());
        }
    }

    /** Writes compact bodies exactly while the thread-safe {@code condition} holds. Earlier releases cannot read them. */
    synchronized void compactIf(BooleanSupplier condition) {
        mayCompact = condition;
        followsSources = false;
    }

    /**
     * Returns false for a compact body that is ahead of a voter that does not compact yet. The voter may still be fetching
     * the state with its feature level, and would fill its disk with expanded bodies meanwhile.
     */
    synchronized boolean isReadyFor(IndexRecord record) {
        return !record.isCompact() || followsSources || mayCompact.getAsBoolean() || record.index() < frontier.size();
    }

    /** Continues the ledger from the frontier of a checkpoint: at startup, or after a rollback or a state transfer. */
    public synchronized void resume(LedgerFrontier checkpoint) {
        if (checkpoint.equals(frontier)) {
            return;
        }
        inventory = inventory.withStored(firstAppended, frontier.size());
        frontier = checkpoint;
        firstAppended = checkpoint.size();
        if (checkpoint.size() > inventory.confirmed().end()) {
            // The checkpoint may have been outvoted, so its hashes must not replace those of confirmed entries.
            writeFrontier(checkpoint, inventory.confirmed().end());
        }
    }

    /** Appends an executed batch without an fsync. */
    public void append(LedgerEntry entry, LedgerBody body) {
        append(
                entry,
                body.batch(),
                LedgerBody.encode(
                        body.batch(),
                        body.repair()
                                .map(ApprovedRepair::encode)
                                .orElseGet(() -> LedgerBody.encodeLeaves(body.leaves()))));
    }

    /** Returns the stored size of the body, or 0 if the copier has already stored the entry. */
    synchronized int append(LedgerEntry entry, Batch batch, List<Bytes> body) {
        if (frontier.size() < inventory.confirmed().end()) {
            frontier = frontier.append(entry.leafHash());
            firstAppended = frontier.size();
            return 0;
        }
        IndexRecord record = writeBody(frontier.size(), entry, () -> batch, body);
        frontier = writeRecord(frontier, record);
        return record.length();
    }

    /** Makes all entries durable, and publishes the newest head if its last entry is confirmed. */
    public void sync() {
        synchronized (syncLock) {
            List<String> written;
            Inventory current;
            synchronized (this) {
                confirmAppended();
                written = List.copyOf(unsyncedFiles);
                unsyncedFiles.clear();
                current = inventory;
            }
            if (failedSync != null) {
                throw new StorageFailure(
                        "an earlier sync of the ledger has failed: " + failedSync.getMessage(), failedSync);
            }
            try {
                written.forEach(files::sync);
            } catch (StorageFailure e) {
                failedSync = e;
                throw e;
            }
            if (!current.equals(durableInventory)) {
                files.replace(LedgerLayout.RANGES, current.encode());
                durableInventory = current;
            }
            CheckpointCertificate head = current.newestHead();
            long size = HeadFrames.tree(head).size();
            if (head.seq() > publishedHead.map(CheckpointCertificate::seq).orElse(0L)
                    && (size == 0 || current.confirmed().containing(size - 1).isPresent())) {
                headLog.append(head);
                files.replace(LedgerLayout.HEAD, HeadFrames.encode(head));
                publishedHead = Optional.of(head);
            }
        }
    }

    /** Accepts a verified stable certificate, unless it has no ledger or is not the newest, and syncs. */
    public void certify(CheckpointCertificate head) {
        synchronized (this) {
            if (head.ledger().isEmpty() || head.seq() <= inventory.newestHead().seq()) {
                return;
            }
            inventory = new Inventory(inventory.stored(), inventory.confirmed(), head);
        }
        sync();
    }

    /** Stores the verified proof that leads from the previous era to {@code era}. */
    public void putEra(long era, ProofResponse proof) {
        putFile(LedgerLayout.eraFile(era), EraProofChain.encode(proof));
    }

    /** Stores the trusted configuration from which the transition proofs start, unless there is one already. */
    public void putGenesis(Bytes json) {
        if (files.size(LedgerLayout.GENESIS) == 0) {
            putFile(LedgerLayout.GENESIS, json);
        }
    }

    /** Returns the newest head whose last entry this copy has. */
    public Optional<CheckpointCertificate> head() {
        return publishedHead;
    }

    /** Returns the certified entries that this copy lacks and has not pruned. */
    public EntryRanges gaps() {
        return gaps(inventory());
    }

    EntryRanges gaps(Inventory known) {
        return known.confirmed()
                .with(0, Math.max(pruned(), givenUpBelow))
                .missingBelow(HeadFrames.tree(known.newestHead()).size());
    }

    /** Returns the unconfirmed ranges that start with pruned entries. Each ends at a trusted root. */
    EntryRanges indexGaps(Inventory known) {
        long pruned = pruned();
        return new EntryRanges(
                known
                        .confirmed()
                        .missingBelow(HeadFrames.tree(known.newestHead()).size())
                        .ranges()
                        .stream()
                        .filter(gap -> gap.from() < pruned)
                        .toList());
    }

    /** Returns the number of entries in {@link #gaps}, and of pruned entries whose index records this copy lacks. */
    public long missingEntries() {
        Inventory known = inventory();
        return gaps(known).count()
                + indexGaps(known).without(pruned(), Long.MAX_VALUE).count();
    }

    /** Returns the end of the pruned or given-up entries, if {@code entry} or a later one is among them. */
    public OptionalLong prunedAtOrAfter(long entry) {
        long pruned = pruned();
        long end = Math.max(pruned, givenUpBelow);
        boolean lacking = entry < pruned
                || !inventory().confirmed().with(0, entry).missingBelow(end).isEmpty();
        return lacking ? OptionalLong.of(end) : OptionalLong.empty();
    }

    /** Stops reporting the gaps below an entry, and marks the leading segments without bodies as pruned. */
    void giveUpGapsBelow(long entry) {
        givenUpBelow = entry;
        PruneMark mark = PruneMark.readOrDerive(files);
        long next = PruneMark.limit(files, mark.entries(), entry);
        if (next > mark.entries()) {
            putFile(LedgerLayout.PRUNED, new PruneMark(next, mark.byOperator()).encode());
        }
    }

    /** Returns the end of the entries that were given up, also before a restart, or 0 if there are none. */
    long givenUpBelow() {
        PruneMark mark = PruneMark.readOrDerive(files);
        return Math.max(givenUpBelow, mark.entries() > mark.byOperator() ? mark.entries() : 0);
    }

    /** Undoes {@link #giveUpGapsBelow}. */
    void reopenGaps() {
        givenUpBelow = 0;
        PruneMark mark = PruneMark.readOrDerive(files);
        if (mark.entries() > mark.byOperator()) {
            discard(mark.byOperator(), mark.entries());
            putFile(LedgerLayout.PRUNED, new PruneMark(mark.byOperator(), mark.byOperator()).encode());
        }
    }

    /** Reads the number of pruned entries, which a different process may change at any time. */
    public long pruned() {
        return PruneMark.readOrDerive(files).entries();
    }

    /** Writes the file {@code pruned} again if it is corrupt, and returns whether it was. */
    boolean correctPruneMark() {
        boolean corrupt = PruneMark.read(files).isEmpty();
        if (corrupt) {
            putFile(LedgerLayout.PRUNED, PruneMark.readOrDerive(files).encode());
        }
        return corrupt;
    }

    public LedgerSource source() {
        return LedgerSource.of(files);
    }

    @Override
    public void close() {
        files.close();
    }

    synchronized Inventory inventory() {
        return inventory;
    }

    void putFile(String file, Bytes content) {
        synchronized (syncLock) {
            files.replace(file, content);
        }
    }

    /** Returns the root over the first {@code size} entries, where a gap or a confirmed range of {@code known} ends. */
    LedgerHead trustedTree(Inventory known, long size) {
        LedgerHead newest = HeadFrames.tree(known.newestHead());
        return size == newest.size() ? newest : storedTree(size);
    }

    /** Keeps verified heads whose last entries are in one segment. */
    void addHeads(List<CheckpointCertificate> heads) {
        synchronized (syncLock) {
            headLog.merge(heads);
        }
    }

    /** Adds verified heads to a corrupt file. If there are any, removes {@code corrupt}. */
    void replaceHeads(List<CheckpointCertificate> heads, Optional<CheckpointCertificate> corrupt) {
        synchronized (syncLock) {
            headLog.replace(heads, corrupt);
        }
    }

    /** Reads the heads of an entry's segment while none is being appended. */
    Bytes readHeads(long entry) {
        synchronized (syncLock) {
            return files.read(LedgerLayout.headsFile(entry), 0, HeadLog.FILE_BYTES_MAX);
        }
    }

    /** Turns confirmed entries into a gap. The copier keeps those that are intact and replaces the others. */
    void discard(long from, long to) {
        synchronized (this) {
            inventory = inventory.withStored(firstAppended, frontier.size());
            if (frontier.size() >= inventory.confirmed().end()) {
                // The next confirmed range starts here, and its frontier on disk may be the corrupt part.
                writeFrontier(frontier, 0);
            }
            firstAppended = frontier.size();
            inventory =
                    new Inventory(inventory.stored(), inventory.confirmed().without(from, to), inventory.newestHead());
        }
        sync();
    }

    /**
     * Stores consecutive entries that were verified against a certified root, with the frontier before them.
     *
     * @param bodies one body for each record, or none if the entries are pruned
     */
    void store(LedgerFrontier before, List<IndexRecord> records, List<Bytes> bodies) {
        boolean hasCompactBody = records.stream().anyMatch(IndexRecord::isCompact);
        LedgerFrontier next = before;
        for (int i = 0; i < records.size(); i++) {
            // Each entry takes the monitor separately, so that a voter's appends wait only briefly.
            synchronized (this) {
                inventory = inventory.withStored(firstAppended, frontier.size());
                if (i == 0) {
                    writeFrontier(before, 0);
                }
                IndexRecord record = records.get(i);
                if (!bodies.isEmpty()) {
                    Bytes body = bodies.get(i);
                    hasCopiedCompactBody |= hasCompactBody;
                    record = writeBody(
                            record.index(), record.entry(), () -> Batch.read(WireReader.ofViews(body)), List.of(body));
                }
                next = writeRecord(next, record);
                inventory = inventory.withConfirmed(next.size() - 1, next.size());
            }
        }
        sync();
    }

    /**
     * Confirms the appended entries if they lead to the newest head. Entries below a confirmed one are left to the
     * copier, because the hashes that it stored no longer depend on them.
     */
    private void confirmAppended() {
        inventory = inventory.withStored(firstAppended, frontier.size());
        LedgerHead certified = HeadFrames.tree(inventory.newestHead());
        long from = Math.max(firstAppended, inventory.confirmed().end());
        if (from < certified.size()
                && certified.size() <= frontier.size()
                && storedTree(certified.size()).equals(certified)) {
            inventory = inventory.withConfirmed(from, certified.size());
        }
    }

    private LedgerHead storedTree(long size) {
        List<Digest> hashes = new ArrayList<>();
        for (Subtree subtree : Subtree.covering(0, size)) {
            Bytes hash = files.readOrEmpty(
                    LedgerLayout.indexFile(subtree.end() - 1), LedgerLayout.hashOffset(subtree), Digest.SIZE);
            hashes.add(hash.size() == Digest.SIZE ? Digest.copyOf(hash, 0) : Digest.ZERO);
        }
        return new LedgerFrontier(size, hashes).head();
    }

    /** Stores the hashes to the left of a range, so that the range can be proven without the entries before it. */
    private void writeFrontier(LedgerFrontier left, long keptEntries) {
        List<Subtree> subtrees = Subtree.covering(0, left.size());
        for (int i = 0; i < subtrees.size(); i++) {
            String file = LedgerLayout.indexFile(subtrees.get(i).end() - 1);
            long offset = LedgerLayout.hashOffset(subtrees.get(i));
            Bytes hash = left.subtrees().get(i).toBytes();
            if (subtrees.get(i).end() > keptEntries
                    && !files.readOrEmpty(file, offset, Digest.SIZE).equals(hash)) {
                files.write(file, offset, hash);
            }
            unsyncedFiles.add(file);
        }
    }

    private IndexRecord writeBody(long index, LedgerEntry entry, Supplier<Batch> batch, List<Bytes> body) {
        Segment current = segment;
        if (current == null || current.number != LedgerLayout.segmentOf(index)) {
            current = new Segment(index, files);
            segment = current;
        }
        long position = LedgerLayout.recordOffset(index);
        IndexRecord record = position < current.indexBytes ? findBody(current, index, entry, body) : null;
        if (record == null) {
            CompactBody compact = mayCompact.getAsBoolean()
                    ? compactor.compact(current.bodiesFile, current.bodiesBytes, batch.get(), body.get(0))
                    : new CompactBody(List.of(), body.get(0));
            List<Bytes> parts = compact.encode(body.subList(1, body.size()));
            record = new IndexRecord(index, entry, current.bodiesBytes, size(parts), compact.referencedBlocks());
            for (Bytes part : parts) {
                files.write(current.bodiesFile, current.bodiesBytes, part);
                current.bodiesBytes += part.size();
            }
        }
        current.indexBytes = Math.max(current.indexBytes, position + LedgerLayout.recordBytes(index));
        unsyncedFiles.add(current.bodiesFile);
        return record;
    }

    private static int size(List<Bytes> parts) {
        return parts.stream().mapToInt(Bytes::size).sum();
    }

    private LedgerFrontier writeRecord(LedgerFrontier before, IndexRecord record) {
        WireWriter out = new WireWriter();
        record.put(out);
        LedgerFrontier after =
                new Subtree(0, record.index()).appendTo(before, record.entry().leafHash(), out::digest);
        String file = LedgerLayout.indexFile(record.index());
        files.write(file, LedgerLayout.recordOffset(record.index()), out.toBytes());
        unsyncedFiles.add(file);
        return after;
    }

    /**
     * Returns a record for this body if it is already stored, or null. A batch that is executed again after a restart
     * therefore takes no space, and a second crash cannot destroy its synced record.
     */
    private @Nullable IndexRecord findBody(Segment current, long index, LedgerEntry entry, List<Bytes> body) {
        Bytes stored =
                files.readOrEmpty(current.indexFile, LedgerLayout.recordOffset(index), LedgerLayout.RECORD_BYTES);
        try {
            IndexRecord old = IndexRecord.read(index, new WireReader(stored));
            int length = old.isCompact() ? old.length() : size(body);
            IndexRecord record = new IndexRecord(index, entry, old.offset(), length, old.referencedBlocks());
            LedgerReader reader = new LedgerReader(
                    (file, offset, bytes) -> CompletableFuture.completedFuture(files.readOrEmpty(file, offset, bytes)));
            Bytes found =
                    LedgerReader.await(reader.storedBodies(List.of(record))).get(0);
            return found.size() >= length
                            && found.equals(body.stream().reduce(Bytes::concat).orElseThrow())
                    ? record
                    : null;
        } catch (MalformedMessage e) {
            return null;
        }
    }
}

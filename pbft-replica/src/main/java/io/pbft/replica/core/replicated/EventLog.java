package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.proof.EventChain;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Stores the most recent events that operations emitted, as part of the replicated state. Only execution changes the
 * log, and its stored form depends only on the order of operations, not on when a replica started or took an extra
 * checkpoint. Events are grouped into blocks that each cover a fixed range of sequence numbers. The oldest blocks are
 * evicted only when a new block starts and at regular checkpoints.
 *
 * <pre>
 * 'E' | sequence number before the block (8) | part (2) -&gt; links of an {@link EventChain}, split at any byte
 * 'G'                                                   -&gt; last sequence number whose events are unavailable (8)
 * </pre>
 *
 * <p>If the execution parameters disable events, the state contains neither key. Not thread-safe.
 */
public final class EventLog {

    /** The maximum size of one part, which leaves room for its key within the size limit of a state entry. */
    private static final int PART_BYTES_MAX = 240 << 10;

    /** The approximate overhead of a block in the state and in memory. */
    public static final int BLOCK_OVERHEAD_BYTES = 256;

    /** The value of {@link #lastEvictedSeq} if events are disabled and the state contains no log entries. */
    private static final long DISABLED_SEQ = -1;

    private static final class Block {
        long bytes;
        int parts;
    }

    /** The position of a batch's link in {@link #encodedBatches}. */
    private record BatchRange(long from, int bytes) {
        long to() {
            return from + bytes;
        }
    }

    /** The number of sequence numbers that one block covers. */
    private static final int SEQS_PER_BLOCK = 16;

    private final int seqsPerBlock;
    /** The batches by sequence number. */
    private final TreeMap<Long, BatchRange> batchRanges = new TreeMap<>();

    /** All batches in encoded form. Events are decoded only for subscribers. */
    private final ByteQueue encodedBatches = new ByteQueue();

    /** The encoded events of the current batch, until it is added to {@link #batchRanges}. */
    private final WireWriter openBatch = new WireWriter();

    private long openBatchSeq;
    private long openBatchMillis;
    private int openBatchEventCount;

    /** The most recently decoded batch, cached because most subscribers read the same one. */
    private List<Emitted> lastDecodedBatch = List.of();

    /** The blocks, keyed by the sequence number before their first one. */
    private final TreeMap<Long, Block> blocks = new TreeMap<>();

    /** The blocks that changed since the last checkpoint. */
    private final TreeSet<Long> changedBlocks = new TreeSet<>();

    /** The keys that the next checkpoint deletes. */
    private final TreeSet<Bytes> removedKeys = new TreeSet<>();

    /** The total size of all blocks, excluding {@link #BLOCK_OVERHEAD_BYTES} per block. */
    private long bytes;

    private int bytesMax;
    private long lastEvictedSeq = DISABLED_SEQ;
    private boolean evictedSeqChanged;

    /** How many times the log was loaded from a checkpoint. */
    private long loadCount;

    private long decodedBytes;

    public EventLog() {
        this(SEQS_PER_BLOCK);
    }

    /** Creates a log whose blocks cover {@code seqsPerBlock} sequence numbers. The value is part of the stored format. */
    EventLog(int seqsPerBlock) {
        this.seqsPerBlock = seqsPerBlock;
    }

    /** Sets the retention limit in bytes, effective from {@code seq}. */
    public void setRetention(int eventBytesMax, long seq) {
        bytesMax = eventBytesMax;
        if (isEnabled() && lastEvictedSeq == DISABLED_SEQ) {
            lastEvictedSeq = seq - 1;
            evictedSeqChanged = true;
        }
    }

    /** Returns whether events are currently retained. */
    public boolean isEnabled() {
        return bytesMax > 0;
    }

    /** Returns the last sequence number whose events are unavailable. */
    public long lastEvictedSeq() {
        return lastEvictedSeq;
    }

    public long loadCount() {
        return loadCount;
    }

    /** The total bytes that {@link #firstBatchFrom} has decoded. A batch that is read twice in a row counts once. */
    public long decodedBytes() {
        return decodedBytes;
    }

    /** Appends the events of one operation in the batch at {@code seq}. */
    public void add(long seq, long timeMillis, int client, List<Input.Event> events) {
        if (events.isEmpty() || !isEnabled()) {
            return;
        }
        long start = (seq - 1) / seqsPerBlock * seqsPerBlock;
        if (openBatchEventCount == 0 || openBatchSeq != seq) {
            closeBatch();
            InvariantViolation.check(
                    batchRanges.isEmpty() || batchRanges.lastKey() < seq,
                    "the event log received a batch out of order");
            if (!blocks.containsKey(start)) {
                // Trim now, because the next checkpoint may be far off and each batch can add megabytes.
                trim();
            }
            openBatchSeq = seq;
            openBatchMillis = timeMillis;
            addBytes(blocks.computeIfAbsent(start, number -> new Block()), EventChain.LINK_HEADER_BYTES);
            changedBlocks.add(start);
        }
        int before = openBatch.size();
        for (Input.Event event : events) {
            EventChain.putEvent(openBatch, openBatchEventCount, client, event.key(), event.body());
            openBatchEventCount++;
        }
        addBytes(
                InvariantViolation.checkNotNull(blocks.get(start), "the event log has no block for the current batch"),
                openBatch.size() - before);
    }

    private void closeBatch() {
        if (openBatchEventCount == 0) {
            return;
        }
        WireWriter head = new WireWriter();
        EventChain.putLinkHeader(head, openBatchSeq, openBatchMillis, openBatchEventCount);
        long from = encodedBatches.endPosition();
        encodedBatches.add(head.asByteBuffer());
        encodedBatches.add(openBatch.asByteBuffer());
        batchRanges.put(openBatchSeq, new BatchRange(from, (int) (encodedBatches.endPosition() - from)));
        openBatch.clear();
        openBatchEventCount = 0;
    }

    private void addBytes(Block block, long more) {
        block.bytes += more;
        bytes += more;
    }

    /** Returns the events of the first batch from {@code seq} onward that has any, or an empty list. */
    public List<Emitted> firstBatchFrom(long seq) {
        closeBatch();
        Map.Entry<Long, BatchRange> batch = batchRanges.ceilingEntry(seq);
        return batch == null ? List.of() : decodeBatch(batch);
    }

    private List<Emitted> decodeBatch(Map.Entry<Long, BatchRange> batch) {
        boolean known =
                !lastDecodedBatch.isEmpty() && lastDecodedBatch.get(0).place().seq() == batch.getKey();
        decodedBytes += known ? 0 : batch.getValue().bytes();
        lastDecodedBatch = known
                ? lastDecodedBatch
                : EventChain.readLink(new WireReader(encodedBatches.copy(
                        batch.getValue().from(), batch.getValue().bytes())));
        return lastDecodedBatch;
    }

    // Checkpoints

    /** Adds the entries that changed since the last checkpoint to {@code changes}. */
    public void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        closeBatch();
        removedKeys.forEach(key -> changes.put(key, Optional.empty()));
        removedKeys.clear();
        for (long start : changedBlocks) {
            writeBlock(start, changes);
        }
        changedBlocks.clear();
        if (evictedSeqChanged) {
            changes.put(
                    SystemEntry.EVICTED_EVENTS.key(),
                    lastEvictedSeq == DISABLED_SEQ
                            ? Optional.empty()
                            : Optional.of(ClientTable.encodeLongs(lastEvictedSeq)));
            evictedSeqChanged = false;
        }
    }

    /**
     * Evicts the oldest blocks until the log fits its limit. Call this only at points that the order of operations
     * determines. While events are enabled, the newest block is retained regardless of its size, so that subscribers
     * can keep up.
     */
    public void trim() {
        closeBatch();
        while (bytes + (long) BLOCK_OVERHEAD_BYTES * blocks.size() > bytesMax
                && blocks.size() > (isEnabled() ? 1 : 0)) {
            long start = blocks.firstKey();
            Block block = InvariantViolation.checkNotNull(
                    blocks.remove(start), "the oldest block of the event log is missing");
            for (int part = 0; part < block.parts; part++) {
                removedKeys.add(blockPartKey(start, part));
            }
            batchRanges.headMap(start + seqsPerBlock, true).clear();
            encodedBatches.removeBefore(
                    batchRanges.isEmpty()
                            ? encodedBatches.endPosition()
                            : batchRanges.firstEntry().getValue().from());
            changedBlocks.remove(start);
            bytes -= block.bytes;
            lastEvictedSeq = start + seqsPerBlock;
            evictedSeqChanged = true;
        }
        if (!isEnabled() && lastEvictedSeq != DISABLED_SEQ) {
            lastEvictedSeq = DISABLED_SEQ;
            evictedSeqChanged = true;
        }
    }

    private void writeBlock(long start, Map<Bytes, Optional<Bytes>> changes) {
        NavigableMap<Long, BatchRange> written = batchRanges.subMap(start, false, start + seqsPerBlock, true);
        long to = written.lastEntry().getValue().to();
        int part = 0;
        for (long from = written.firstEntry().getValue().from(); from < to; from += PART_BYTES_MAX) {
            byte[] content = encodedBatches.copy(from, (int) Math.min(PART_BYTES_MAX, to - from));
            changes.put(blockPartKey(start, part), Optional.of(Bytes.wrap(content)));
            part++;
        }
        InvariantViolation.checkNotNull(blocks.get(start), "the block to write is missing from the event log").parts =
                part;
    }

    private static Bytes blockPartKey(long start, int part) {
        return SystemEntry.EVENT_BLOCK.key(ByteBuffer.allocate(Long.BYTES + Short.BYTES)
                .putLong(start)
                .putShort((short) part)
                .array());
    }

    /** Replaces the log with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        batchRanges.clear();
        lastDecodedBatch = List.of();
        blocks.clear();
        changedBlocks.clear();
        removedKeys.clear();
        bytes = 0;
        lastEvictedSeq = DISABLED_SEQ;
        evictedSeqChanged = false;
        loadCount++;
        openBatch.clear();
        openBatchEventCount = 0;
        encodedBatches.removeBefore(encodedBatches.endPosition());
        long from = encodedBatches.endPosition();
        for (StateView.Entry entry : sortedLogEntries(entries)) {
            if (SystemEntry.EVICTED_EVENTS.matches(entry.key())) {
                lastEvictedSeq = entry.value().asReadOnlyBuffer().getLong();
            } else {
                long start = entry.key().asReadOnlyBuffer().getLong(1);
                Block block = blocks.computeIfAbsent(start, number -> new Block());
                block.parts++;
                addBytes(block, entry.value().size());
                encodedBatches.add(entry.value().asReadOnlyBuffer());
            }
        }
        for (Block block : blocks.values()) {
            indexBatches(from, (int) block.bytes);
            from += block.bytes;
        }
    }

    /** Indexes the batches of the block that starts at position {@code from} and has the given size. */
    private void indexBatches(long from, int bytes) {
        WireReader in = new WireReader(encodedBatches.copy(from, bytes));
        while (in.remaining() > 0) {
            int start = in.position();
            long seq = EventChain.readLink(in).get(0).place().seq();
            batchRanges.put(seq, new BatchRange(from + start, in.position() - start));
        }
    }

    private static List<StateView.Entry> sortedLogEntries(List<StateView.Entry> entries) {
        return entries.stream()
                .filter(entry ->
                        SystemEntry.EVENT_BLOCK.matches(entry.key()) || SystemEntry.EVICTED_EVENTS.matches(entry.key()))
                .sorted(Comparator.comparing(StateView.Entry::key))
                .toList();
    }
}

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
    private static final byte BLOCK = 'E';
    private static final Bytes GONE_KEY = Bytes.utf8("G");

    /** The maximum size of one part, which leaves room for its key within the size limit of a state entry. */
    private static final int PART_BYTES_MAX = 240 << 10;

    /** The approximate overhead of a block in the state and in memory. */
    static final int BLOCK_BYTES = 256;

    /** The value of {@link #gone} if events are disabled and the state contains no log entries. */
    private static final long NOT_KEPT = -1;

    private static final class Block {
        long bytes;
        int parts;
    }

    /** The position of a batch's link in {@link #links}. */
    private record Batch(long from, int bytes) {
        long to() {
            return from + bytes;
        }
    }

    /** The number of sequence numbers that one block covers. */
    private static final int NUMBERS = 16;

    private final int numbers;
    /** The batches by sequence number. */
    private final TreeMap<Long, Batch> batches = new TreeMap<>();

    /** All batches in encoded form. Events are decoded only for subscribers. */
    private final ByteQueue links = new ByteQueue();

    /** The encoded events of the current batch, until it is added to {@link #batches}. */
    private final WireWriter open = new WireWriter();

    private long openSeq;
    private long openMillis;
    private int openCount;

    /** The most recently decoded batch, cached because most subscribers read the same one. */
    private List<Emitted> lastRead = List.of();

    /** The blocks, keyed by the sequence number before their first one. */
    private final TreeMap<Long, Block> blocks = new TreeMap<>();

    /** The blocks that changed since the last checkpoint. */
    private final TreeSet<Long> changed = new TreeSet<>();

    /** The keys that the next checkpoint deletes. */
    private final TreeSet<Bytes> removed = new TreeSet<>();

    /** The total size of all blocks, excluding {@link #BLOCK_BYTES} per block. */
    private long bytes;

    private int bytesMax;
    private long gone = NOT_KEPT;
    private boolean goneChanged;

    /** How many times the log was loaded from a checkpoint. */
    private long loads;

    private long decodedBytes;

    public EventLog() {
        this(NUMBERS);
    }

    /** Creates a log whose blocks cover {@code numbers} sequence numbers. The value is part of the stored format. */
    EventLog(int numbers) {
        this.numbers = numbers;
    }

    /** Sets the retention limit in bytes, effective from {@code seq}. */
    public void under(int eventBytesMax, long seq) {
        bytesMax = eventBytesMax;
        if (isKept() && gone == NOT_KEPT) {
            gone = seq - 1;
            goneChanged = true;
        }
    }

    /** Returns whether events are currently retained. */
    public boolean isKept() {
        return bytesMax > 0;
    }

    /** Returns the last sequence number whose events are unavailable. */
    public long gone() {
        return gone;
    }

    public long loads() {
        return loads;
    }

    /** The total bytes that {@link #from} has decoded. A batch that is read twice in a row counts once. */
    public long decodedBytes() {
        return decodedBytes;
    }

    /** Appends the events of one operation in the batch at {@code seq}. */
    public void add(long seq, long timeMillis, int client, List<Input.Event> events) {
        if (events.isEmpty() || !isKept()) {
            return;
        }
        long start = (seq - 1) / numbers * numbers;
        if (openCount == 0 || openSeq != seq) {
            end();
            InvariantViolation.check(
                    batches.isEmpty() || batches.lastKey() < seq, "the event log received a batch out of order");
            if (!blocks.containsKey(start)) {
                // Trim now, because the next checkpoint may be far off and each batch can add megabytes.
                trim();
            }
            openSeq = seq;
            openMillis = timeMillis;
            count(blocks.computeIfAbsent(start, number -> new Block()), EventChain.LINK_BYTES);
            changed.add(start);
        }
        int before = open.size();
        for (Input.Event event : events) {
            EventChain.putEvent(open, openCount, client, event.key(), event.body());
            openCount++;
        }
        count(
                InvariantViolation.present(blocks.get(start), "the event log has no block for the current batch"),
                open.size() - before);
    }

    /** Closes the current batch. */
    private void end() {
        if (openCount == 0) {
            return;
        }
        WireWriter head = new WireWriter();
        EventChain.putHead(head, openSeq, openMillis, openCount);
        long from = links.end();
        links.add(head.written());
        links.add(open.written());
        batches.put(openSeq, new Batch(from, (int) (links.end() - from)));
        open.clear();
        openCount = 0;
    }

    private void count(Block block, long more) {
        block.bytes += more;
        bytes += more;
    }

    /** Returns the events from {@code seq} onward in order, grouped by batch. Batches without events are omitted. */
    public Iterable<List<Emitted>> from(long seq) {
        end();
        return () ->
                batches.tailMap(seq, true).entrySet().stream().map(this::read).iterator();
    }

    private List<Emitted> read(Map.Entry<Long, Batch> batch) {
        boolean known = !lastRead.isEmpty() && lastRead.get(0).place().seq() == batch.getKey();
        decodedBytes += known ? 0 : batch.getValue().bytes();
        lastRead = known
                ? lastRead
                : EventChain.get(new WireReader(
                        links.copy(batch.getValue().from(), batch.getValue().bytes())));
        return lastRead;
    }

    // Checkpoints

    /** Adds the entries that changed since the last checkpoint to {@code changes}. */
    public void drain(Map<Bytes, Optional<Bytes>> changes) {
        end();
        removed.forEach(key -> changes.put(key, Optional.empty()));
        removed.clear();
        for (long start : changed) {
            write(start, changes);
        }
        changed.clear();
        if (goneChanged) {
            changes.put(GONE_KEY, gone == NOT_KEPT ? Optional.empty() : Optional.of(ClientTable.numbers(gone)));
            goneChanged = false;
        }
    }

    /**
     * Evicts the oldest blocks until the log fits its limit. Call this only at points that the order of operations
     * determines. While events are enabled, the newest block is retained regardless of its size, so that subscribers
     * can keep up.
     */
    public void trim() {
        end();
        while (bytes + (long) BLOCK_BYTES * blocks.size() > bytesMax && blocks.size() > (isKept() ? 1 : 0)) {
            long start = blocks.firstKey();
            Block block =
                    InvariantViolation.present(blocks.remove(start), "the oldest block of the event log is missing");
            for (int part = 0; part < block.parts; part++) {
                removed.add(key(start, part));
            }
            batches.headMap(start + numbers, true).clear();
            links.removeBefore(
                    batches.isEmpty()
                            ? links.end()
                            : batches.firstEntry().getValue().from());
            changed.remove(start);
            bytes -= block.bytes;
            gone = start + numbers;
            goneChanged = true;
        }
        if (!isKept() && gone != NOT_KEPT) {
            gone = NOT_KEPT;
            goneChanged = true;
        }
    }

    private void write(long start, Map<Bytes, Optional<Bytes>> changes) {
        NavigableMap<Long, Batch> written = batches.subMap(start, false, start + numbers, true);
        long to = written.lastEntry().getValue().to();
        int part = 0;
        for (long from = written.firstEntry().getValue().from(); from < to; from += PART_BYTES_MAX) {
            byte[] content = links.copy(from, (int) Math.min(PART_BYTES_MAX, to - from));
            changes.put(key(start, part), Optional.of(Bytes.wrap(content)));
            part++;
        }
        InvariantViolation.present(blocks.get(start), "the block to write is missing from the event log").parts = part;
    }

    private static Bytes key(long start, int part) {
        return Bytes.wrap(ByteBuffer.allocate(1 + Long.BYTES + Short.BYTES)
                .put(BLOCK)
                .putLong(start)
                .putShort((short) part)
                .array());
    }

    /** Replaces the log with the contents of a checkpoint. Unrelated entries are skipped. */
    public void load(List<StateView.Entry> entries) {
        batches.clear();
        lastRead = List.of();
        blocks.clear();
        changed.clear();
        removed.clear();
        bytes = 0;
        gone = NOT_KEPT;
        goneChanged = false;
        loads++;
        open.clear();
        openCount = 0;
        links.removeBefore(links.end());
        long from = links.end();
        for (StateView.Entry entry : ofLog(entries)) {
            if (entry.key().equals(GONE_KEY)) {
                gone = entry.value().asReadOnlyBuffer().getLong();
            } else {
                long start = entry.key().asReadOnlyBuffer().getLong(1);
                Block block = blocks.computeIfAbsent(start, number -> new Block());
                block.parts++;
                count(block, entry.value().size());
                links.add(entry.value().asReadOnlyBuffer());
            }
        }
        for (Block block : blocks.values()) {
            findBatches(from, (int) block.bytes);
            from += block.bytes;
        }
    }

    /** Indexes the batches of the block that starts at position {@code from} and has the given size. */
    private void findBatches(long from, int bytes) {
        WireReader in = new WireReader(links.copy(from, bytes));
        while (in.remaining() > 0) {
            int start = in.position();
            long seq = EventChain.get(in).get(0).place().seq();
            batches.put(seq, new Batch(from + start, in.position() - start));
        }
    }

    private static List<StateView.Entry> ofLog(List<StateView.Entry> entries) {
        return entries.stream()
                .filter(entry -> entry.key().get(0) == BLOCK || entry.key().equals(GONE_KEY))
                .sorted(Comparator.comparing(StateView.Entry::key))
                .toList();
    }
}

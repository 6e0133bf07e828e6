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
 * The events that operations emitted, as far back as they are kept: a part of the replicated state. It changes by
 * executing alone, and what is written of it follows from the order alone, not from when a replica started or took a
 * checkpoint: events stand in blocks, one for so many sequence numbers, and the oldest blocks go when a new one begins,
 * and at the checkpoints that every replica takes.
 *
 * <pre>
 *   'E' | number before its first one (8) | part (2)  -> links of an {@link EventChain}, cut into parts wherever that falls
 *   'G'                                               -> the number up to which events are gone, or were not kept (8)
 * </pre>
 *
 * <p>A cluster whose terms keep no events has neither. NOT thread-safe.
 */
public final class EventLog {
    private static final byte BLOCK = 'E';
    private static final Bytes GONE_KEY = Bytes.utf8("G");

    /** Leaves room for the key beside it in a value of the state. */
    private static final int PART_BYTES_MAX = 240 << 10;

    /** What a block costs besides its events, about: an entry of the state, and what memory it takes. */
    static final int BLOCK_BYTES = 256;

    /** Nothing is kept, and nothing is in the state. */
    private static final long NOT_KEPT = -1;

    private static final class Block {
        long bytes;
        int parts;
    }

    /** Where a batch's link stands in {@link #links}. */
    private record Batch(long from, int bytes) {
        long to() {
            return from + bytes;
        }
    }

    /** Sequence numbers of a block. */
    private static final int NUMBERS = 16;

    private final int numbers;
    /** By sequence number. */
    private final TreeMap<Long, Batch> batches = new TreeMap<>();

    /** All batches as they are written: where nobody follows, nothing else is made of their events. */
    private final ByteQueue links = new ByteQueue();

    /** The events of the batch that is executed now; none once it is among {@link #batches}. */
    private final WireWriter open = new WireWriter();

    private long openSeq;
    private long openMillis;
    private int openCount;

    /** What followers asked for last: most of them ask for the same. */
    private List<Emitted> lastRead = List.of();

    /** By the number before their first one. */
    private final TreeMap<Long, Block> blocks = new TreeMap<>();

    /** Blocks that the last checkpoint does not have as they are. */
    private final TreeSet<Long> changed = new TreeSet<>();

    /** Entries of the state that are to go with the next checkpoint. */
    private final TreeSet<Bytes> removed = new TreeSet<>();

    /** Of all blocks, without {@link #BLOCK_BYTES} for each. */
    private long bytes;

    private int bytesMax;
    private long gone = NOT_KEPT;
    private boolean goneChanged;

    /** How often everything was replaced. */
    private long loads;

    private long decodedBytes;

    public EventLog() {
        this(NUMBERS);
    }

    /** @param numbers how many sequence numbers a block has: part of the format */
    EventLog(int numbers) {
        this.numbers = numbers;
    }

    /** What is executed from {@code seq} on keeps so many bytes of events. */
    public void under(int eventBytesMax, long seq) {
        bytesMax = eventBytesMax;
        if (isKept() && gone == NOT_KEPT) {
            gone = seq - 1;
            goneChanged = true;
        }
    }

    /** Whether the events of what is executed now are kept. */
    public boolean isKept() {
        return bytesMax > 0;
    }

    /** The number up to which there are none any more. */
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

    /** An operation of the batch at {@code seq} emitted these. */
    public void add(long seq, long timeMillis, int client, List<Input.Event> events) {
        if (events.isEmpty() || !isKept()) {
            return;
        }
        long start = (seq - 1) / numbers * numbers;
        if (openCount == 0 || openSeq != seq) {
            end();
            InvariantViolation.check(batches.isEmpty() || batches.lastKey() < seq, "batches are executed one by one");
            if (!blocks.containsKey(start)) {
                // A checkpoint may be far away, and each batch may bring some megabytes.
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
        count(InvariantViolation.present(blocks.get(start), "a batch has its block"), open.size() - before);
    }

    /** The last batch gets no more events. */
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

    /** The events of each batch from {@code seq} on that has any, in order. */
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

    // The state

    /** A checkpoint is taken: what changed since the last one. */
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
     * Lets the oldest blocks go, at a moment that follows from the order. The last one stays, however large: nobody could
     * follow otherwise.
     */
    public void trim() {
        end();
        while (bytes + (long) BLOCK_BYTES * blocks.size() > bytesMax && blocks.size() > (isKept() ? 1 : 0)) {
            long start = blocks.firstKey();
            Block block = InvariantViolation.present(blocks.remove(start), "the first block is one");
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
        InvariantViolation.present(blocks.get(start), "what is written is a block").parts = part;
    }

    private static Bytes key(long start, int part) {
        return Bytes.wrap(ByteBuffer.allocate(1 + Long.BYTES + Short.BYTES)
                .put(BLOCK)
                .putLong(start)
                .putShort((short) part)
                .array());
    }

    /** Replaces everything by what a checkpoint holds. Entries that are not the log's are passed over. */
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

    /** What was added from {@code from} on is a block of so many bytes. */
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

package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.history.Caller;
import io.pbft.audit.history.KeyChange;
import io.pbft.audit.history.OperationText;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.replay.ExecutedOperation;
import io.pbft.support.text.Json;
import io.pbft.support.text.Literal;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Records the keys that each replayed entry changes, because the ledger has only the operations. There is one file per
 * segment, with one block per entry. Blocks are not synced, so a search counts the entries whose block is missing or
 * corrupt instead of implying that they changed nothing. The replay's thread writes, and any thread may search.
 *
 * <pre>
 * block    length u32, checksum u32, entry i64, changes
 * change   digest of service and key, and as bytes: seq, time, client, caller, operation, optional value
 * </pre>
 */
public final class KeyHistory implements AutoCloseable {
    static final int CHANGES_PER_PAGE = 25;

    /** Of a longer operation or value, only the size is kept. */
    static final int FIELD_BYTES_MAX = 512;

    /** An entry with more changes, such as a mass delete, is not recorded. */
    private static final int BLOCK_BYTES_MAX = 16 << 20;

    /** A position is the entry followed by this many bits for the number of a change within its block. */
    private static final int CHANGE_BITS = 20;

    /** A search ends with the segment that exceeds this amount. */
    private static final long SEARCH_BYTES_MAX = 128 << 20;

    private static final int FILE_COST_BYTES = 4 << 10;

    private record Found(long position, Bytes change) {}

    private final Path dir;
    private final LedgerFiles files;
    private long segment = -1;
    private long offset;
    private long prunedSegments;

    public KeyHistory(Path dir) {
        FailedWrites.discardInNewestFiles(Stream.of(dir.toFile()));
        this.dir = dir;
        this.files = new DiskLedgerFiles(dir);
    }

    public void record(long entry, List<ExecutedOperation> operations) {
        if (LedgerLayout.segmentOf(entry) != segment) {
            files.close();
            segment = LedgerLayout.segmentOf(entry);
            // A restarted replay repeats some entries, and overwrites their blocks with the same bytes.
            offset = readBlocks(segment, entry, (earlier, changes) -> {});
        }
        WireWriter content = new WireWriter();
        content.i64(entry);
        for (ExecutedOperation operation : operations) {
            for (KeyChange change : KeyChange.of(operation.writes())) {
                content.digest(digest(change.service(), change.key()));
                content.bytes(encode(operation, change));
                if (content.size() > BLOCK_BYTES_MAX) {
                    return;
                }
            }
        }
        Bytes checked = content.toBytes();
        WireWriter block = new WireWriter();
        block.u32(checked.size());
        block.u32(checksum(checked));
        files.write(Long.toString(segment), offset, block.toBytes().concat(checked));
        offset += block.size() + checked.size();
    }

    /** Durably deletes the changes from an entry on, because no state root will confirm them. */
    void truncate(long entry) throws IOException {
        for (String name : Objects.requireNonNullElse(dir.toFile().list(), new String[0])) {
            if (name.matches("[0-9]+") && Long.parseLong(name) >= LedgerLayout.segmentOf(entry)) {
                try (FileChannel file = FileChannel.open(dir.resolve(name), StandardOpenOption.WRITE)) {
                    file.truncate(readBlocks(Long.parseLong(name), entry, (earlier, changes) -> {}));
                    file.force(true);
                }
            }
        }
    }

    /** Deletes the changes of pruned segments, so that pruning also frees this space. */
    void prune(long entries) {
        for (; prunedSegments < LedgerLayout.segmentOf(entries); prunedSegments++) {
            try {
                Files.deleteIfExists(file(prunedSegments));
            } catch (IOException e) {
                throw new UncheckedIOException("cannot delete " + file(prunedSegments) + ": " + e, e);
            }
        }
    }

    /**
     * Returns the newest changes of a key among the first {@code entries} entries.
     *
     * @param before the field {@code older} of the previous page, or {@link Long#MAX_VALUE}
     */
    public ObjectNode search(String service, Bytes key, long entries, long before) {
        Digest wanted = digest(service, key);
        ObjectNode page = Json.object();
        ArrayNode changes = page.putArray("changes");
        long end = Math.min(before, entries << CHANGE_BITS);
        long unrecorded = 0;
        for (long bytes = 0; end > 0 && changes.size() < CHANGES_PER_PAGE && bytes < SEARCH_BYTES_MAX; ) {
            long limit = end;
            long lastEntry = (end - 1) >> CHANGE_BITS;
            long first = LedgerLayout.segmentOf(lastEntry) * LedgerLayout.SEGMENT_ENTRIES;
            Deque<Found> newest = new ArrayDeque<>();
            Deque<Long> recorded = new ArrayDeque<>();
            bytes += FILE_COST_BYTES
                    + readBlocks(LedgerLayout.segmentOf(first), lastEntry + 1, (entry, block) -> {
                        recorded.add(entry);
                        for (long position = entry << CHANGE_BITS;
                                block.remaining() > 0 && position < limit;
                                position++) {
                            boolean matches = block.digest("key").equals(wanted);
                            Bytes change = block.bytes("change", BLOCK_BYTES_MAX);
                            if (matches) {
                                newest.addFirst(new Found(position, Bytes.wrap(change.toByteArray())));
                            }
                            if (changes.size() + newest.size() > CHANGES_PER_PAGE) {
                                newest.removeLast();
                            }
                        }
                    });
            newest.forEach(found -> describe(found, changes.addObject()));
            end = changes.size() == CHANGES_PER_PAGE ? newest.getLast().position() : first << CHANGE_BITS;
            long searchedFrom = end >> CHANGE_BITS;
            unrecorded += lastEntry
                    + 1
                    - searchedFrom
                    - recorded.stream().filter(entry -> entry >= searchedFrom).count();
        }
        page.put("fromEntry", end >> CHANGE_BITS).put("unrecordedEntries", unrecorded);
        return end > 0 ? page.put("older", Long.toString(end)) : page;
    }

    /** Visits the intact blocks of a segment before an entry, and returns the offset after them. */
    private long readBlocks(long number, long endEntry, BiConsumer<Long, WireReader> visitor) {
        long end = 0;
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(Files.newInputStream(file(number))))) {
            while (true) {
                int length = in.readInt();
                int checksum = in.readInt();
                Bytes content = Bytes.wrap(in.readNBytes(length > BLOCK_BYTES_MAX ? 0 : Math.max(0, length)));
                if (content.size() < Long.BYTES || checksum != checksum(content) || content.getLong(0) >= endEntry) {
                    return end;
                }
                WireReader block = new WireReader(content);
                visitor.accept(block.i64("entry"), block);
                end += 2 * Integer.BYTES + length;
            }
        } catch (NoSuchFileException | EOFException e) {
            return end;
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read " + file(number) + ": " + e, e);
        }
    }

    private static Bytes encode(ExecutedOperation executed, KeyChange change) {
        ReplyLeaf leaf = executed.operation().leaf();
        WireWriter out = new WireWriter();
        out.i64(leaf.seq());
        out.i64(leaf.timeMillis());
        out.u32(leaf.client());
        out.bytes(Bytes.utf8(Caller.of(executed).describe()));
        putField(out, executed.operation().bytes());
        change.value().ifPresent(value -> putField(out, value));
        return out.toBytes();
    }

    private static void putField(WireWriter out, Bytes field) {
        out.u32(field.size());
        out.bytes(field.size() <= FIELD_BYTES_MAX ? field : Bytes.EMPTY);
    }

    private static void describe(Found found, ObjectNode change) {
        WireReader in = new WireReader(found.change());
        change.put("entry", found.position() >> CHANGE_BITS)
                .put("seq", in.i64("seq"))
                .put("time", Instant.ofEpochMilli(in.i64("time")).toString());
        int client = in.u32("client", Integer.MAX_VALUE);
        change.put("caller", new String(in.bytes("caller", BLOCK_BYTES_MAX).toByteArray(), StandardCharsets.UTF_8));
        readField(in, change, "operation", operation -> OperationText.operation(client, operation));
        change.put("deleted", in.remaining() == 0);
        if (in.remaining() > 0) {
            readField(in, change, "value", Literal::of);
        }
    }

    private static void readField(WireReader in, ObjectNode change, String name, Function<Bytes, String> text) {
        int size = in.u32(name, Integer.MAX_VALUE);
        Bytes field = in.bytes(name, FIELD_BYTES_MAX);
        change.put(name + "Bytes", size);
        if (field.size() == size) {
            change.put(name + "Text", text.apply(field));
        }
    }

    private static Digest digest(String service, Bytes key) {
        WireWriter out = new WireWriter();
        out.bytes(Bytes.utf8(service));
        out.bytes(key);
        return out.digest();
    }

    /** Has 31 bits, like every {@code u32}. */
    private static int checksum(Bytes content) {
        CRC32C crc = new CRC32C();
        crc.update(content.asReadOnlyBuffer());
        return (int) crc.getValue() & Integer.MAX_VALUE;
    }

    private Path file(long number) {
        return dir.resolve(Long.toString(number));
    }

    @Override
    public void close() {
        files.close();
    }
}

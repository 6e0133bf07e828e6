package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.repair.ApprovedRepair;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

/**
 * Reads the bodies of consecutive entries in order and in bounded memory. It reads a few groups ahead, so that the
 * latency of a distant source overlaps with the work on earlier groups. Blocking and not thread-safe.
 */
public final class LedgerScan {
    private static final int GROUPS_AHEAD = 3;

    private record Group(List<IndexRecord> records, CompletableFuture<List<Bytes>> bodies) {}

    private final LedgerReader reader;
    private final BiConsumer<List<IndexRecord>, List<Bytes>> consumer;
    private final Deque<Group> groups = new ArrayDeque<>();

    /** Creates a scan that passes groups of records with their unchecked bodies to {@code consumer}. */
    public LedgerScan(LedgerReader reader, BiConsumer<List<IndexRecord>, List<Bytes>> consumer) {
        this.reader = reader;
        this.consumer = consumer;
    }

    /**
     * Visits the entries from {@code from} to {@code to}, exclusive, each after it was verified against {@code trusted}.
     *
     * @throws LedgerException if an entry is pruned, missing or corrupt
     */
    public static void forEach(
            LedgerReader reader, LedgerHead trusted, long from, long to, BiConsumer<IndexRecord, LedgerBody> visitor) {
        forEach(reader, trusted, from, to, entry -> true, visitor);
    }

    /** Returns the repairs from entry {@code from} on. It reads the index, but only the bodies of entries without outcomes. */
    public static List<ApprovedRepair> repairs(LedgerReader reader, LedgerHead trusted, long from) {
        List<ApprovedRepair> found = new ArrayList<>();
        forEach(
                reader,
                trusted,
                from,
                trusted.size(),
                entry -> entry.outcomeCount() == 0,
                (record, body) -> body.repair().ifPresent(found::add));
        return found;
    }

    private static void forEach(
            LedgerReader reader,
            LedgerHead trusted,
            long from,
            long to,
            Predicate<LedgerEntry> wanted,
            BiConsumer<IndexRecord, LedgerBody> visitor) {
        if (from >= to) {
            return;
        }
        long pruned = LedgerReader.await(reader.pruned());
        if (from < pruned) {
            throw LedgerException.pruned(from, Math.min(to, pruned));
        }
        LedgerScan scan = new LedgerScan(reader, (records, bodies) -> {
            for (int i = 0; i < records.size(); i++) {
                visitor.accept(records.get(i), LedgerBody.decode(records.get(i), bodies.get(i)));
            }
        });
        long end = Math.min(to, LedgerLayout.segmentEnd(from));
        CompletableFuture<List<IndexRecord>> next = reader.verifiedRecords(from, end, trusted);
        while (end < to) {
            CompletableFuture<List<IndexRecord>> current = next;
            long start = end;
            end = Math.min(to, LedgerLayout.segmentEnd(start));
            next = reader.verifiedRecords(start, end, trusted);
            scan.add(select(current, wanted));
        }
        scan.add(select(next, wanted));
        scan.finish();
    }

    private static List<IndexRecord> select(
            CompletableFuture<List<IndexRecord>> records, Predicate<LedgerEntry> wanted) {
        return LedgerReader.await(records).stream()
                .filter(record -> wanted.test(record.entry()))
                .toList();
    }

    /**
     * Finds the first entry from {@code from} on that satisfies a monotonic condition, or returns the size of the tree.
     * Each probe is verified, so that a source cannot hide entries by shifting the result. The search continues after a
     * record that fails, such as a pruned one that the copy never had, and fails only if the result depends on it.
     */
    public static long firstEntry(
            LedgerReader reader, LedgerHead trusted, long from, Predicate<LedgerEntry> condition) {
        long low = from;
        long high = trusted.size();
        LedgerException beforeLow = null;
        while (low < high) {
            long middle = (low + high) >>> 1;
            try {
                List<IndexRecord> probe = LedgerReader.await(reader.verifiedRecords(middle, middle + 1, trusted));
                if (condition.test(probe.get(0).entry())) {
                    high = middle;
                    continue;
                }
                beforeLow = null;
            } catch (LedgerException e) {
                beforeLow = e;
            }
            low = middle + 1;
        }
        if (beforeLow != null) {
            throw beforeLow;
        }
        return high;
    }

    /** Adds records of one segment. */
    public void add(List<IndexRecord> records) {
        for (int done = 0; done < records.size(); ) {
            List<IndexRecord> group = LedgerReader.firstGroup(records.subList(done, records.size()));
            groups.add(new Group(group, reader.storedBodies(group)));
            done += group.size();
            consumeAllBut(GROUPS_AHEAD);
        }
    }

    public void finish() {
        consumeAllBut(0);
    }

    private void consumeAllBut(int left) {
        while (groups.size() > left) {
            Group group = groups.remove();
            consumer.accept(group.records(), LedgerReader.await(group.bodies()));
        }
    }
}

package io.pbft.replica.ledger;

import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** An immutable set of entries, as ascending ranges that neither overlap nor touch. */
public record EntryRanges(List<Range> ranges) {
    public static final EntryRanges NONE = new EntryRanges(List.of());

    /** The entries from {@code from} to {@code to}, exclusive. */
    public record Range(long from, long to) {
        @Override
        public String toString() {
            return to - from == 1 ? "entry " + from : "entries " + from + " to " + (to - 1);
        }
    }

    public EntryRanges {
        ranges = List.copyOf(ranges);
    }

    public boolean isEmpty() {
        return ranges.isEmpty();
    }

    /** Returns the number of entries. */
    public long count() {
        return ranges.stream().mapToLong(range -> range.to - range.from).sum();
    }

    /** Returns the first entry after all ranges. */
    public long end() {
        return ranges.isEmpty() ? 0 : ranges.get(ranges.size() - 1).to;
    }

    public Optional<Range> containing(long entry) {
        return ranges.stream()
                .filter(range -> range.from <= entry && entry < range.to)
                .findFirst();
    }

    public EntryRanges with(long from, long to) {
        if (from >= to) {
            return this;
        }
        long first = containing(from - 1).map(Range::from).orElse(from);
        long end = containing(to).map(Range::to).orElse(to);
        List<Range> merged = new ArrayList<>(ranges);
        merged.removeIf(range -> range.from >= first && range.to <= end);
        merged.add(new Range(first, end));
        merged.sort(Comparator.comparingLong(Range::from));
        return new EntryRanges(merged);
    }

    public EntryRanges without(long from, long to) {
        return missingBelow(end()).with(from, to).missingBelow(end());
    }

    /** Returns the entries below {@code size} that are not in this set. */
    public EntryRanges missingBelow(long size) {
        List<Range> missing = new ArrayList<>();
        long next = 0;
        for (Range range : with(size, Long.MAX_VALUE).ranges) {
            if (next < range.from) {
                missing.add(new Range(next, range.from));
            }
            next = range.to;
        }
        return new EntryRanges(missing);
    }

    void put(WireWriter out) {
        out.list(ranges, range -> {
            out.i64(range.from);
            out.i64(range.to);
        });
    }

    static EntryRanges read(WireReader in) {
        List<Range> ranges = new ArrayList<>();
        long end = -1;
        for (int left = in.elementCount("ranges", Integer.MAX_VALUE, 2 * Long.BYTES); left > 0; left--) {
            Range range = new Range(in.i64("from"), in.i64("to"));
            if (range.from <= end || range.to <= range.from) {
                throw in.malformed(MalformedMessage.Reason.OUT_OF_ORDER, "ranges", "ascending ranges", range);
            }
            ranges.add(range);
            end = range.to;
        }
        return new EntryRanges(ranges);
    }
}

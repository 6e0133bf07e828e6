package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.PageTable.bit;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The content of an address space, by page address. A page becomes private at its first write. It is dirty until the next
 * snapshot, and stored afterwards. Stored pages and file pages are clean, and their loaded copies are only a cache.
 */
final class Pages {
    static final long[] ZEROS = new long[PageWords.PER_PAGE];
    static final int DELETES_PER_SNAPSHOT = 4096;
    /** The limit on page tables that are in use. It bounds the heap that a guest can occupy with scattered pages. */
    static final int TABLES_MAX = 16_384;

    private static final int TABLES_PER_VERIFICATION = 64;

    private final PageSource source;
    private final TreeMap<Long, PageTable> tables = new TreeMap<>();
    private final byte[] buffer = new byte[Memory.PAGE_SIZE];
    /** The result of the last lookup. It is in {@link #tables} unless it is empty. */
    private PageTable last = new PageTable(0);

    private int dirtyCount;
    private int storedCount;
    private int recentCount;
    private int cleanCount;
    private int tablesInUse;
    private long nextToVerify;

    Pages(PageSource source) {
        this.source = source;
    }

    int dirtyCount() {
        return dirtyCount;
    }

    int privateCount() {
        return dirtyCount + storedCount;
    }

    int recentCount() {
        return recentCount;
    }

    int cleanCount() {
        return cleanCount;
    }

    boolean isDirty(long page) {
        return (table(page).dirty & bit(page)) != 0;
    }

    boolean isStored(long page) {
        return (table(page).stored & bit(page)) != 0;
    }

    boolean isRecent(long page) {
        return (table(page).recent & bit(page)) != 0;
    }

    /** Returns whether making this page private would require more than {@link #TABLES_MAX} tables. */
    boolean lacksTable(long page) {
        return tablesInUse >= TABLES_MAX && !table(page).isInUse();
    }

    /** Returns whether {@link #TABLES_MAX} allows a further range of private pages, wherever it lies. */
    boolean hasTablesFor(long length) {
        return tablesInUse + length / PageTable.BYTES + 2 <= TABLES_MAX;
    }

    /** Returns whether the content of a page comes from the page source. */
    boolean hasSource(long page, Mapping mapping) {
        return isStored(page) || (mapping.file() != Memory.ANONYMOUS && !isDirty(page));
    }

    /** Returns the addresses of the private pages in the range. */
    List<Long> privateWithin(long start, long end) {
        List<Long> pages = new ArrayList<>();
        for (PageTable table : tables(start, end)) {
            for (long left = (table.dirty | table.stored) & table.within(start, end); left != 0; left &= left - 1) {
                pages.add(table.first(left));
            }
        }
        return pages;
    }

    void markRecent(long page) {
        change(table(page), table -> table.recent |= bit(page));
    }

    void clearRecent() {
        tables(0, Memory.SIZE).forEach(each -> change(each, table -> table.recent = 0));
    }

    /** Returns the content of a page, which the caller must not modify. */
    long[] forReading(long page, Mapping mapping) {
        if ((table(page).loaded & bit(page)) == 0) {
            if (!hasSource(page, mapping)) {
                return ZEROS;
            }
            long[] words = load(page, mapping);
            change(table(page), table -> table.load(page, words));
        }
        return table(page).content(page);
    }

    /** Marks a page as dirty and returns its content. */
    long[] forWriting(long page, Mapping mapping) {
        long[] words = forReading(page, mapping);
        if (!isDirty(page)) {
            makeDirty(page, words == ZEROS ? new long[PageWords.PER_PAGE] : words);
        }
        return table(page).content(page);
    }

    private void makeDirty(long page, long[] words) {
        change(table(page), table -> {
            table.load(page, words);
            table.outdated |= table.stored & bit(page);
            table.stored &= ~bit(page);
            table.dirty |= bit(page);
        });
    }

    private long[] load(long page, Mapping mapping) {
        Arrays.fill(buffer, (byte) 0);
        if (isStored(page)) {
            source.readStored(page, buffer);
        } else {
            source.readFile(mapping.file(), mapping.offsetOf(page), buffer);
        }
        long[] words = new long[PageWords.PER_PAGE];
        PageWords.write(words, 0, buffer, 0, buffer.length);
        return words;
    }

    /** Moves a private page to an address that has no page. */
    void move(long page, Mapping mapping, long target) {
        makeDirty(target, forReading(page, mapping));
        discard(page, page + Memory.PAGE_SIZE);
    }

    void discard(long start, long end) {
        for (PageTable each : tables(start, end)) {
            long range = each.within(start, end);
            change(each, table -> {
                table.outdated |= table.stored & range;
                table.stored &= ~range;
                table.dirty &= ~range;
                table.recent &= ~range;
                table.unload(range);
            });
        }
    }

    /** Retains the recently read pages, which are the only clean pages that the data TLB can refer to. */
    void evict(long start, long end) {
        for (PageTable each : tables(start, end)) {
            change(each, table -> table.unload(table.clean() & ~table.recent & table.within(start, end)));
        }
    }

    /** Compares the next loaded clean page with its source. Returns false if it differed and was repaired. */
    boolean verifyNext(Mappings mappings) {
        for (int i = 0; i < TABLES_PER_VERIFICATION && cleanCount > 0; i++) {
            Map.Entry<Long, PageTable> entry = tables.ceilingEntry(nextToVerify & -PageTable.BYTES);
            if (entry == null) {
                nextToVerify = 0;
                continue;
            }
            PageTable table = entry.getValue();
            long left = table.clean() & table.within(nextToVerify, Memory.SIZE);
            if (left != 0) {
                long page = table.first(left);
                nextToVerify = page + Memory.PAGE_SIZE;
                return verify(table, page, Objects.requireNonNull(mappings.at(page)));
            }
            nextToVerify = table.start + PageTable.BYTES;
        }
        return true;
    }

    private boolean verify(PageTable table, long page, Mapping mapping) {
        long[] expected = load(page, mapping);
        boolean intact = Arrays.equals(expected, table.content(page));
        System.arraycopy(expected, 0, table.content(page), 0, expected.length);
        return intact;
    }

    /** Deletes more outdated pages than it writes, so that they cannot accumulate, and leaves the rest for later. */
    void flush(PageSink sink) {
        int deletes = DELETES_PER_SNAPSHOT + dirtyCount;
        for (PageTable each : tables(0, Memory.SIZE)) {
            long outdated = each.outdated & ~each.dirty;
            for (; outdated != 0 && deletes > 0; outdated &= outdated - 1, deletes--) {
                sink.delete(each.first(outdated));
            }
            for (long left = each.dirty; left != 0; left &= left - 1) {
                byte[] bytes = new byte[Memory.PAGE_SIZE];
                PageWords.read(each.content(each.first(left)), 0, bytes, 0, bytes.length);
                sink.put(each.first(left), bytes);
            }
            long remaining = outdated;
            change(each, table -> {
                table.outdated = remaining;
                table.stored |= table.dirty;
                table.dirty = 0;
            });
        }
    }

    /** Encodes the addresses of the stored and the outdated pages. */
    byte[] saveTables() {
        ByteBuffer out = ByteBuffer.allocate(tablesInUse * 3 * Long.BYTES);
        for (PageTable table : tables.values()) {
            if (table.isInUse()) {
                out.putLong(table.start).putLong(table.stored).putLong(table.outdated);
            }
        }
        return out.array();
    }

    void restoreTables(ByteBuffer in) {
        while (in.hasRemaining()) {
            change(table(in.getLong()), table -> {
                table.stored = in.getLong();
                table.outdated = in.getLong();
            });
        }
    }

    private PageTable table(long page) {
        long start = page & -PageTable.BYTES;
        if (last.start != start) {
            PageTable found = tables.get(start);
            last = found != null ? found : new PageTable(start);
        }
        return last;
    }

    /** Returns a copy of the list of tables that overlap a range. */
    private List<PageTable> tables(long start, long end) {
        return start == end
                ? List.of()
                : new ArrayList<>(tables.subMap(start & -PageTable.BYTES, end).values());
    }

    /** Every change of a table passes through this method, which maintains the counts and stores only nonempty tables. */
    private void change(PageTable table, Consumer<PageTable> change) {
        boolean wasEmpty = table.isEmpty();
        count(table, -1);
        change.accept(table);
        count(table, 1);
        if (wasEmpty && !table.isEmpty()) {
            tables.put(table.start, table);
        } else if (!wasEmpty && table.isEmpty()) {
            tables.remove(table.start);
        }
    }

    private void count(PageTable table, int sign) {
        dirtyCount += sign * Long.bitCount(table.dirty);
        storedCount += sign * Long.bitCount(table.stored);
        recentCount += sign * Long.bitCount(table.recent);
        cleanCount += sign * Long.bitCount(table.clean());
        tablesInUse += table.isInUse() ? sign : 0;
    }
}

package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.PageTable.pageBit;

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
    static final long[] ZERO_PAGE = new long[PageWords.PER_PAGE];
    static final int DELETES_PER_SNAPSHOT = 4096;
    /** The limit on page tables that are in use. It bounds the heap that a guest can occupy with scattered pages. */
    static final int TABLES_MAX = 16_384;

    private static final int TABLES_PER_VERIFICATION = 64;

    private final PageSource source;
    private final TreeMap<Long, PageTable> tables = new TreeMap<>();
    private final byte[] buffer = new byte[Memory.PAGE_SIZE];
    /** The result of the last lookup. It is in {@link #tables} unless it is empty. */
    private PageTable lastTable = new PageTable(0);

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
        return (table(page).dirtyMask & pageBit(page)) != 0;
    }

    boolean isStored(long page) {
        return (table(page).storedMask & pageBit(page)) != 0;
    }

    boolean isRecentlyRead(long page) {
        return (table(page).recentlyReadMask & pageBit(page)) != 0;
    }

    /** Returns whether making this page private would require more than {@link #TABLES_MAX} tables. */
    boolean exceedsTableLimit(long page) {
        return tablesInUse >= TABLES_MAX && !table(page).isInUse();
    }

    /** Returns whether {@link #TABLES_MAX} allows a further range of private pages, wherever it lies. */
    boolean hasTablesFor(long length) {
        return tablesInUse + length / PageTable.COVERED_BYTES + 2 <= TABLES_MAX;
    }

    /** Returns whether the content of a page comes from the page source. */
    boolean isBackedBySource(long page, Mapping mapping) {
        return isStored(page) || (mapping.fileId() != Memory.ANONYMOUS && !isDirty(page));
    }

    /** Returns the addresses of the private pages in the range. */
    List<Long> privateWithin(long start, long end) {
        List<Long> pages = new ArrayList<>();
        for (PageTable table : tables(start, end)) {
            for (long left = (table.dirtyMask | table.storedMask) & table.maskOfRange(start, end);
                    left != 0;
                    left &= left - 1) {
                pages.add(table.firstPageAddress(left));
            }
        }
        return pages;
    }

    void markRecent(long page) {
        updateTable(table(page), table -> table.recentlyReadMask |= pageBit(page));
    }

    void clearRecent() {
        tables(0, Memory.ADDRESS_SPACE_BYTES).forEach(each -> updateTable(each, table -> table.recentlyReadMask = 0));
    }

    /** Returns the content of a page, which the caller must not modify. */
    long[] forReading(long page, Mapping mapping) {
        if ((table(page).loadedMask & pageBit(page)) == 0) {
            if (!isBackedBySource(page, mapping)) {
                return ZERO_PAGE;
            }
            long[] words = load(page, mapping);
            updateTable(table(page), table -> table.load(page, words));
        }
        return table(page).content(page);
    }

    /** Marks a page as dirty and returns its content. */
    long[] forWriting(long page, Mapping mapping) {
        long[] words = forReading(page, mapping);
        if (!isDirty(page)) {
            makeDirty(page, words == ZERO_PAGE ? new long[PageWords.PER_PAGE] : words);
        }
        return table(page).content(page);
    }

    private void makeDirty(long page, long[] words) {
        updateTable(table(page), table -> {
            table.load(page, words);
            table.outdatedMask |= table.storedMask & pageBit(page);
            table.storedMask &= ~pageBit(page);
            table.dirtyMask |= pageBit(page);
        });
    }

    private long[] load(long page, Mapping mapping) {
        Arrays.fill(buffer, (byte) 0);
        if (isStored(page)) {
            source.readSnapshotPage(page, buffer);
        } else {
            source.readFile(mapping.fileId(), mapping.offsetOf(page), buffer);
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
            long range = each.maskOfRange(start, end);
            updateTable(each, table -> {
                table.outdatedMask |= table.storedMask & range;
                table.storedMask &= ~range;
                table.dirtyMask &= ~range;
                table.recentlyReadMask &= ~range;
                table.unload(range);
            });
        }
    }

    /** Retains the recently read pages, which are the only clean pages that the data TLB can refer to. */
    void evict(long start, long end) {
        for (PageTable each : tables(start, end)) {
            updateTable(
                    each,
                    table -> table.unload(table.cleanMask() & ~table.recentlyReadMask & table.maskOfRange(start, end)));
        }
    }

    /** Compares the next loaded clean page with its source. Returns false if it differed and was reloaded. */
    boolean verifyNext(Mappings mappings) {
        for (int i = 0; i < TABLES_PER_VERIFICATION && cleanCount > 0; i++) {
            Map.Entry<Long, PageTable> entry = tables.ceilingEntry(nextToVerify & -PageTable.COVERED_BYTES);
            if (entry == null) {
                nextToVerify = 0;
                continue;
            }
            PageTable table = entry.getValue();
            long left = table.cleanMask() & table.maskOfRange(nextToVerify, Memory.ADDRESS_SPACE_BYTES);
            if (left != 0) {
                long page = table.firstPageAddress(left);
                nextToVerify = page + Memory.PAGE_SIZE;
                return verify(table, page, Objects.requireNonNull(mappings.at(page)));
            }
            nextToVerify = table.start + PageTable.COVERED_BYTES;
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
        for (PageTable each : tables(0, Memory.ADDRESS_SPACE_BYTES)) {
            long outdated = each.outdatedMask & ~each.dirtyMask;
            for (; outdated != 0 && deletes > 0; outdated &= outdated - 1, deletes--) {
                sink.delete(each.firstPageAddress(outdated));
            }
            for (long left = each.dirtyMask; left != 0; left &= left - 1) {
                byte[] bytes = new byte[Memory.PAGE_SIZE];
                PageWords.read(each.content(each.firstPageAddress(left)), 0, bytes, 0, bytes.length);
                sink.put(each.firstPageAddress(left), bytes);
            }
            long remaining = outdated;
            updateTable(each, table -> {
                table.outdatedMask = remaining;
                table.storedMask |= table.dirtyMask;
                table.dirtyMask = 0;
            });
        }
    }

    /** Encodes the addresses of the stored and the outdated pages. */
    byte[] saveTables() {
        ByteBuffer out = ByteBuffer.allocate(tablesInUse * 3 * Long.BYTES);
        for (PageTable table : tables.values()) {
            if (table.isInUse()) {
                out.putLong(table.start).putLong(table.storedMask).putLong(table.outdatedMask);
            }
        }
        return out.array();
    }

    void restoreTables(ByteBuffer in) {
        while (in.hasRemaining()) {
            updateTable(table(in.getLong()), table -> {
                table.storedMask = in.getLong();
                table.outdatedMask = in.getLong();
            });
        }
    }

    private PageTable table(long page) {
        long start = page & -PageTable.COVERED_BYTES;
        if (lastTable.start != start) {
            PageTable found = tables.get(start);
            lastTable = found != null ? found : new PageTable(start);
        }
        return lastTable;
    }

    /** Returns a copy of the list of tables that overlap a range. */
    private List<PageTable> tables(long start, long end) {
        return start == end
                ? List.of()
                : new ArrayList<>(
                        tables.subMap(start & -PageTable.COVERED_BYTES, end).values());
    }

    /** Every change of a table passes through this method, which maintains the counts and stores only nonempty tables. */
    private void updateTable(PageTable table, Consumer<PageTable> change) {
        boolean wasEmpty = table.isEmpty();
        adjustCounts(table, -1);
        change.accept(table);
        adjustCounts(table, 1);
        if (wasEmpty && !table.isEmpty()) {
            tables.put(table.start, table);
        } else if (!wasEmpty && table.isEmpty()) {
            tables.remove(table.start);
        }
    }

    private void adjustCounts(PageTable table, int sign) {
        dirtyCount += sign * Long.bitCount(table.dirtyMask);
        storedCount += sign * Long.bitCount(table.storedMask);
        recentCount += sign * Long.bitCount(table.recentlyReadMask);
        cleanCount += sign * Long.bitCount(table.cleanMask());
        tablesInUse += table.isInUse() ? sign : 0;
    }
}

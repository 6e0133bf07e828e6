package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.lmdb.LmdbPage.KeyOrder;
import io.pbft.crypto.Bytes;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Validates an LMDB file before LMDB opens it. LMDB trusts its pages, so a flipped bit in an offset or page number can
 * make it crash the process by accessing memory outside the map, or overwrite live pages.
 *
 * <p>This class checks all structures that LMDB navigates by. These are both meta pages and, starting from the newer
 * one, each page's number, kind and bounds, each node's position and size, the key order, the counts of each tree, and
 * the free list, which must not share a page with any tree. The caller receives every value and checks its content.
 *
 * <p>The layout is that of LMDB 0.9 (data format 1), in native byte order:
 *
 * <pre>
 * page     number (8) | unused (2) | flags (2) | lower (2), upper (2); or number of overflow pages (4)
 *          | node offsets (2 each, up to lower) | free space | nodes (from upper on)
 * node     value size or child page number (4) | flags or upper bits of the child page number (2) | key size (2)
 *          | key | value or number of its first overflow page
 * meta     page header | magic (4) | version (4) | address (8) | map size (8) | free list tree (48) | main tree (48)
 *          | last page (8) | transaction (8)
 * tree     page size or unused (4) | flags (2) | depth (2) | branch pages, leaf pages, overflow pages, entries, root
 *          (8 each)
 * </pre>
 *
 * <p>{@link #check} reads every live page once, and {@link #checkPartially} reads a few. Single use and not thread-safe.
 */
public final class LmdbFileCheck {
    private static final int TREE_DESCRIPTOR_BYTES = 48;
    private static final int DEPTH_MAX = 32;
    private static final long NO_PAGE = -1;

    private static final int META_MAGIC = 0xbeefc0de;
    private static final int META_VERSION = 1;
    private static final int META_MAGIC_OFFSET = 16;
    private static final int META_PAGE_BYTES_OFFSET = 40;
    private static final int META_FREE_TREE_OFFSET = 40;
    private static final int META_MAIN_TREE_OFFSET = 88;
    private static final int META_LAST_PAGE_OFFSET = 136;
    private static final int META_TRANSACTION_OFFSET = 144;
    private static final int META_BYTES = 152;

    private static final int INTEGER_KEYS_FLAG = 8;

    /** The stored descriptor of a tree. */
    private record TreeDescriptor(
            int flags, int depth, long branches, long leaves, long overflows, long entries, long root) {
        static TreeDescriptor read(ByteBuffer in, int offset) {
            return new TreeDescriptor(
                    in.getShort(offset + 4) & 0xffff,
                    in.getShort(offset + 6) & 0xffff,
                    in.getLong(offset + 8),
                    in.getLong(offset + 16),
                    in.getLong(offset + 24),
                    in.getLong(offset + 32),
                    in.getLong(offset + 40));
        }
    }

    /** The actual counts from a tree walk. */
    private static final class TreeCounts {
        private long branches;
        private long leaves;
        private long overflows;
        private long entries;
    }

    /** The kind of records in a tree's leaves. */
    private enum LeafKind {
        /** A branch of this tree may have a single child, because LMDB modifies the tree while it allocates pages. */
        FREE_PAGES(KeyOrder.NUMBERS, 1),
        TREES(KeyOrder.BYTES, 2),
        VALUES(KeyOrder.BYTES, 2);

        private final KeyOrder order;
        private final int childrenMin;

        LeafKind(KeyOrder order, int childrenMin) {
            this.order = order;
            this.childrenMin = childrenMin;
        }
    }

    /** The key range that a page's ancestors assign to it. The end is exclusive, and null means unbounded. */
    private record KeyRange(
            @Nullable ByteBuffer from, @Nullable ByteBuffer to) {
        static final KeyRange ALL = new KeyRange(null, null);

        KeyRange childRange(LmdbPage branch, int child) {
            return new KeyRange(
                    child > 0 ? branch.key(child) : from, child + 1 < branch.nodeCount() ? branch.key(child + 1) : to);
        }

        boolean contains(LmdbPage leaf, KeyOrder order) {
            return (from == null || order.compare(leaf.key(0), from) >= 0)
                    && (to == null || order.compare(leaf.key(leaf.nodeCount() - 1), to) < 0);
        }
    }

    /** Verifies the records of a tree. */
    public interface RecordCheck {
        /** Verifies one record of the tree named {@code tree}. */
        void check(String tree, ByteBuffer key, ByteBuffer value) throws CorruptionException;

        /** Called after the last record. */
        void end() throws CorruptionException;
    }

    /** Reports the location and kind of corruption. */
    public static final class CorruptionException extends Exception {
        private static final long serialVersionUID = 1L;

        public CorruptionException(String message) {
            super(message);
        }
    }

    private final IntegrityCheckReader file;
    /** Null if values are not checked. */
    private final @Nullable RecordCheck recordCheck;

    private int pageBytes;
    private long pageCount;
    private long lastPage;
    private long transactionId;
    private final BitSet usedPages = new BitSet();

    /** Whether a value was found that occupies more pages than it needs. */
    private boolean hasOversizedValue;

    /** The name of the current tree. */
    private String treeName = "";

    /** Restricts a partial check to the keys after {@code after} in a bounded number of leaves of one tree. */
    private @Nullable PartialScope partialScope;

    private static final class PartialScope {
        private final String treeName;
        private final Bytes startAfterKey;
        private int leavesLeft;

        /** The last key that was checked. */
        private Bytes lastKey;

        private boolean stoppedEarly;

        PartialScope(String treeName, Bytes startAfterKey, int leaves) {
            this.treeName = treeName;
            this.startAfterKey = startAfterKey;
            this.leavesLeft = leaves;
            this.lastKey = startAfterKey;
        }
    }

    private LmdbFileCheck(IntegrityCheckReader file, @Nullable RecordCheck recordCheck) {
        this.file = file;
        this.recordCheck = recordCheck;
    }

    /**
     * Checks the whole file. A missing or empty file is valid.
     *
     * @throws CorruptionException if LMDB must not open the file
     */
    public static void check(Path file, RecordCheck values) throws IOException, CorruptionException {
        if (!Files.exists(file) || Files.size(file) == 0) {
            return;
        }
        try (IntegrityCheckReader open = IntegrityCheckReader.openCached(file)) {
            LmdbFileCheck check = new LmdbFileCheck(open, values);
            runCheck(() -> {
                check.checkAll(check.newestMetaPage());
                return true;
            });
        }
        values.end();
    }

    /**
     * The result of a partial check.
     *
     * @param resumeKey the key after which to continue, or empty at the end of the tree
     * @param hasOversizedValue whether a value occupies more pages than it needs, which only {@link #checkPages} can validate
     */
    public record PartialResult(Optional<Bytes> resumeKey, boolean hasOversizedValue) {}

    /**
     * Checks part of one tree as of {@code transaction}, while the file is in use. The caller must hold a read
     * transaction with that ID, so that the pages are not reused.
     *
     * @param after the key after which to start
     * @param leaves the approximate number of leaf and overflow pages to check
     * @throws CorruptionException if corruption is found
     */
    public static PartialResult checkPartially(
            IntegrityCheckReader file, long transaction, String tree, Bytes after, int leaves, RecordCheck values)
            throws IOException, CorruptionException {
        LmdbFileCheck check = new LmdbFileCheck(file, values);
        PartialScope wanted = new PartialScope(tree, after, leaves);
        check.partialScope = wanted;
        boolean checked = runCheck(() -> {
            Optional<ByteBuffer> meta = check.metaPageOf(transaction);
            if (meta.isPresent()) {
                check.initFromMeta(meta.get());
                check.walk(TreeDescriptor.read(meta.get(), META_MAIN_TREE_OFFSET), LeafKind.TREES, "its trees");
            }
            return meta.isPresent();
        });
        if (!checked) {
            return new PartialResult(Optional.of(after), false);
        }
        return new PartialResult(
                wanted.stoppedEarly ? Optional.of(wanted.lastKey) : Optional.empty(), check.hasOversizedValue);
    }

    /**
     * Checks the structure of all pages but not the values. The requirements of {@link #checkPartially} apply.
     *
     * @return false if a later transaction has replaced the meta page, in which case the caller should retry
     */
    public static boolean checkPages(IntegrityCheckReader file, long transaction)
            throws IOException, CorruptionException {
        LmdbFileCheck check = new LmdbFileCheck(file, null);
        return runCheck(() -> {
            Optional<ByteBuffer> meta = check.metaPageOf(transaction);
            if (meta.isPresent()) {
                check.checkAll(meta.get());
            }
            return meta.isPresent();
        });
    }

    /** Returns the ID of the last transaction in a file that is not being written. */
    public static long lastTransactionId(IntegrityCheckReader file) throws IOException, CorruptionException {
        LmdbFileCheck check = new LmdbFileCheck(file, null);
        long[] number = new long[1];
        runCheck(() -> {
            number[0] = check.newestMetaPage().getLong(META_TRANSACTION_OFFSET);
            return true;
        });
        return number[0];
    }

    /** Returns the end of the committed pages in a checked file that is not being written. */
    static long committedBytes(Path file) throws IOException, CorruptionException {
        try (IntegrityCheckReader open = IntegrityCheckReader.openCached(file)) {
            LmdbFileCheck check = new LmdbFileCheck(open, null);
            long pages = check.newestMetaPage().getLong(META_LAST_PAGE_OFFSET) + 1;
            return pages * check.pageBytes;
        }
    }

    private interface CheckAction {
        boolean run() throws IOException, CorruptionException;
    }

    /** Runs a check and reports truncated or unreadable data as corruption. */
    private static boolean runCheck(CheckAction check) throws IOException, CorruptionException {
        try {
            return check.run();
        } catch (EOFException e) {
            throw new CorruptionException("it ends early");
        } catch (IntegrityCheckReader.UnreadableException e) {
            throw new CorruptionException(String.valueOf(e.getMessage()));
        }
    }

    /** Returns the meta page of a transaction, or empty if a later transaction has replaced it. */
    private Optional<ByteBuffer> metaPageOf(long number) throws IOException, CorruptionException {
        ByteBuffer first = readMetaPage(0);
        pageBytes = first.getInt(META_PAGE_BYTES_OFFSET);
        requirePageSize();
        ByteBuffer meta = number % 2 == 0 ? first : readMetaPage(pageBytes);
        if (meta.getLong(META_TRANSACTION_OFFSET) > number) {
            return Optional.empty();
        }
        requireValidMetaPage(meta, (int) (number % 2));
        require(
                meta.getLong(META_TRANSACTION_OFFSET) == number,
                "page " + number % 2,
                "transaction " + number + " is not there");
        return Optional.of(meta);
    }

    private void initFromMeta(ByteBuffer meta) throws IOException {
        pageCount = file.size() / pageBytes;
        lastPage = meta.getLong(META_LAST_PAGE_OFFSET);
        transactionId = meta.getLong(META_TRANSACTION_OFFSET);
    }

    private void checkAll(ByteBuffer newest) throws IOException, CorruptionException {
        initFromMeta(newest);
        require(lastPage >= 1 && lastPage < Integer.MAX_VALUE, "its first pages", "there is no page " + lastPage);
        usedPages.set(0, 2);
        walk(TreeDescriptor.read(newest, META_MAIN_TREE_OFFSET), LeafKind.TREES, "its trees");
        walk(TreeDescriptor.read(newest, META_FREE_TREE_OFFSET), LeafKind.FREE_PAGES, "its list of free pages");
    }

    /**
     * Returns the newer of the two meta pages, which describe the last two transactions. LMDB uses the page with the
     * higher transaction ID, so a corrupt ID could silently discard the last transaction. This is detectable, because
     * the IDs are always consecutive with the even ID in the first page, or both 0 in a new file.
     */
    private ByteBuffer newestMetaPage() throws IOException, CorruptionException {
        ByteBuffer first = readMetaPage(0);
        pageBytes = first.getInt(META_PAGE_BYTES_OFFSET);
        requirePageSize();
        ByteBuffer second = readMetaPage(pageBytes);
        requireValidMetaPage(first, 0);
        requireValidMetaPage(second, 1);
        long even = first.getLong(META_TRANSACTION_OFFSET);
        long odd = second.getLong(META_TRANSACTION_OFFSET);
        boolean created = even == 0 && odd == 0;
        require(
                created || (even % 2 == 0 && Math.abs(even - odd) == 1),
                "its first pages",
                "transactions " + even + " and " + odd + " are not consecutive");
        return even >= odd ? first : second;
    }

    private void requirePageSize() throws CorruptionException {
        require(
                pageBytes >= 512 && pageBytes <= 65_536 && Integer.bitCount(pageBytes) == 1,
                "page 0",
                "the size of pages is wrong");
    }

    private ByteBuffer readMetaPage(long offset) throws IOException {
        return read(offset, META_BYTES);
    }

    private void requireValidMetaPage(ByteBuffer meta, int number) throws CorruptionException {
        String location = "page " + number;
        require(
                meta.getInt(META_MAGIC_OFFSET) == META_MAGIC && meta.getInt(META_MAGIC_OFFSET + 4) == META_VERSION,
                location,
                "it is not an LMDB meta page");
        require(
                meta.getLong(0) == number && meta.getShort(10) == LmdbPage.META_FLAG,
                location,
                "its page header is wrong");
        require(meta.getInt(META_PAGE_BYTES_OFFSET) == pageBytes, location, "the size of pages is wrong");
        require(
                (TreeDescriptor.read(meta, META_FREE_TREE_OFFSET).flags() & 0xff) == INTEGER_KEYS_FLAG
                        && TreeDescriptor.read(meta, META_MAIN_TREE_OFFSET).flags() == 0,
                location,
                "the kind of keys is wrong");
    }

    private void walk(TreeDescriptor tree, LeafKind content, String name) throws IOException, CorruptionException {
        TreeCounts count = new TreeCounts();
        if (tree.root() == NO_PAGE) {
            require(tree.depth() == 0 && tree.entries() == 0, name, "it has entries and no root");
            return;
        }
        require(tree.depth() >= 1 && tree.depth() <= DEPTH_MAX, name, "its depth is " + tree.depth());
        walkPage(tree.root(), tree.depth(), content, KeyRange.ALL, count);
        if (partialScope != null && content == LeafKind.VALUES) {
            return;
        }
        require(
                count.branches == tree.branches()
                        && count.leaves == tree.leaves()
                        && count.overflows == tree.overflows()
                        && count.entries == tree.entries(),
                name,
                "its page or entry count is wrong");
    }

    private void walkPage(long number, int depth, LeafKind content, KeyRange range, TreeCounts count)
            throws IOException, CorruptionException {
        markUsed(number, 1);
        LmdbPage page = new LmdbPage(read(number * pageBytes, pageBytes), number, depth == 1, content.order);
        if (depth == 1) {
            count.leaves++;
            count.entries += page.nodeCount();
            require(range.contains(page, content.order), page.location(), "its keys are outside its parent's range");
            walkLeaf(page, content, count);
            return;
        }
        require(page.nodeCount() >= content.childrenMin, page.location(), "it has " + page.nodeCount() + " children");
        count.branches++;
        for (int i = 0; i < page.nodeCount(); i++) {
            if (!isOutOfScope(page, i, content)) {
                walkPage(page.childPageNumber(i), depth - 1, content, range.childRange(page, i), count);
            }
        }
    }

    private void walkLeaf(LmdbPage page, LeafKind content, TreeCounts count) throws IOException, CorruptionException {
        PartialScope valueScope = content == LeafKind.VALUES ? partialScope : null;
        for (int i = 0; i < page.nodeCount(); i++) {
            if (valueScope != null) {
                Bytes key = LmdbEnvironment.copyToBytes(page.key(i));
                if (key.compareTo(valueScope.startAfterKey) <= 0) {
                    continue;
                }
                if (valueScope.leavesLeft <= 0) {
                    valueScope.stoppedEarly = true;
                    return;
                }
                valueScope.lastKey = key;
                valueScope.leavesLeft -= page.valueBytes(i) / pageBytes;
            }
            walkValue(page, i, content, count);
        }
        if (valueScope != null) {
            valueScope.leavesLeft--;
        }
    }

    /** Returns whether a partial check skips child {@code i} of a branch. */
    private boolean isOutOfScope(LmdbPage page, int i, LeafKind content) {
        PartialScope valueScope = content == LeafKind.VALUES ? partialScope : null;
        if (valueScope == null) {
            return false;
        }
        if (valueScope.leavesLeft <= 0) {
            valueScope.stoppedEarly = true;
            return true;
        }
        // Child i ends where child i + 1 begins.
        return i + 1 < page.nodeCount()
                && LmdbEnvironment.copyToBytes(page.key(i + 1)).compareTo(valueScope.startAfterKey) <= 0;
    }

    private void walkValue(LmdbPage page, int i, LeafKind content, TreeCounts count)
            throws IOException, CorruptionException {
        int flags = page.nodeFlags(i);
        boolean big = flags == LmdbPage.NODE_OVERFLOW_FLAG;
        if (big) {
            count.overflows += walkOverflow(page.overflowPage(i), page.valueBytes(i));
        } else {
            require(
                    flags == (content == LeafKind.TREES ? LmdbPage.NODE_SUBTREE_FLAG : 0),
                    page.location(),
                    "a node has the wrong type");
        }
        switch (content) {
            case TREES -> {
                require(
                        !big && page.valueBytes(i) == TREE_DESCRIPTOR_BYTES,
                        page.location(),
                        "a tree descriptor is invalid");
                walkTable(StandardCharsets.UTF_8.decode(page.key(i)).toString(), TreeDescriptor.read(page.value(i), 0));
            }
            case VALUES -> {
                if (recordCheck != null) {
                    recordCheck.check(treeName, page.key(i), valueOf(page, i, big));
                }
            }
            case FREE_PAGES -> {
                long freedBy = page.key(i).getLong();
                require(
                        freedBy > 0 && freedBy <= transactionId,
                        page.location(),
                        "pages were freed by transaction " + freedBy);
                markFreePages(valueOf(page, i, big), page.location());
            }
        }
    }

    private void walkTable(String table, TreeDescriptor tree) throws IOException, CorruptionException {
        require(tree.flags() == 0, "its tree " + table, "the kind of keys is wrong");
        treeName = table;
        if (partialScope == null || partialScope.treeName.equals(treeName)) {
            walk(tree, LeafKind.VALUES, "its tree " + treeName);
        }
    }

    private ByteBuffer valueOf(LmdbPage page, int i, boolean big) throws IOException {
        return big ? read(page.overflowPage(i) * pageBytes + LmdbPage.HEADER_BYTES, page.valueBytes(i)) : page.value(i);
    }

    /**
     * Checks the overflow pages of a value and returns their count. There may be more than {@code size} requires,
     * because LMDB keeps the pages if a value is overwritten with a smaller one in the same transaction. This also
     * happens in its free list. All these pages are freed with the value, so they must belong to it exclusively.
     */
    private long walkOverflow(long number, int size) throws IOException, CorruptionException {
        String location = "page " + number;
        long needed = (LmdbPage.HEADER_BYTES + (long) size + pageBytes - 1) / pageBytes;
        require(size >= 0 && isWithinFile(number, needed), location, "there is no such page");
        ByteBuffer head = read(number * pageBytes, LmdbPage.HEADER_BYTES);
        long overflowPages = head.getInt(12) & 0xffff_ffffL;
        require(
                head.getLong(0) == number && head.getShort(10) == LmdbPage.OVERFLOW_FLAG && overflowPages >= needed,
                location,
                "it is not the first overflow page of its value");
        markUsed(number, overflowPages);
        hasOversizedValue |= overflowPages > needed;
        return overflowPages;
    }

    private void markFreePages(ByteBuffer list, String location) throws CorruptionException {
        require(list.remaining() >= Long.BYTES, location, "a free list is truncated");
        long length = list.getLong();
        require(length >= 0 && length <= list.remaining() / Long.BYTES, location, "a free list is truncated");
        long before = Long.MAX_VALUE;
        for (long i = 0; i < length; i++) {
            long free = list.getLong();
            require(
                    free < before && free > 1 && free <= lastPage && !usedPages.get((int) free),
                    location,
                    "page " + free + " is in use but also on the free list");
            usedPages.set((int) free);
            before = free;
        }
    }

    private boolean isWithinFile(long number, long count) {
        // The last free pages may be beyond the end of the file.
        return number > 1 && count > 0 && number <= Math.min(lastPage + 1, pageCount) - count;
    }

    /** Marks pages as used, and fails if any of them already is. */
    private void markUsed(long number, long count) throws CorruptionException {
        String location = "page " + number;
        require(isWithinFile(number, count), location, "there is no such page");
        int from = Math.toIntExact(number);
        int to = Math.toIntExact(number + count);
        int taken = usedPages.nextSetBit(from);
        require(taken < 0 || taken >= to, location, "it is used twice");
        usedPages.set(from, to);
    }

    private ByteBuffer read(long offset, int bytes) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
        file.read(offset, in);
        if (in.hasRemaining()) {
            throw new EOFException();
        }
        return in.flip();
    }

    static void require(boolean holds, String location, String problem) throws CorruptionException {
        if (!holds) {
            throw new CorruptionException(location + ": " + problem);
        }
    }
}

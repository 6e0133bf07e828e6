package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.io.CheckedFile;
import io.pbft.checkpoint.lmdb.LmdbPage.Order;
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
 * <p>{@link #check} reads every live page once, and {@link #checkSome} reads a few. Single use and not thread-safe.
 */
public final class LmdbPages {
    private static final int TREE_BYTES = 48;
    private static final int DEPTH_MAX = 32;
    private static final long NO_PAGE = -1;

    private static final int META_MAGIC = 0xbeefc0de;
    private static final int META_VERSION = 1;
    private static final int META_MAGIC_OFFSET = 16;
    private static final int META_PAGE_BYTES_OFFSET = 40;
    private static final int META_FREE_OFFSET = 40;
    private static final int META_MAIN_OFFSET = 88;
    private static final int META_LAST_PAGE_OFFSET = 136;
    private static final int META_TRANSACTION_OFFSET = 144;
    private static final int META_BYTES = 152;

    private static final int TREE_INTEGER_KEYS = 8;

    /** The stored descriptor of a tree. */
    private record Tree(int flags, int depth, long branches, long leaves, long overflows, long entries, long root) {
        static Tree at(ByteBuffer in, int offset) {
            return new Tree(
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
    private static final class Count {
        private long branches;
        private long leaves;
        private long overflows;
        private long entries;
    }

    /** The kind of records in a tree's leaves. */
    private enum Content {
        /** A branch of this tree may have a single child, because LMDB modifies the tree while it allocates pages. */
        FREE_PAGES(Order.NUMBERS, 1),
        TREES(Order.BYTES, 2),
        VALUES(Order.BYTES, 2);

        private final Order order;
        private final int childrenMin;

        Content(Order order, int childrenMin) {
            this.order = order;
            this.childrenMin = childrenMin;
        }
    }

    /** The key range that a page's ancestors assign to it. The end is exclusive, and null means unbounded. */
    private record Range(
            @Nullable ByteBuffer from, @Nullable ByteBuffer to) {
        static final Range ALL = new Range(null, null);

        Range of(LmdbPage branch, int child) {
            return new Range(
                    child > 0 ? branch.key(child) : from, child + 1 < branch.nodes() ? branch.key(child + 1) : to);
        }

        boolean holds(LmdbPage leaf, Order order) {
            return (from == null || order.compare(leaf.key(0), from) >= 0)
                    && (to == null || order.compare(leaf.key(leaf.nodes() - 1), to) < 0);
        }
    }

    /** Verifies the records of a tree. */
    public interface Values {
        /** Verifies one record of the tree named {@code tree}. */
        void check(String tree, ByteBuffer key, ByteBuffer value) throws Damage;

        /** Called after the last record. */
        void end() throws Damage;
    }

    /** Reports the location and kind of corruption. */
    public static final class Damage extends Exception {
        private static final long serialVersionUID = 1L;

        public Damage(String message) {
            super(message);
        }
    }

    private final CheckedFile file;
    /** Null if values are not checked. */
    private final @Nullable Values values;

    private int pageBytes;
    private long pages;
    private long lastPage;
    private long transaction;
    private final BitSet used = new BitSet();

    /** Whether a value was found that occupies more pages than it needs. */
    private boolean longer;

    /** The name of the current tree. */
    private String name = "";

    /** Restricts a partial check to the keys after {@code after} in a bounded number of leaves of one tree. */
    private @Nullable Part part;

    private static final class Part {
        private final String tree;
        private final Bytes after;
        private int leavesLeft;

        /** The last key that was checked. */
        private Bytes last;

        private boolean cut;

        Part(String tree, Bytes after, int leaves) {
            this.tree = tree;
            this.after = after;
            this.leavesLeft = leaves;
            this.last = after;
        }
    }

    private LmdbPages(CheckedFile file, @Nullable Values values) {
        this.file = file;
        this.values = values;
    }

    /**
     * Checks the whole file. A missing or empty file is valid.
     *
     * @throws Damage if LMDB must not open the file
     */
    public static void check(Path file, Values values) throws IOException, Damage {
        if (!Files.exists(file) || Files.size(file) == 0) {
            return;
        }
        try (CheckedFile open = CheckedFile.cached(file)) {
            LmdbPages look = new LmdbPages(open, values);
            checkedWhole(() -> {
                look.checkAll(look.newestMeta());
                return true;
            });
        }
        values.end();
    }

    /**
     * The result of a partial check.
     *
     * @param next the key after which to continue, or empty at the end of the tree
     * @param longer whether a value occupies more pages than it needs, which only {@link #checkPages} can validate
     */
    public record Seen(Optional<Bytes> next, boolean longer) {}

    /**
     * Checks part of one tree as of {@code transaction}, while the file is in use. The caller must hold a read
     * transaction with that ID, so that the pages are not reused.
     *
     * @param after the key after which to start
     * @param leaves the approximate number of leaf and overflow pages to check
     * @throws Damage if corruption is found
     */
    public static Seen checkSome(
            CheckedFile file, long transaction, String tree, Bytes after, int leaves, Values values)
            throws IOException, Damage {
        LmdbPages look = new LmdbPages(file, values);
        Part wanted = new Part(tree, after, leaves);
        look.part = wanted;
        boolean looked = checkedWhole(() -> {
            Optional<ByteBuffer> meta = look.metaOf(transaction);
            if (meta.isPresent()) {
                look.begin(meta.get());
                look.walk(Tree.at(meta.get(), META_MAIN_OFFSET), Content.TREES, "its trees");
            }
            return meta.isPresent();
        });
        if (!looked) {
            return new Seen(Optional.of(after), false);
        }
        return new Seen(wanted.cut ? Optional.of(wanted.last) : Optional.empty(), look.longer);
    }

    /**
     * Checks the structure of all pages but not the values. The requirements of {@link #checkSome} apply.
     *
     * @return false if a later transaction has replaced the meta page, in which case the caller should retry
     */
    public static boolean checkPages(CheckedFile file, long transaction) throws IOException, Damage {
        LmdbPages look = new LmdbPages(file, null);
        return checkedWhole(() -> {
            Optional<ByteBuffer> meta = look.metaOf(transaction);
            if (meta.isPresent()) {
                look.checkAll(meta.get());
            }
            return meta.isPresent();
        });
    }

    /** Returns the ID of the last transaction in a file that is not being written. */
    public static long transaction(CheckedFile file) throws IOException, Damage {
        LmdbPages look = new LmdbPages(file, null);
        long[] number = new long[1];
        checkedWhole(() -> {
            number[0] = look.newestMeta().getLong(META_TRANSACTION_OFFSET);
            return true;
        });
        return number[0];
    }

    private interface Look {
        boolean look() throws IOException, Damage;
    }

    /** Runs a check and reports truncated or unreadable data as corruption. */
    private static boolean checkedWhole(Look look) throws IOException, Damage {
        try {
            return look.look();
        } catch (EOFException e) {
            throw new Damage("it ends early");
        } catch (CheckedFile.Unreadable e) {
            throw new Damage(String.valueOf(e.getMessage()));
        }
    }

    /** Returns the meta page of a transaction, or empty if a later transaction has replaced it. */
    private Optional<ByteBuffer> metaOf(long number) throws IOException, Damage {
        ByteBuffer first = meta(0);
        pageBytes = first.getInt(META_PAGE_BYTES_OFFSET);
        requirePageSize();
        ByteBuffer meta = number % 2 == 0 ? first : meta(pageBytes);
        if (meta.getLong(META_TRANSACTION_OFFSET) > number) {
            return Optional.empty();
        }
        requireMeta(meta, (int) (number % 2));
        require(
                meta.getLong(META_TRANSACTION_OFFSET) == number,
                "page " + number % 2,
                "transaction " + number + " is not there");
        return Optional.of(meta);
    }

    private void begin(ByteBuffer meta) throws IOException {
        pages = file.size() / pageBytes;
        lastPage = meta.getLong(META_LAST_PAGE_OFFSET);
        transaction = meta.getLong(META_TRANSACTION_OFFSET);
    }

    private void checkAll(ByteBuffer newest) throws IOException, Damage {
        begin(newest);
        require(lastPage >= 1 && lastPage < Integer.MAX_VALUE, "its first pages", "there is no page " + lastPage);
        used.set(0, 2);
        walk(Tree.at(newest, META_MAIN_OFFSET), Content.TREES, "its trees");
        walk(Tree.at(newest, META_FREE_OFFSET), Content.FREE_PAGES, "its list of free pages");
    }

    /**
     * Returns the newer of the two meta pages, which describe the last two transactions. LMDB uses the page with the
     * higher transaction ID, so a corrupt ID could silently discard the last transaction. This is detectable, because
     * the IDs are always consecutive with the even ID in the first page, or both 0 in a new file.
     */
    private ByteBuffer newestMeta() throws IOException, Damage {
        ByteBuffer first = meta(0);
        pageBytes = first.getInt(META_PAGE_BYTES_OFFSET);
        requirePageSize();
        ByteBuffer second = meta(pageBytes);
        requireMeta(first, 0);
        requireMeta(second, 1);
        long even = first.getLong(META_TRANSACTION_OFFSET);
        long odd = second.getLong(META_TRANSACTION_OFFSET);
        boolean created = even == 0 && odd == 0;
        require(
                created || (even % 2 == 0 && Math.abs(even - odd) == 1),
                "its first pages",
                "transactions " + even + " and " + odd + " are not consecutive");
        return even >= odd ? first : second;
    }

    private void requirePageSize() throws Damage {
        require(
                pageBytes >= 512 && pageBytes <= 65_536 && Integer.bitCount(pageBytes) == 1,
                "page 0",
                "the size of pages is wrong");
    }

    private ByteBuffer meta(long offset) throws IOException {
        return read(offset, META_BYTES);
    }

    private void requireMeta(ByteBuffer meta, int number) throws Damage {
        String place = "page " + number;
        require(
                meta.getInt(META_MAGIC_OFFSET) == META_MAGIC && meta.getInt(META_MAGIC_OFFSET + 4) == META_VERSION,
                place,
                "it is not an LMDB meta page");
        require(meta.getLong(0) == number && meta.getShort(10) == LmdbPage.META, place, "its page header is wrong");
        require(meta.getInt(META_PAGE_BYTES_OFFSET) == pageBytes, place, "the size of pages is wrong");
        require(
                (Tree.at(meta, META_FREE_OFFSET).flags() & 0xff) == TREE_INTEGER_KEYS
                        && Tree.at(meta, META_MAIN_OFFSET).flags() == 0,
                place,
                "the kind of keys is wrong");
    }

    private void walk(Tree tree, Content content, String name) throws IOException, Damage {
        Count count = new Count();
        if (tree.root() == NO_PAGE) {
            require(tree.depth() == 0 && tree.entries() == 0, name, "it has entries and no root");
            return;
        }
        require(tree.depth() >= 1 && tree.depth() <= DEPTH_MAX, name, "its depth is " + tree.depth());
        walkPage(tree.root(), tree.depth(), content, Range.ALL, count);
        if (part != null && content == Content.VALUES) {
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

    private void walkPage(long number, int depth, Content content, Range range, Count count)
            throws IOException, Damage {
        take(number, 1);
        LmdbPage page = new LmdbPage(read(number * pageBytes, pageBytes), number, depth == 1, content.order);
        if (depth == 1) {
            count.leaves++;
            count.entries += page.nodes();
            require(range.holds(page, content.order), page.place(), "its keys are outside its parent's range");
            walkLeaf(page, content, count);
            return;
        }
        require(page.nodes() >= content.childrenMin, page.place(), "it has " + page.nodes() + " children");
        count.branches++;
        for (int i = 0; i < page.nodes(); i++) {
            if (!isBeside(page, i, content)) {
                walkPage(page.child(i), depth - 1, content, range.of(page, i), count);
            }
        }
    }

    private void walkLeaf(LmdbPage page, Content content, Count count) throws IOException, Damage {
        Part some = content == Content.VALUES ? part : null;
        for (int i = 0; i < page.nodes(); i++) {
            if (some != null) {
                Bytes key = LmdbEnvironment.copy(page.key(i));
                if (key.compareTo(some.after) <= 0) {
                    continue;
                }
                if (some.leavesLeft <= 0) {
                    some.cut = true;
                    return;
                }
                some.last = key;
                some.leavesLeft -= page.valueBytes(i) / pageBytes;
            }
            walkValue(page, i, content, count);
        }
        if (some != null) {
            some.leavesLeft--;
        }
    }

    /** Returns whether a partial check skips child {@code i} of a branch. */
    private boolean isBeside(LmdbPage page, int i, Content content) {
        Part some = content == Content.VALUES ? part : null;
        if (some == null) {
            return false;
        }
        if (some.leavesLeft <= 0) {
            some.cut = true;
            return true;
        }
        // Child i ends where child i + 1 begins.
        return i + 1 < page.nodes() && LmdbEnvironment.copy(page.key(i + 1)).compareTo(some.after) <= 0;
    }

    private void walkValue(LmdbPage page, int i, Content content, Count count) throws IOException, Damage {
        int flags = page.flags(i);
        boolean big = flags == LmdbPage.NODE_BIG;
        if (big) {
            count.overflows += walkOverflow(page.overflow(i), page.valueBytes(i));
        } else {
            require(
                    flags == (content == Content.TREES ? LmdbPage.NODE_TREE : 0),
                    page.place(),
                    "a node has the wrong type");
        }
        switch (content) {
            case TREES -> {
                require(!big && page.valueBytes(i) == TREE_BYTES, page.place(), "a tree descriptor is invalid");
                walkTable(StandardCharsets.UTF_8.decode(page.key(i)).toString(), Tree.at(page.value(i), 0));
            }
            case VALUES -> {
                if (values != null) {
                    values.check(name, page.key(i), valueOf(page, i, big));
                }
            }
            case FREE_PAGES -> {
                long freedBy = page.key(i).getLong();
                require(
                        freedBy > 0 && freedBy <= transaction,
                        page.place(),
                        "pages were freed by transaction " + freedBy);
                takeFree(valueOf(page, i, big), page.place());
            }
        }
    }

    private void walkTable(String table, Tree tree) throws IOException, Damage {
        require(tree.flags() == 0, "its tree " + table, "the kind of keys is wrong");
        name = table;
        if (part == null || part.tree.equals(name)) {
            walk(tree, Content.VALUES, "its tree " + name);
        }
    }

    private ByteBuffer valueOf(LmdbPage page, int i, boolean big) throws IOException {
        return big ? read(page.overflow(i) * pageBytes + LmdbPage.HEAD_BYTES, page.valueBytes(i)) : page.value(i);
    }

    /**
     * Checks the overflow pages of a value and returns their count. There may be more than {@code size} requires,
     * because LMDB keeps the pages if a value is overwritten with a smaller one in the same transaction. This also
     * happens in its free list. All these pages are freed with the value, so they must belong to it exclusively.
     */
    private long walkOverflow(long number, int size) throws IOException, Damage {
        String place = "page " + number;
        long needed = (LmdbPage.HEAD_BYTES + (long) size + pageBytes - 1) / pageBytes;
        require(size >= 0 && isThere(number, needed), place, "there is no such page");
        ByteBuffer head = read(number * pageBytes, LmdbPage.HEAD_BYTES);
        long there = head.getInt(12) & 0xffff_ffffL;
        require(
                head.getLong(0) == number && head.getShort(10) == LmdbPage.OVERFLOW && there >= needed,
                place,
                "it is not the first overflow page of its value");
        take(number, there);
        longer |= there > needed;
        return there;
    }

    private void takeFree(ByteBuffer list, String place) throws Damage {
        require(list.remaining() >= Long.BYTES, place, "a free list is truncated");
        long length = list.getLong();
        require(length >= 0 && length <= list.remaining() / Long.BYTES, place, "a free list is truncated");
        long before = Long.MAX_VALUE;
        for (long i = 0; i < length; i++) {
            long free = list.getLong();
            require(
                    free < before && free > 1 && free <= lastPage && !used.get((int) free),
                    place,
                    "page " + free + " is in use but also on the free list");
            used.set((int) free);
            before = free;
        }
    }

    private boolean isThere(long number, long count) {
        // The last free pages may be beyond the end of the file.
        return number > 1 && count > 0 && number <= Math.min(lastPage + 1, pages) - count;
    }

    /** Marks pages as used, and fails if any of them already is. */
    private void take(long number, long count) throws Damage {
        String place = "page " + number;
        require(isThere(number, count), place, "there is no such page");
        int from = Math.toIntExact(number);
        int to = Math.toIntExact(number + count);
        int taken = used.nextSetBit(from);
        require(taken < 0 || taken >= to, place, "it is used twice");
        used.set(from, to);
    }

    private ByteBuffer read(long offset, int bytes) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
        file.read(offset, in);
        if (in.hasRemaining()) {
            throw new EOFException();
        }
        return in.flip();
    }

    static void require(boolean holds, String place, String how) throws Damage {
        if (!holds) {
            throw new Damage(place + ": " + how);
        }
    }
}

package io.pbft.guest.cpu;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The address space of a guest: sparse, little-endian, with permissions for each page.
 *
 * <p>Pages are loaded on first use. The memory limit counts private pages, which are the pages that were written since
 * they were mapped, whether or not they are loaded. Accesses throw {@link Fault}. Methods that change mappings require
 * page-aligned ranges within {@link #ADDRESS_SPACE_BYTES}, and change no mapping or content if they return false.
 *
 * <p>The guest is {@linkplain #takeCharge charged} for work that the host may have to do. Every access can change the
 * charge, so use the memory only from replicated operations. A page is evicted only if the guest must pay before it can
 * use the page again. The cache therefore retains recently read pages, and executable pages, which are paid for when
 * they are mapped.
 */
public final class Memory {
    public static final int PAGE_SIZE = 4096;
    /** The size of the address space. */
    public static final long ADDRESS_SPACE_BYTES = 1L << 38;
    /** Permission to read. The three permissions have the values of Linux's {@code PROT_*} constants. */
    public static final int READ = 1;
    /** Permission to write, which implies permission to read. */
    public static final int WRITE = 2;

    public static final int EXECUTE = 4;
    /** The file ID of a mapping that starts as zeros. */
    public static final long ANONYMOUS = -1;

    public static final int MAPPINGS_MAX = 8192;
    /** The limit on the total length of executable mappings, whose pages the cache retains once they are loaded. */
    public static final long EXECUTABLE_BYTES_MAX = 16L << 20;
    /** The budget units that it costs to make a page dirty. */
    public static final int DIRTY_PAGE_CHARGE = 1024;
    /** The budget units that it costs to read a clean page that was not read recently, whether or not it is loaded. */
    public static final int COLD_READ_CHARGE = 512;

    /** The budget units that it costs to access a page that is not in the TLB. */
    static final int TLB_MISS_CHARGE = 16;
    /** The number of clean pages that count as recently read, and that the cache must therefore retain. */
    static final int RECENT_PAGES_MAX = 2048;

    private static final int PAGE_SHIFT = 12;
    private static final int OFFSET_MASK = PAGE_SIZE - 1;
    private static final int TLB_SIZE = 1 << 15;
    private static final int CODE_TLB_SIZE = 1 << 10;
    private static final int CODE_CHANGE_CHARGE = 8192;
    private static final long NO_PAGE = OFFSET_MASK;

    private final Mappings mappings = new Mappings();
    private final Pages pages;
    private long limitBytes;

    // A direct-mapped translation lookaside buffer (TLB). A tag is the address of the page if the access is allowed.
    // Misses are charged, so the tags must be the same on every replica. That does not apply to the tags for code.
    private final long[] readTags = new long[TLB_SIZE];
    private final long[] writeTags = new long[TLB_SIZE];
    private final long[][] tlb = new long[TLB_SIZE][];
    private final long[] codeTags = new long[CODE_TLB_SIZE];
    private final long[][] codeTlb = new long[CODE_TLB_SIZE][];

    /** The {@link InstructionSite} in translated code that can have caused the last fault. */
    long faultSite;

    private long cacheLimit = Long.MAX_VALUE;
    private long pendingCharge;
    /** The value of {@link #pendingCharge} at which an access that would be charged preempts the hart. */
    private long chargeLimit = Long.MAX_VALUE;
    /** Replaced whenever executable memory that is not writable may have changed. */
    private Object codeVersion = new Object();

    /** Creates an empty address space that can have {@code limitBytes} of private pages. */
    public Memory(PageSource source, long limitBytes) {
        this.pages = new Pages(source);
        this.limitBytes = limitBytes;
        invalidateTlb(0, ADDRESS_SPACE_BYTES);
        invalidateCodeTlb();
    }

    /** Changes the limit on private pages. */
    public void setLimitBytes(long bytes) {
        limitBytes = bytes;
    }

    /** Maps zeros, like {@link #map(long, long, int, long, long)} with {@link #ANONYMOUS}. */
    public boolean map(long start, long length, int permissions) {
        return map(start, length, permissions, ANONYMOUS, 0);
    }

    /** Maps a range and replaces its previous content. Returns false at a limit on mappings. */
    public boolean map(long start, long length, int permissions, long file, long offset) {
        Mapping mapping =
                new Mapping(start, checkedEnd(start, length), permissions, file, file == ANONYMOUS ? 0 : offset);
        if (exceedsExecutableLimit(start, length, permissions) || exceedsMappingLimit(2)) {
            return false;
        }
        releasePages(start, length);
        if (length > 0) {
            add(mapping);
        }
        return true;
    }

    /** Unmaps a range, which may have holes. Returns false if that would split a mapping at {@link #MAPPINGS_MAX}. */
    public boolean unmap(long start, long length) {
        Mapping first = mappings.at(start);
        if (first != null
                && first.start() < start
                && first.end() > checkedEnd(start, length)
                && exceedsMappingLimit(1)) {
            return false;
        }
        releasePages(start, length);
        mappings.clear(start, start + length);
        return true;
    }

    /** Changes permissions. Returns false if part of the range is not mapped, or at a limit on mappings. */
    public boolean protect(long start, long length, int permissions) {
        List<Mapping> parts = invalidateForChange(start, length);
        if (!covers(parts, length) || exceedsExecutableLimit(start, length, permissions) || exceedsMappingLimit(2)) {
            return false;
        }
        for (Mapping part : parts) {
            if (part.executableBytes() > 0) {
                pages.evict(part.start(), part.end());
            }
            add(new Mapping(part.start(), part.end(), permissions, part.fileId(), part.offset()));
        }
        return true;
    }

    /** Releases the private pages of a range, so that it reads as zeros or as its file again ({@code MADV_DONTNEED}). */
    public void discard(long start, long length) {
        releasePages(start, length);
        mappings(start, length).forEach(this::chargeForCode);
    }

    private void releasePages(long start, long length) {
        int before = pages.privateCount();
        invalidateForChange(start, length);
        pages.discard(start, start + length);
        pendingCharge += (long) (before - pages.privateCount()) * TLB_MISS_CHARGE;
    }

    /**
     * Moves mappings with their content to a free range ({@code mremap}). Returns false if the source has holes, if the
     * target is not free, or at a limit on mappings or page tables.
     */
    public boolean move(long start, long length, long target) {
        List<Mapping> parts = invalidateForChange(start, length);
        if (!invalidateForChange(target, length).isEmpty()
                || !covers(parts, length)
                || exceedsMappingLimit(2)
                || !pages.hasTablesFor(length)) {
            return false;
        }
        long shift = target - start;
        for (Mapping part : parts) {
            for (long page : pages.privateWithin(part.start(), part.end())) {
                pages.move(page, part, page + shift);
                pendingCharge += DIRTY_PAGE_CHARGE;
            }
            add(new Mapping(
                    part.start() + shift, part.end() + shift, part.permissions(), part.fileId(), part.offset()));
        }
        releasePages(start, length);
        mappings.clear(start, start + length);
        return true;
    }

    /** Returns the highest address from {@code lowest} at which {@code length} free bytes end by {@code highest}, or -1. */
    public long findFree(long length, long lowest, long highest) {
        pendingCharge += mappings.all().size() * 4L;
        return mappings.findFree(length, lowest, highest);
    }

    public @Nullable Mapping mappingAt(long address) {
        return mappings.at(address);
    }

    /** Returns the parts of mappings that lie within a range, in ascending order. The range is free if there are none. */
    public List<Mapping> mappings(long start, long length) {
        List<Mapping> parts = mappings.within(start, start + length);
        pendingCharge += parts.size() * 64L;
        return parts;
    }

    private void add(Mapping mapping) {
        mappings.put(mapping);
        chargeForCode(mapping);
    }

    /** Pays for loading every page once, because translated code fetches nothing that could be charged. */
    private void chargeForCode(Mapping mapping) {
        pendingCharge += mapping.executableBytes() / PAGE_SIZE * COLD_READ_CHARGE;
    }

    private static long checkedEnd(long start, long length) {
        if (((start | length) & OFFSET_MASK) != 0 || start < 0 || length < 0 || length > ADDRESS_SPACE_BYTES - start) {
            throw new IllegalArgumentException("Not a range of pages: " + length + " bytes at " + start);
        }
        return start + length;
    }

    private static boolean covers(List<Mapping> parts, long length) {
        return parts.stream().mapToLong(part -> part.end() - part.start()).sum() == length;
    }

    private boolean exceedsExecutableLimit(long start, long length, int permissions) {
        long replaced = mappings(start, length).stream()
                .mapToLong(Mapping::executableBytes)
                .sum();
        return (permissions & EXECUTE) != 0 && mappings.executableBytes() - replaced + length > EXECUTABLE_BYTES_MAX;
    }

    private boolean exceedsMappingLimit(int additionalMappings) {
        return mappings.all().size() + additionalMappings > MAPPINGS_MAX;
    }

    /** Drops what is cached about a range, charges for the work, and returns the mappings in the range. */
    private List<Mapping> invalidateForChange(long start, long length) {
        invalidateTlb(start, checkedEnd(start, length) - start);
        pendingCharge += Math.min(length / PAGE_SIZE, TLB_SIZE);
        List<Mapping> parts = mappings(start, length);
        for (Mapping part : parts) {
            if (part.executableBytes() > 0) {
                codeVersion = new Object();
                invalidateCodeTlb();
                pendingCharge += CODE_CHANGE_CHARGE;
            }
        }
        return parts;
    }

    private void invalidateTlb(long start, long length) {
        long count = Math.min(length / PAGE_SIZE, TLB_SIZE);
        for (long i = 0; i < count; i++) {
            int slot = tlbSlot(start + i * PAGE_SIZE);
            readTags[slot] = NO_PAGE;
            writeTags[slot] = NO_PAGE;
            tlb[slot] = Pages.ZERO_PAGE;
        }
    }

    private void invalidateCodeTlb() {
        Arrays.fill(codeTags, NO_PAGE);
        Arrays.fill(codeTlb, Pages.ZERO_PAGE);
    }

    /** Returns the size of the private pages, which counts towards the limit. */
    public long privateBytes() {
        return (long) pages.privateCount() * PAGE_SIZE;
    }

    /** Returns the size of the pages that the next snapshot will write. */
    public long dirtyBytes() {
        return (long) pages.dirtyCount() * PAGE_SIZE;
    }

    /**
     * Returns and resets the budget units that pages, changes of mappings and floating point have cost. The caller subtracts them
     * from the guest's budget, so that a guest cannot cause much host work with few instructions.
     */
    public long takeCharge() {
        long taken = pendingCharge;
        pendingCharge = 0;
        return taken;
    }

    /**
     * Writes the changed pages to the sink in a fixed order and marks them as clean. Returns the canonical encoding of
     * everything else, for {@link #restore}. From now on, the page source must return the pages that the sink received.
     */
    public byte[] snapshot(PageSink sink) {
        pages.flush(sink);
        resetRecentPages();
        byte[] tables = pages.saveTables();
        int count = mappings.all().size();
        ByteBuffer out =
                ByteBuffer.allocate(2 * Long.BYTES + Integer.BYTES + count * (4 * Long.BYTES + 1) + tables.length);
        out.putLong(limitBytes).putLong(pendingCharge).putInt(count);
        for (Mapping mapping : mappings.all()) {
            out.putLong(mapping.start()).putLong(mapping.end()).put((byte) mapping.permissions());
            out.putLong(mapping.fileId()).putLong(mapping.offset());
        }
        return out.put(tables).array();
    }

    /** Recreates the memory as of a {@link #snapshot}, without loading any page. */
    public static Memory restore(PageSource source, byte[] saved) {
        ByteBuffer in = ByteBuffer.wrap(saved);
        Memory memory = new Memory(source, in.getLong());
        memory.pendingCharge = in.getLong();
        for (int count = in.getInt(); count > 0; count--) {
            memory.mappings.put(new Mapping(in.getLong(), in.getLong(), in.get(), in.getLong(), in.getLong()));
        }
        memory.pages.restoreTables(in);
        return memory;
    }

    /** Returns the size of the loaded pages that could be evicted. It differs between replicas. */
    public long cachedBytes() {
        return (long) pages.cleanCount() * PAGE_SIZE;
    }

    /**
     * Sets the size that the clean pages should not exceed, which the guest cannot observe. The executable pages and 8 MiB
     * of recently read pages are retained even if they exceed it.
     */
    public void limitCache(long bytes) {
        boolean lower = bytes < cacheLimit;
        cacheLimit = bytes;
        if (lower) {
            trimCache();
        }
    }

    private void resetRecentPages() {
        pages.clearRecent();
        invalidateTlb(0, ADDRESS_SPACE_BYTES);
        trimCache();
    }

    /** Leaves space for the pages that the guest can read before the next call. */
    private void trimCache() {
        if (cachedBytes() + (long) RECENT_PAGES_MAX * PAGE_SIZE > cacheLimit) {
            for (Mapping mapping : mappings.all()) {
                if (mapping.executableBytes() == 0) {
                    pages.evict(mapping.start(), mapping.end());
                }
            }
        }
    }

    /** Injects a fault: flips the lowest bit of a byte in the loaded copy of its page, unless the page is untouched zeros. */
    public void flipBit(long address) {
        long[] page = pages.forReading(address & -PAGE_SIZE, requireMapping(address, READ | WRITE | EXECUTE));
        if (page != Pages.ZERO_PAGE) {
            PageWords.set(page, offsetInPage(address), ~PageWords.get(page, offsetInPage(address)), 1);
        }
    }

    /** Evicts all clean pages that were not read recently, including executable ones. The guest cannot observe this. */
    public void evictCleanPages() {
        pages.evict(0, ADDRESS_SPACE_BYTES);
        invalidateCodeTlb();
    }

    /** Compares one loaded clean page, in rotation, with its source. Returns false if it was corrupt and is now reloaded. */
    public boolean verifyCleanPage() {
        boolean intact = pages.verifyNext(mappings);
        if (!intact) {
            codeVersion = new Object();
        }
        return intact;
    }

    /** Copies guest memory into an array. */
    public void read(long address, byte[] into, int offset, int length) {
        for (int done = 0; done < length; ) {
            int position = offsetInPage(address + done);
            int count = Math.min(length - done, PAGE_SIZE - position);
            PageWords.read(pageForReading(address + done), position, into, offset + done, count);
            done += count;
        }
    }

    /** Copies an array into guest memory. After a fault, the pages before the faulting one have been written. */
    public void write(long address, byte[] from, int offset, int length) {
        for (int done = 0; done < length; ) {
            int position = offsetInPage(address + done);
            int count = Math.min(length - done, PAGE_SIZE - position);
            PageWords.write(pageForWriting(address + done), position, from, offset + done, count);
            done += count;
        }
    }

    public byte readByte(long address) {
        return (byte) load(address, Byte.BYTES, 0);
    }

    public short readShort(long address) {
        return (short) load(address, Short.BYTES, 0);
    }

    public int readInt(long address) {
        return (int) load(address, Integer.BYTES, 0);
    }

    public long readLong(long address) {
        return load(address, Long.BYTES, 0);
    }

    public void writeByte(long address, byte value) {
        store(address, value, Byte.BYTES, 0);
    }

    public void writeShort(long address, short value) {
        store(address, value, Short.BYTES, 0);
    }

    public void writeInt(long address, int value) {
        store(address, value, Integer.BYTES, 0);
    }

    public void writeLong(long address, long value) {
        store(address, value, Long.BYTES, 0);
    }

    // Translated code calls the next three methods. Each is deliberately longer than the 75 bytes that a replica's JIT
    // compiler inlines, because inlining every access doubles the time that it takes to compile a server.

    /** Returns a value in the lowest {@code size} bytes. The other bytes are undefined. */
    long load(long address, int size, long site) {
        int slot = tlbSlot(address);
        if (readTags[slot] == (address & (-PAGE_SIZE | (size - 1)))) {
            return PageWords.get(tlb[slot], offsetInPage(address));
        }
        this.faultSite = site;
        long value = PageWords.get(pageForReading(address), offsetInPage(address));
        int done = Long.BYTES - (offsetInPage(address) & 7);
        return done >= size
                ? value
                : value | PageWords.get(pageForReading(address + done), offsetInPage(address + done)) << (8 * done);
    }

    void store(long address, long value, int size, long site) {
        int slot = tlbSlot(address);
        if (writeTags[slot] == (address & (-PAGE_SIZE | (size - 1)))) {
            PageWords.set(tlb[slot], offsetInPage(address), value, PageWords.mask(size));
            return;
        }
        this.faultSite = site;
        // Obtain both pages first, so that a store that faults writes nothing.
        long[] first = pageForWriting(address);
        int done = Long.BYTES - (offsetInPage(address) & 7);
        if (done < size) {
            PageWords.set(
                    pageForWriting(address + done),
                    offsetInPage(address + done),
                    value >>> (8 * done),
                    PageWords.mask(size - done));
        }
        PageWords.set(first, offsetInPage(address), value, PageWords.mask(size));
    }

    /**
     * Returns the page for an {@link MemoryAccessGroup}, with the effects of the run's first access. Returns null without
     * any effect if the accesses must be made one by one.
     */
    long @Nullable [] pageOfRun(long address, int length, int alignment, boolean storing) {
        if (offsetInPage(address) + length > PAGE_SIZE || (offsetInPage(address) & (alignment - 1)) != 0) {
            return null;
        }
        int slot = tlbSlot(address);
        if ((storing ? writeTags : readTags)[slot] == (address & -PAGE_SIZE)) {
            return tlb[slot];
        }
        try {
            return storing ? loadForWriting(address) : loadForReading(address);
        } catch (Fault fault) {
            // The interpreter raises the fault again, with the address of the first access.
            return null;
        }
    }

    private long[] pageForReading(long address) {
        int slot = tlbSlot(address);
        return readTags[slot] == (address & -PAGE_SIZE) ? tlb[slot] : loadForReading(address);
    }

    private long[] pageForWriting(long address) {
        int slot = tlbSlot(address);
        return writeTags[slot] == (address & -PAGE_SIZE) ? tlb[slot] : loadForWriting(address);
    }

    private long[] loadForReading(long address) {
        long page = address & -PAGE_SIZE;
        Mapping mapping = requireMapping(address, READ | WRITE);
        boolean first = !pages.isRecentlyRead(page) && pages.isBackedBySource(page, mapping);
        addCharge(first ? COLD_READ_CHARGE : TLB_MISS_CHARGE);
        if (first) {
            if (pages.recentCount() == RECENT_PAGES_MAX) {
                resetRecentPages();
            }
            pages.markRecent(page);
        }
        return addToTlb(page, pages.forReading(page, mapping), NO_PAGE);
    }

    private long[] loadForWriting(long address) {
        long page = address & -PAGE_SIZE;
        Mapping mapping = requireMapping(address, WRITE);
        boolean dirty = pages.isDirty(page);
        if (!dirty
                && !pages.isStored(page)
                && (privateBytes() + PAGE_SIZE > limitBytes || pages.exceedsTableLimit(page))) {
            throw new Fault(Trap.OUT_OF_MEMORY, address);
        }
        addCharge(dirty ? TLB_MISS_CHARGE : DIRTY_PAGE_CHARGE);
        return addToTlb(page, pages.forWriting(page, mapping), page);
    }

    private long[] addToTlb(long page, long[] data, long writeTag) {
        int slot = tlbSlot(page);
        readTags[slot] = page;
        writeTags[slot] = writeTag;
        tlb[slot] = data;
        return data;
    }

    /** Charges for work that is about to be done, or preempts the hart if the charge has reached its limit. */
    void addCharge(int amount) {
        if (pendingCharge >= chargeLimit) {
            throw Fault.PREEMPTED;
        }
        pendingCharge += amount;
    }

    /** Lets the guest's accesses add about {@code amount} to the charge, but always enough for one instruction. */
    void limitCharge(long amount) {
        chargeLimit = pendingCharge + Math.min(Math.max(amount, 2 * DIRTY_PAGE_CHARGE), Long.MAX_VALUE - pendingCharge);
    }

    Object codeVersion() {
        return codeVersion;
    }

    /** Returns whether an instruction at this address can only change together with the {@link #codeVersion}. */
    boolean isConstantCode(long pc) {
        Mapping mapping = mappings.at(pc);
        return mapping != null && (mapping.permissions() & (WRITE | EXECUTE)) == EXECUTE && pc + 4 <= mapping.end();
    }

    /** Returns the 16 or 32 bits of an instruction. */
    int fetch(long pc) {
        int low = fetchHalf(pc);
        return Instruction.isCompressed(low) ? low : low | fetchHalf(pc + 2) << 16;
    }

    private int fetchHalf(long address) {
        int slot = tlbSlot(address) & (CODE_TLB_SIZE - 1);
        long page = address & -PAGE_SIZE;
        if (codeTags[slot] != page) {
            codeTlb[slot] = pages.forReading(page, requireMapping(address, EXECUTE));
            // A write replaces the shared page of zeros, but changes any other page in place.
            codeTags[slot] = codeTlb[slot] == Pages.ZERO_PAGE ? NO_PAGE : page;
        }
        return (int) PageWords.get(codeTlb[slot], offsetInPage(address)) & 0xffff;
    }

    private Mapping requireMapping(long address, int anyOf) {
        Mapping mapping = mappings.at(address);
        if (mapping == null || (mapping.permissions() & anyOf) == 0) {
            throw new Fault(mapping == null ? Trap.UNMAPPED : Trap.FORBIDDEN, address);
        }
        return mapping;
    }

    private static int tlbSlot(long address) {
        return (int) (address >>> PAGE_SHIFT) & (TLB_SIZE - 1);
    }

    private static int offsetInPage(long address) {
        return (int) address & OFFSET_MASK;
    }
}

package io.pbft.guest.cpu;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The content of an address space, by page address. A page becomes private at its first write. It is dirty until the next
 * snapshot, and stored afterwards. Only {@link #clean} is a cache; the other collections are the same on every replica.
 */
final class Pages {
    static final byte[] ZEROS = new byte[Memory.PAGE_SIZE];
    static final int DELETES_PER_SNAPSHOT = 4096;

    private static final long END_OF_RANGES = -1;

    /** The clean pages that the guest has been charged for reading. It is empty after a snapshot. */
    final TreeSet<Long> recent = new TreeSet<>();

    private final PageSource source;
    private final TreeMap<Long, byte[]> dirty = new TreeMap<>();
    /** Private pages that have not changed since the last snapshot. */
    private final TreeSet<Long> stored = new TreeSet<>();
    /** Pages of earlier snapshots that a later one must overwrite or delete. */
    private final TreeSet<Long> outdated = new TreeSet<>();
    /** Loaded copies of stored pages and of file pages. */
    private final TreeMap<Long, byte[]> clean = new TreeMap<>();

    private long nextToVerify;

    Pages(PageSource source) {
        this.source = source;
    }

    int dirtyCount() {
        return dirty.size();
    }

    int privateCount() {
        return dirty.size() + stored.size();
    }

    int cleanCount() {
        return clean.size();
    }

    boolean isDirty(long page) {
        return dirty.containsKey(page);
    }

    boolean isStored(long page) {
        return stored.contains(page);
    }

    /** Returns whether the content of a page comes from the page source. */
    boolean hasSource(long page, Mapping mapping) {
        return isStored(page) || (mapping.file() != Memory.ANONYMOUS && !isDirty(page));
    }

    /** Returns the addresses of the private pages in the range. */
    TreeSet<Long> privateWithin(long start, long end) {
        TreeSet<Long> pages = new TreeSet<>(stored.subSet(start, end));
        pages.addAll(dirty.subMap(start, end).keySet());
        return pages;
    }

    /** Returns the content of a page, which the caller must not modify. */
    byte[] forReading(long page, Mapping mapping) {
        byte[] data = dirty.get(page);
        if (data == null) {
            data = clean.get(page);
        }
        if (data == null) {
            if (!hasSource(page, mapping)) {
                return ZEROS;
            }
            data = load(page, mapping);
            clean.put(page, data);
        }
        return data;
    }

    /** Marks a page as dirty and returns its content. */
    byte[] forWriting(long page, Mapping mapping) {
        byte[] data = dirty.get(page);
        if (data == null) {
            data = clean.remove(page);
            if (data == null) {
                data = load(page, mapping);
            }
            if (stored.remove(page)) {
                outdated.add(page);
            }
            dirty.put(page, data);
        }
        return data;
    }

    private byte[] load(long page, Mapping mapping) {
        byte[] data = new byte[Memory.PAGE_SIZE];
        if (isStored(page)) {
            source.readStored(page, data);
        } else if (mapping.file() != Memory.ANONYMOUS) {
            source.readFile(mapping.file(), mapping.offsetOf(page), data);
        }
        return data;
    }

    /** Moves a private page to an address that has no page. */
    void move(long page, Mapping mapping, long target) {
        dirty.put(target, forWriting(page, mapping));
        dirty.remove(page);
    }

    void discard(long start, long end) {
        outdated.addAll(stored.subSet(start, end));
        stored.subSet(start, end).clear();
        dirty.subMap(start, end).clear();
        recent.subSet(start, end).clear();
        evict(start, end);
    }

    /** Retains the recently read pages, which are the only clean pages that the data TLB can refer to. */
    void evict(long start, long end) {
        clean.subMap(start, end).keySet().retainAll(recent);
    }

    /** Compares the next loaded clean page with its source. Returns false if it differed and was repaired. */
    boolean verifyNext(Mappings mappings) {
        Map.Entry<Long, byte[]> entry = clean.ceilingEntry(nextToVerify);
        entry = entry != null ? entry : clean.firstEntry();
        Mapping mapping = entry == null ? null : mappings.at(entry.getKey());
        if (entry == null || mapping == null) {
            return true;
        }
        nextToVerify = entry.getKey() + 1;
        byte[] expected = load(entry.getKey(), mapping);
        boolean intact = Arrays.equals(expected, entry.getValue());
        System.arraycopy(expected, 0, entry.getValue(), 0, expected.length);
        return intact;
    }

    /** Deletes more outdated pages than it writes, so that they cannot accumulate, and leaves the rest for later. */
    void flush(PageSink sink) {
        dirty.keySet().forEach(outdated::remove);
        for (int left = DELETES_PER_SNAPSHOT + dirty.size(); left > 0 && !outdated.isEmpty(); left--) {
            sink.delete(outdated.pollFirst());
        }
        dirty.forEach(sink::put);
        stored.addAll(dirty.keySet());
        clean.putAll(dirty);
        dirty.clear();
    }

    /** Encodes the addresses of the stored and the outdated pages as ranges. */
    byte[] saveRanges() {
        ByteBuffer out = ByteBuffer.allocate((stored.size() + outdated.size() + 1) * 2 * Long.BYTES);
        putRanges(out, stored);
        putRanges(out, outdated);
        return Arrays.copyOf(out.array(), out.position());
    }

    private static void putRanges(ByteBuffer out, TreeSet<Long> pages) {
        long end = END_OF_RANGES;
        for (long page : pages) {
            if (page != end) {
                out.putLong(page).putLong(0);
            }
            end = page + Memory.PAGE_SIZE;
            out.putLong(out.position() - Long.BYTES, end);
        }
        out.putLong(END_OF_RANGES);
    }

    void restoreRanges(ByteBuffer in) {
        readRanges(in, stored);
        readRanges(in, outdated);
    }

    private static void readRanges(ByteBuffer in, TreeSet<Long> pages) {
        for (long start; (start = in.getLong()) != END_OF_RANGES; ) {
            long end = in.getLong();
            for (long page = start; page < end; page += Memory.PAGE_SIZE) {
                pages.add(page);
            }
        }
    }
}

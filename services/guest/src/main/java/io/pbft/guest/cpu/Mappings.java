package io.pbft.guest.cpu;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The layout of an address space. Adjacent mappings that continue each other are merged. */
final class Mappings {
    private final TreeMap<Long, Mapping> byStart = new TreeMap<>();
    private long executableBytes;

    Collection<Mapping> all() {
        return byStart.values();
    }

    long executableBytes() {
        return executableBytes;
    }

    @Nullable
    Mapping at(long address) {
        Map.Entry<Long, Mapping> entry = byStart.floorEntry(address);
        return entry != null && address < entry.getValue().end() ? entry.getValue() : null;
    }

    /** Returns the parts of mappings that lie within the range, in ascending order. */
    List<Mapping> within(long start, long end) {
        List<Mapping> parts = new ArrayList<>();
        if (start < end) {
            Mapping first = at(start);
            for (Mapping mapping :
                    byStart.subMap(first == null ? start : first.start(), end).values()) {
                parts.add(mapping.slice(start, end));
            }
        }
        return parts;
    }

    /** Returns the highest address at which {@code length} bytes are free within the range, or -1. */
    long findFree(long length, long lowest, long highest) {
        long end = highest;
        for (Mapping mapping : byStart.headMap(highest, false).descendingMap().values()) {
            if (end - mapping.end() >= length) {
                break;
            }
            end = mapping.start();
        }
        return end - lowest >= length ? end - length : -1;
    }

    /** Adds a mapping, which replaces any that it overlaps. */
    void put(Mapping mapping) {
        clear(mapping.start(), mapping.end());
        Mapping before = at(mapping.start() - 1);
        Mapping after = at(mapping.end());
        Mapping first = before != null && before.canMergeWith(mapping) ? remove(before) : mapping;
        Mapping last = after != null && mapping.canMergeWith(after) ? remove(after) : mapping;
        add(new Mapping(first.start(), last.end(), first.permissions(), first.fileId(), first.offset()));
    }

    void clear(long start, long end) {
        for (Mapping part : within(start, end)) {
            Mapping whole = remove(byStart.floorEntry(part.start()).getValue());
            if (whole.start() < start) {
                add(whole.slice(0, start));
            }
            if (whole.end() > end) {
                add(whole.slice(end, Memory.ADDRESS_SPACE_BYTES));
            }
        }
    }

    private void add(Mapping mapping) {
        byStart.put(mapping.start(), mapping);
        executableBytes += mapping.executableBytes();
    }

    private Mapping remove(Mapping mapping) {
        byStart.remove(mapping.start());
        executableBytes -= mapping.executableBytes();
        return mapping;
    }
}

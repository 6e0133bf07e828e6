package io.pbft.simulator.world;

import io.pbft.simulator.OptionText;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A network partition. During the interval, replicas in different groups cannot communicate. Clients, and replicas that
 * are in no group, are unaffected.
 */
public record Partition(long fromMicros, long toMicros, List<SortedSet<Integer>> groups) {
    public Partition {
        List<SortedSet<Integer>> copies = new ArrayList<>();
        for (SortedSet<Integer> group : groups) {
            copies.add(Collections.unmodifiableSortedSet(new TreeSet<>(group)));
        }
        groups = List.copyOf(copies);
    }

    boolean separates(int from, int to, long now) {
        if (now < fromMicros || now >= toMicros) {
            return false;
        }
        int groupOfFrom = groupOf(from);
        int groupOfTo = groupOf(to);
        return groupOfFrom >= 0 && groupOfTo >= 0 && groupOfFrom != groupOfTo;
    }

    /** Returns the value of {@code --partition}. */
    @Override
    public String toString() {
        return OptionText.interval(fromMicros, toMicros) + ":" + OptionText.groups(groups);
    }

    private int groupOf(int replica) {
        for (int i = 0; i < groups.size(); i++) {
            if (groups.get(i).contains(replica)) {
                return i;
            }
        }
        return -1;
    }
}

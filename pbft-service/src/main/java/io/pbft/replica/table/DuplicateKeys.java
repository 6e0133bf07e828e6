package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jetbrains.annotations.ApiStatus;

/** Internal. Reads the keys that a build has found in several rows of a unique index, from the state of all services. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class DuplicateKeys {
    /** Limits the keys of a table or index, and the rows of a key. */
    public static final int LISTED_MAX = 100;

    private DuplicateKeys() {}

    /** Returns the number of duplicate keys of each table that has any. */
    public static Map<String, Integer> count(StateView state, String service) {
        Bytes own = Service.prefix(service);
        Map<String, Integer> counts = new TreeMap<>();
        for (String pass : suffixes(state, own.concat(Layout.path(Layout.PASSES)))) {
            String table = pass.replaceFirst("#$", "");
            if (table.matches(Layout.NAME)) {
                counts.put(
                        table,
                        suffixes(state, own.concat(Layout.path(Layout.DUPLICATES, table)))
                                .size());
            }
        }
        counts.values().removeIf(count -> count == 0);
        return counts;
    }

    /** Returns the stored keys of the rows that share each duplicate key of an index. */
    public static List<List<String>> rows(StateView state, String service, String table, String index) {
        Bytes own = Service.prefix(service);
        Bytes entries = own.concat(Layout.path(Layout.ENTRIES, table, index));
        return suffixes(state, own.concat(Layout.path(Layout.DUPLICATES, table, index))).stream()
                .map(key -> suffixes(state, entries.concat(Bytes.utf8(key))).stream()
                        .map(row -> table + PartType.END + row)
                        .toList())
                .toList();
    }

    private static List<String> suffixes(StateView state, Bytes prefix) {
        return state.scan(prefix, Bytes.EMPTY, LISTED_MAX).stream()
                .map(Entry::key)
                .map(key -> key.view(prefix.size(), key.size()).toUtf8())
                .toList();
    }
}

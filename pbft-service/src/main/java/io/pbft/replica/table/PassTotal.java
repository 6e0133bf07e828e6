package io.pbft.replica.table;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Counts the rows and old index entries that a {@link Pass} will process, for the status. A table stores no count, because
 * every insert would have to update it. The counting has its own steps, and stores its position in the form of a pass.
 */
final class PassTotal {
    /** Counting neither decodes nor writes, so a step can cover more than a {@link BuildStep} in the same time. */
    private static final int ENTRIES_MAX = 8 * BuildStep.ROWS_MAX;

    private static final int BYTES_MAX = 4 * BuildStep.BYTES_MAX;

    private PassTotal() {}

    /** Returns the total from the state of all services, or 0 if it is unknown. */
    static long read(StateView state, Bytes service, String table) {
        Optional<Pass> count = state.get(service.concat(key(table))).flatMap(Pass::decode);
        return count.filter(Pass::isFinished).map(Pass::processed).orElse(0L);
    }

    /** Continues to count, or returns false if an earlier step has finished the count. */
    static boolean step(State state, Layout layout) {
        Pass count = state.get(key(layout.table))
                .flatMap(Pass::decode)
                .orElse(new Pass(Pass.Phase.VERIFYING, 0, Bytes.EMPTY));
        if (!count.isFinished()) {
            state.put(key(layout.table), advance(state, layout, count).encode());
        }
        return !count.isFinished();
    }

    private static Pass advance(StateView view, Layout layout, Pass count) {
        TreeSet<Bytes> prefixes = new TreeSet<>();
        prefixes.add(layout.rows());
        for (Entry build : view.scan(layout.builds(), Bytes.EMPTY, Integer.MAX_VALUE)) {
            Bytes entries = layout.entriesOf(Layout.lastName(build.key()));
            if (build.value().startsWith(entries)) {
                prefixes.add(entries);
            }
        }
        int counted = 0;
        long bytes = 0;
        for (Bytes prefix : prefixes) {
            for (Scan scan = new Scan(view, prefix, count.next()); scan.hasNext(); counted++) {
                Entry entry = scan.next();
                if (counted == ENTRIES_MAX || bytes >= BYTES_MAX) {
                    return new Pass(count.phase(), count.processed() + counted, entry.key());
                }
                bytes += entry.key().size() + entry.value().size();
            }
        }
        return new Pass(Pass.Phase.FINISHED, count.processed() + counted, Bytes.EMPTY);
    }

    private static Bytes key(String table) {
        return Layout.path(Layout.CHECKS, table, "total");
    }
}

package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The effect of an activation on an index.
 *
 * @param rows the rows of the table
 * @param keysOfVersion the argument of {@link Table#withIndexKeysOfVersion}, or 0
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record IndexChange(
        String table, String index, long rows, boolean unavailable, boolean isUnique, int keysOfVersion) {
    /** Describes each declared index, given the state of all services after the activation. It scans the indexed tables. */
    public static List<IndexChange> read(StateView state, String service, Tables listed) {
        Bytes own = Service.prefix(service);
        List<IndexChange> all = new ArrayList<>();
        for (Table<?, ?> table : listed.tables) {
            Scan scan = new Scan(state, own.concat(table.layout.rows()), Bytes.EMPTY);
            long rows = 0;
            for (; !table.indexes.isEmpty() && scan.hasNext(); scan.next()) {
                rows++;
            }
            for (Index<?> index : table.indexes) {
                boolean builds =
                        state.get(own.concat(table.layout.buildOf(index.name))).isPresent();
                all.add(new IndexChange(
                        table.layout.table, index.name, rows, builds, index.isUnique, table.statedVersion(index)));
            }
        }
        return all;
    }

    /** Returns the key of the first row for which the background check has found that the kept index was wrong. */
    public Optional<String> findMismatch(StateView state, String service) {
        return state.get(Service.prefix(service).concat(Layout.path(Layout.CHECKS, table, Layout.MISMATCH, index)))
                .map(Bytes::toUtf8);
    }
}

package io.pbft.replica.table;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StateView.Entry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The unfinished background work and the failed rows of a table.
 *
 * @param phase checking, building, converting, dropping or done
 * @param processed the rows and index entries so far
 * @param total an estimate of the final value of {@code processed}, or 0 if it is unknown
 * @param staleIndexes the number of kept indexes that a row has contradicted
 * @param failedRows counts up to 100
 * @param firstFailure the key of the first failed row and the reason, or empty
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record TableProgress(
        String service,
        String table,
        String phase,
        long processed,
        long total,
        List<String> unavailableIndexes,
        int staleIndexes,
        int failedRows,
        String firstFailure) {
    private static final int ENTRIES_MAX = 100;

    /** Reads the progress from the state of all services. It omits finished tables without failed rows. */
    public static List<TableProgress> read(StateView state, String service) {
        Bytes own = Service.prefix(service);
        List<TableProgress> all = new ArrayList<>();
        for (Entry entry : state.scan(own.concat(Layout.path(Layout.PASSES)), Bytes.EMPTY, ENTRIES_MAX)) {
            String table =
                    Layout.lastName(entry.key().view(own.size(), entry.key().size()));
            Pass.decode(entry.value())
                    .filter(pass -> table.matches(Layout.NAME))
                    .map(pass -> read(state, service, table, pass))
                    .filter(progress -> !progress.phase.equals("done") || progress.failedRows > 0)
                    .ifPresent(all::add);
        }
        return all;
    }

    private static TableProgress read(StateView state, String service, String table, Pass pass) {
        Bytes own = Service.prefix(service);
        Function<Bytes, List<Entry>> scan = prefix -> state.scan(own.concat(prefix), Bytes.EMPTY, ENTRIES_MAX);
        List<String> building = scan.apply(Layout.path(Layout.BUILDS, table)).stream()
                .map(build ->
                        Layout.lastName(build.key().view(own.size(), build.key().size())))
                .toList();
        List<Entry> failed = scan.apply(Layout.path(Layout.FAILURES, table, ""));
        String phase = switch (pass.phase()) {
            case VERIFYING -> building.isEmpty() ? "checking" : "building";
            case CONVERTING -> "converting";
            case DROPPING -> "dropping";
            case FINISHED -> "done";
        };
        String first = failed.isEmpty() ? "" : failed.get(0).value().toUtf8();
        int stale =
                scan.apply(Layout.path(Layout.CHECKS, table, Layout.MISMATCH)).size();
        long total = PassTotal.read(state, own, table);
        return new TableProgress(service, table, phase, pass.processed(), total, building, stale, failed.size(), first);
    }
}

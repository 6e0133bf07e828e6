package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Formats the histories of two replicas side by side, up to their first difference. Not thread-safe. */
final class ForkTable {
    private static final int COMMON_ROWS_MAX = 3;
    private static final int CELL_COLUMNS_MAX = 41;

    /** The batches that correct replicas voted for. Used only for lookups. */
    private final Map<Digest, Batch> batches = new HashMap<>();

    void onEffect(Effect effect) {
        if (effect instanceof Effect.JournalAndSend send) {
            if (send.promise() instanceof Promise.SendPrePrepare vote) {
                batches.put(vote.prePrepare().digest(), vote.batch());
            } else if (send.promise() instanceof Promise.SendPrepare vote) {
                batches.put(vote.prepare().digest(), vote.proposedBatch().batch());
            }
        }
    }

    List<String> format(OrderCheck.Fork fork, List<Effect.Execute> agreedLog) {
        Effect.Execute left = fork.first().batch();
        Effect.Execute right = fork.second().batch();
        List<String[]> rows = new ArrayList<>();
        rows.add(new String[] {
            "seq",
            "replica " + fork.first().replica(),
            "",
            "replica " + fork.second().replica()
        });
        for (Effect.Execute batch : agreedLog) {
            if (batch.seq() < left.seq() && batch.seq() >= left.seq() - COMMON_ROWS_MAX) {
                rows.add(new String[] {Long.toString(batch.seq()), cell(batch), "=", cell(batch)});
            }
        }
        rows.add(new String[] {Long.toString(left.seq()), cell(left), "!=", cell(right)});
        if (cell(left).equals(cell(right))) {
            rows.add(new String[] {"", identity(left), "", identity(right)});
        }
        int width = rows.stream().mapToInt(row -> row[1].length()).max().orElseThrow();
        return rows.stream()
                .map(row -> String.format(
                        Locale.ROOT,
                        "%5s  %s  %2s  %s",
                        row[0],
                        row[1] + " ".repeat(width - row[1].length()),
                        row[2],
                        row[3]))
                .toList();
    }

    private static String identity(Effect.Execute batch) {
        return "(batch " + batch.orderedDigest() + ", timestamp " + batch.timeMillis() + ")";
    }

    private String cell(Effect.Execute batch) {
        String text = batch.calls().stream()
                .map(call -> ViolationText.of(call.operation()))
                .collect(Collectors.joining(", "));
        if (text.isEmpty()) {
            String clients = batches.getOrDefault(batch.orderedDigest(), Batch.NULL).requests().stream()
                    .filter(request -> request.statement().isProbe())
                    .map(request -> "c" + request.statement().client())
                    .collect(Collectors.joining(", "));
            text = batch.isNull()
                    ? "null request"
                    : clients.isEmpty() ? "no new operation" : "open session for " + clients;
        }
        return text.length() <= CELL_COLUMNS_MAX ? text : text.substring(0, CELL_COLUMNS_MAX - 3) + "...";
    }
}

package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.CompactBody.Extent;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Expands the stored bodies of one group in steps, each with a bounded number of reads. Steps must not overlap. */
final class BodyExpander {
    /** If many targets are within this distance of the last body, one range supplies them all. */
    private static final int NEARBY_BYTES = 16 << 20;

    private final LedgerReader reader;
    private final List<IndexRecord> group;
    private final List<CompactBody> bodies = new ArrayList<>();
    private final Map<Extent, CompletableFuture<Bytes>> contents = new HashMap<>();
    private final List<CompletableFuture<Bytes>> expanded = new ArrayList<>();

    BodyExpander(LedgerReader reader, List<IndexRecord> group, List<Bytes> stored) {
        this.reader = reader;
        this.group = group;
        group.forEach(record -> bodies.add(CompactBody.decode(record, stored.get(bodies.size()))));
        readNearbyTargets();
    }

    private void readNearbyTargets() {
        long end = group.stream().mapToLong(IndexRecord::offset).max().orElse(0);
        List<Extent> nearby = bodies.stream()
                .flatMap(CompactBody::targets)
                .filter(target -> target.offset() >= end - NEARBY_BYTES)
                .distinct()
                .toList();
        if (nearby.size() > CompactBody.REFERENCES_MAX) {
            long start = nearby.stream().mapToLong(Extent::offset).min().orElseThrow();
            CompletableFuture<Bytes> range = read(new Extent(start, (int) (end - start)));
            nearby.forEach(target -> contents.put(target, range.thenApply(bytes -> {
                int from = (int) Math.min(bytes.size(), target.offset() - start);
                return bytes.view(from, Math.min(bytes.size(), from + target.length()));
            })));
        }
    }

    CompletableFuture<List<Bytes>> all() {
        return advance()
                .thenCompose(done -> done.size() < bodies.size() ? all() : CompletableFuture.completedFuture(done));
    }

    /** Expands at least one more body, and returns all that are expanded so far. */
    CompletableFuture<List<Bytes>> advance() {
        long reads = 0;
        for (CompactBody body : bodies.subList(expanded.size(), bodies.size())) {
            reads += body.targets()
                    .filter(target -> !contents.containsKey(target))
                    .count();
            if (reads > CompactBody.REFERENCES_MAX) {
                break;
            }
            List<CompletableFuture<Bytes>> parts = body.targets()
                    .map(target -> contents.computeIfAbsent(target, this::read))
                    .toList();
            expanded.add(LedgerReader.all(parts).thenApply(body::expand));
        }
        return LedgerReader.all(expanded);
    }

    private CompletableFuture<Bytes> read(Extent extent) {
        return reader.range(LedgerLayout.bodiesFile(group.get(0).index()), extent.offset(), extent.length());
    }
}

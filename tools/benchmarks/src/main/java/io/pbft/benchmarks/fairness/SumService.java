package io.pbft.benchmarks.fairness;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;

/** A correct service whose caller chooses the amount of work. */
public final class SumService extends TypedService {
    /** Runs a loop {@code count} times, which either reads a key or only computes. */
    public record Sum(int count, boolean reads) implements Query<Integer> {}

    public SumService() {
        super("sums");
        onQuery(Sum.class, (sum, view) -> {
            int total = 0;
            for (int i = 0; i < sum.count(); i++) {
                Bytes key = Bytes.utf8("item-" + i);
                total += (sum.reads() ? view.get(key).orElse(key) : key).size();
            }
            return total;
        });
    }
}

package io.pbft.cli.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;

public final class CrashingService extends TypedService {
    /** Keeps the table of {@link FillingService}, so that this service can replace it. */
    public record Row(long id) {}

    public record Hold() implements Command<Boolean> {}

    public record Divide(int by) implements Command<Integer> {}

    public record Refused() implements Query<Boolean> {}

    public record Expired() implements Query<Boolean> {}

    public record Expire() {}

    public record Unused() {}

    public CrashingService() {
        super("app", Table.of("rows", Row.class, Long.class, Row::id));
        onCommand(Hold.class, (hold, tx) -> {
            tx.setTimer("end", tx.now().plus(Duration.ofHours(1)), new Expire());
            return true;
        });
        onCommand(Divide.class, (divide, tx) -> 1 / divide.by());
        onQuery(Refused.class, (query, view) -> {
            throw new IllegalArgumentException("closed");
        });
        onQuery(Expired.class, (query, view) -> {
            require(view.get(Bytes.utf8("k")).isPresent(), "OPEN", "too early");
            return true;
        });
        onTimer(Expire.class, (end, tx) -> tx.put(Bytes.utf8("k"), Bytes.EMPTY));
        onTimer(Unused.class, (unused, tx) -> {});
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Hold(), new Divide(0), new Refused(), new Expired());
    }
}

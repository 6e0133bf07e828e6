package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import java.util.List;
import java.util.random.RandomGenerator;

/** Replaces {@link ExpiringService}. Its sample cannot be encoded, so the comparison of JVMs ends with a warning. */
public final class UnsampledService extends TypedService {
    public record Ping(String text) implements Command<Boolean> {}

    public record Expire(int divisor) {}

    public UnsampledService() {
        super("app");
        onCommand(Ping.class, (ping, tx) -> true);
        onTimer(Expire.class, (expire, tx) -> require(100 / expire.divisor() >= 0, "NEGATIVE", "not allowed"));
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Ping(null));
    }
}

package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;

/** Sets many timers, of which only the last one crashes. Its sample replaces that timer with a harmless one. */
public final class ExpiringService extends TypedService {
    public record Hold(int timers, int lastDivisor) implements Command<Boolean> {}

    public record Expire(int divisor) {}

    public ExpiringService() {
        super("app");
        onCommand(Hold.class, (hold, tx) -> {
            for (int i = 0; i < hold.timers(); i++) {
                tx.setTimer("t" + i, tx.now().plus(Duration.ofDays(2_000L - i)), new Expire(hold.lastDivisor() + i));
            }
            return true;
        });
        onTimer(Expire.class, (expire, tx) -> require(100 / expire.divisor() != 50, "HALF", "not allowed"));
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Hold(1, 1));
    }
}

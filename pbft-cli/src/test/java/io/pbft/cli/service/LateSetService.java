package io.pbft.cli.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.TypedService;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;

/** Its repeating timer always has the earliest deadline. */
public final class LateSetService extends TypedService {
    public record Hold() implements Command<Boolean> {}

    public record Tick() {}

    public record Expire() {}

    public LateSetService() {
        super("app");
        onCommand(Hold.class, (hold, tx) -> {
            tx.setTimer("tick", tx.now().plusSeconds(30), new Tick());
            tx.setTimer("end", tx.now().plus(Duration.ofDays(90)), new Expire());
            return true;
        });
        onTimer(Tick.class, (tick, tx) -> tx.setTimer("tick", tx.now().plusSeconds(30), tick));
        onTimer(Expire.class, (end, tx) -> tx.put(Bytes.utf8("k"), Bytes.utf8("x".repeat(500) + saltedSet(1, 2))));
    }

    /** Calls the JDK's {@code Set.of} by reflection, because the loader would replace a direct call. */
    private static Set<?> saltedSet(Object... elements) {
        try {
            return (Set<?>) Set.class.getMethod("of", Object[].class).invoke(null, (Object) elements);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot call Set.of", e);
        }
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        return List.of(new Hold());
    }
}

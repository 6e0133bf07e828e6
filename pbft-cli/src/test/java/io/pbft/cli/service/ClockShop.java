package io.pbft.cli.service;

import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;

/** A service that is not deterministic, because it reads the clock. */
public final class ClockShop extends TypedService {
    public record Now() implements Query<Long> {}

    public ClockShop() {
        super("shop");
        onQuery(Now.class, (_, _) -> System.nanoTime());
    }
}

package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.replica.service.TypedService;

/** Replaces {@link ExpiringService} with a timer that never returns. An exit takes less time to detect than a hang. */
public final class ExitingService extends TypedService {
    public record Ping() implements Command<Boolean> {}

    public record Expire(int divisor) {}

    public ExitingService() {
        super("app");
        onCommand(Ping.class, (ping, tx) -> true);
        onTimer(Expire.class, (expire, tx) -> Runtime.getRuntime().halt(3));
    }
}

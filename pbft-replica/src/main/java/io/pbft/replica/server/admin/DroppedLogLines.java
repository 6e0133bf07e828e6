package io.pbft.replica.server.admin;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the lines of output that this process dropped. Only the servers of the {@code pbft} command drop any. */
public final class DroppedLogLines {
    private static final AtomicLong COUNT = new AtomicLong();

    private DroppedLogLines() {}

    public static void add(long lines) {
        COUNT.addAndGet(lines);
    }

    public static void register(String name, MeterRegistry registry) {
        FunctionCounter.builder(name, COUNT, AtomicLong::doubleValue)
                .description("Log lines dropped because the process's output was not read in time")
                .register(registry);
    }
}

package io.pbft.cli.support;

import io.pbft.replica.server.admin.DroppedLogLines;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Keeps a server working while its output is not read, for example because a log collector is stuck. It replaces {@code
 * System.err} and {@code System.out}, because Logback's {@code AsyncAppender} would miss the direct writes of services and
 * of uncaught exceptions, and would drop the newest lines without counting them.
 */
public final class ServerOutput {
    private static final Duration STALL_AT_EXIT_MAX = Duration.ofSeconds(5);
    private static volatile List<OutputQueue> queues = List.of();

    private ServerOutput() {}

    /** Queues the output of this process from now on. */
    public static void install() {
        PrintStream direct = System.err;
        LongConsumer reportGap = lines -> direct.print(LogSetup.formatWarning(
                ServerOutput.class,
                "Dropped " + lines + " lines, because this process's output was not read in time."
                        + " Check its log collector or terminal"));
        OutputQueue err = new OutputQueue(direct, DroppedLogLines::add, reportGap);
        OutputQueue out = new OutputQueue(System.out, DroppedLogLines::add, reportGap);
        queues = List.of(out, err);
        Runtime.getRuntime().addShutdownHook(new Thread(ServerOutput::drain, "drain-output"));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
    }

    /** Writes any queued output, and then ends the process without waiting for shutdown hooks. */
    public static void drainAndHalt(int exit) {
        drain();
        Runtime.getRuntime().halt(exit);
    }

    private static void drain() {
        try {
            for (OutputQueue queue : queues) {
                queue.drain(STALL_AT_EXIT_MAX);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}

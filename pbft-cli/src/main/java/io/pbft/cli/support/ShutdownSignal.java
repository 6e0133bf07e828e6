package io.pbft.cli.support;

import io.pbft.support.Exit;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Graceful shutdown on SIGTERM, SIGINT and SIGHUP. */
public final class ShutdownSignal {
    private static final long SHUTDOWN_SECONDS_MAX = 15;

    private ShutdownSignal() {}

    /**
     * Runs {@code body}. If a signal arrives meanwhile, runs {@code stop}, which must make the body return. The process
     * then exits with 0, or with 3 if the body does not return in time.
     */
    public static <T> T runWithStopHook(Callable<T> body, Runnable stop) throws Exception {
        CountDownLatch ended = new CountDownLatch(1);
        Thread hook = new Thread(
                () -> {
                    stop.run();
                    try {
                        boolean orderly = ended.await(SHUTDOWN_SECONDS_MAX, TimeUnit.SECONDS);
                        // Override the JVM's signal exit code, because a requested shutdown is not a failure.
                        Runtime.getRuntime().halt(orderly ? Exit.OK : Exit.UNREACHABLE);
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                },
                "end-signal");
        Runtime.getRuntime().addShutdownHook(hook);
        try {
            return body.call();
        } finally {
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException e) {
                // The hook is already running and waits for the latch.
            }
            ended.countDown();
        }
    }
}

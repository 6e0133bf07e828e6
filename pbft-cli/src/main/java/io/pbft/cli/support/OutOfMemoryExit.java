package io.pbft.cli.support;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import io.pbft.support.Exit;
import io.pbft.transport.DaemonThreads;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;

/**
 * Stops a server process after an {@link OutOfMemoryError}, which can otherwise end a thread or a timer of a server that
 * still looks healthy. It detects an error that ends a thread, and an error that is caught and logged at any level, as
 * Netty does.
 *
 * <p>The process stops as on SIGTERM, but with exit code 1, so a replica can still log the service call that exhausted its
 * heap. {@code -XX:+ExitOnOutOfMemoryError} would prevent that, and ignores direct memory.
 */
public final class OutOfMemoryExit extends TurboFilter {
    private static final int CAUSES_MAX = 8;
    private static final String NO_THREAD = "unable to create native thread";

    private static volatile @Nullable Throwable firstError;

    /** Starts in advance, because creating a thread can fail once the heap is full. */
    private final Thread stopper = DaemonThreads.create("out-of-memory", OutOfMemoryExit::awaitErrorAndExit);

    private OutOfMemoryExit() {}

    /** Watches this process from now on. Logging must already be configured, because that removes all filters. */
    public static void install() {
        OutOfMemoryExit exit = new OutOfMemoryExit();
        // The first run resolves classes and constants, which needs memory.
        exit.inspect(new OutOfMemoryError(NO_THREAD));
        exit.stopper.start();
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            context.addTurboFilter(exit);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            exit.inspect(error);
            System.err.println("Exception in thread \"" + thread.getName() + "\" " + StackTraces.of(error));
        });
    }

    static boolean hasOccurred() {
        return firstError != null;
    }

    @Override
    public FilterReply decide(
            @Nullable Marker marker,
            Logger logger,
            Level level,
            @Nullable String format,
            @Nullable Object @Nullable [] arguments,
            @Nullable Throwable error) {
        inspect(arguments == null || arguments.length == 0 || error != null ? error : arguments[arguments.length - 1]);
        return FilterReply.NEUTRAL;
    }

    /** Allocates nothing. A limit on threads causes the same error, but pools survive it by starting a thread later. */
    @SuppressWarnings("StaticAssignmentOfThrowable") // The error is only logged.
    private void inspect(@Nullable Object logged) {
        Object next = logged;
        for (int i = 0; i < CAUSES_MAX && next instanceof Throwable error && !isFromJar(error); i++) {
            if (error instanceof OutOfMemoryError
                    && !String.valueOf(error.getMessage()).startsWith(NO_THREAD)) {
                firstError = firstError == null ? error : firstError;
                LockSupport.unpark(stopper);
            }
            next = error.getCause();
        }
    }

    /** A service can override the methods of its exceptions, and a call of them would count against its work limit. */
    @SuppressWarnings("ReferenceEquality")
    private static boolean isFromJar(Throwable error) {
        ClassLoader loader = error.getClass().getClassLoader();
        return loader != null && loader != OutOfMemoryExit.class.getClassLoader();
    }

    private static void awaitErrorAndExit() {
        while (firstError == null) {
            LockSupport.park();
        }
        try {
            try {
                LoggerFactory.getLogger(OutOfMemoryExit.class)
                        .error(
                                "Stopping because this process ran out of memory. Restart it with more memory, for"
                                        + " example with a larger -Xmx in PBFT_JAVA_OPTS",
                                firstError);
            } finally {
                System.exit(Exit.NEGATIVE_RESULT);
            }
        } finally {
            // Starting the shutdown hooks has failed.
            Runtime.getRuntime().halt(Exit.NEGATIVE_RESULT);
        }
    }
}

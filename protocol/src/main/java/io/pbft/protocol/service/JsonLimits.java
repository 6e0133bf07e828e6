package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamWriteConstraints;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import io.pbft.protocol.service.rules.FormatMeter;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Fixes the limits of the JSON formats, and provides the stack that they require.
 *
 * <p>Jackson recurses, and {@link #DEPTH_MAX} levels overflow a default stack until the JIT compiler has shrunk the frames.
 * The limit cannot be lowered, because ledgers may contain such values. A format therefore abandons a call at {@link
 * #CALLER_DEPTH_MAX} levels and repeats it on a thread with a large stack.
 */
final class JsonLimits {
    // These three are the defaults of Jackson 2.22, which release 0.5.0 used.
    static final int DEPTH_MAX = 1_000;
    static final int NUMBER_DIGITS_MAX = 1_000;
    static final int NAME_LENGTH_MAX = 50_000;

    /** Equals the limit of {@link JsonTree}, whose valid values therefore never leave the caller's thread. */
    static final int CALLER_DEPTH_MAX = 128;

    private static final long LARGE_STACK_BYTES = 64L << 20;

    private JsonLimits() {}

    /** An error, so that neither Jackson nor an application's serializer wraps it. */
    private static final class StackTooSmall extends Error {
        StackTooSmall() {
            super(null, null, false, false);
        }
    }

    private static final class LargeStackThread extends Thread {
        private final FormatMeter.@Nullable Call meter = FormatMeter.get();

        LargeStackThread(Runnable work) {
            super(null, work, "pbft-deep-json", LARGE_STACK_BYTES);
        }

        @Override
        public void run() {
            FormatMeter.bind(meter);
            super.run();
        }
    }

    /** Returns a factory whose parsers and generators can exceed {@link #CALLER_DEPTH_MAX} only in {@link #withEnoughStack}. */
    @SuppressWarnings("deprecation") // Applications on Jackson 2.16 and 2.17 lack the newer constructor.
    static JsonFactory factory() {
        return JsonFactory.builder()
                // Jackson's table of field names has a random seed, and rejects input with many hash collisions.
                .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
                .streamReadConstraints(
                        new StreamReadConstraints(
                                DEPTH_MAX, -1, NUMBER_DIGITS_MAX, Integer.MAX_VALUE, NAME_LENGTH_MAX) {
                            @Override
                            public void validateNestingDepth(int depth) throws StreamConstraintsException {
                                requireDepth(depth, DEPTH_MAX);
                            }
                        })
                .streamWriteConstraints(new StreamWriteConstraints(DEPTH_MAX) {
                    @Override
                    public void validateNestingDepth(int depth) throws StreamConstraintsException {
                        requireDepth(depth, DEPTH_MAX);
                    }
                })
                .build();
    }

    static void requireDepth(int depth, int depthMax) throws StreamConstraintsException {
        if (depth > depthMax) {
            throw new StreamConstraintsException("The value has more than " + depthMax + " levels.");
        }
        if (depth > CALLER_DEPTH_MAX && !(Thread.currentThread() instanceof LargeStackThread)) {
            throw new StackTooSmall();
        }
    }

    /** Runs work that has no side effects. An interrupt does not end the wait, because it would change the result. */
    static <T> T withEnoughStack(Supplier<T> work) {
        try {
            return work.get();
        } catch (StackTooSmall tooDeep) {
            try {
                return CompletableFuture.supplyAsync(work, task -> new LargeStackThread(task).start())
                        .join();
            } catch (CompletionException e) {
                if (e.getCause() instanceof Error error) {
                    throw error;
                }
                throw e.getCause() instanceof RuntimeException failure ? failure : e;
            }
        }
    }
}

package io.pbft.testlogs;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Buffers the standard output and error of each test, and prints them only if the test fails. The root POM compiles this
 * extension into the tests of every module. {@code -Dtests.output} disables it.
 */
public final class FailureLogs implements BeforeAllCallback, AfterEachCallback, AfterAllCallback {
    private final PrintStream out = System.out;
    private final PrintStream err = System.err;
    private final Tail buffer = new Tail();

    @Override
    public void beforeAll(ExtensionContext context) {
        // Classes with other names, such as campaigns, are started manually for the sake of their output.
        boolean isTest = context.getRequiredTestClass().getName().matches(".*(Test|IT)(\\$.*)?");
        if (isTest && !Boolean.getBoolean("tests.output")) {
            PrintStream buffered = new PrintStream(buffer, true, StandardCharsets.UTF_8);
            System.setOut(buffered);
            System.setErr(buffered);
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (context.getExecutionException().isPresent() && buffer.size() > 0) {
            String className = context.getRequiredTestClass().getSimpleName();
            out.println("Output of " + className + ", " + context.getDisplayName());
            out.println(buffer.toString(StandardCharsets.UTF_8));
        }
        buffer.reset();
    }

    @Override
    public void afterAll(ExtensionContext context) {
        afterEach(context);
        if (context.getEnclosingTestClasses().isEmpty()) {
            System.setOut(out);
            System.setErr(err);
        }
    }

    /** Retains at least the last mebibyte. */
    private static final class Tail extends ByteArrayOutputStream {
        private static final int RETAINED_BYTES = 1 << 20;

        @Override
        public synchronized void write(byte[] bytes, int offset, int length) {
            if (count > 2 * RETAINED_BYTES) {
                System.arraycopy(buf, count - RETAINED_BYTES, buf, 0, RETAINED_BYTES);
                count = RETAINED_BYTES;
            }
            super.write(bytes, offset, length);
        }
    }
}

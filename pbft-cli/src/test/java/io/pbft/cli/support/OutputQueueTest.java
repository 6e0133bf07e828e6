package io.pbft.cli.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class OutputQueueTest {
    private static final Duration PATIENCE = Duration.ofMinutes(5);

    private final CompletableFuture<Void> stalled = new CompletableFuture<>();
    private final CompletableFuture<Void> resumed = new CompletableFuture<>();
    private final ByteArrayOutputStream written = new ByteArrayOutputStream();
    private final PrintStream target = new PrintStream(written, false, UTF_8) {
        @Override
        public void write(byte[] bytes, int offset, int length) {
            stalled.complete(null);
            resumed.join();
            super.write(bytes, offset, length);
        }
    };
    private final AtomicLong dropped = new AtomicLong();
    private final OutputQueue queue =
            new OutputQueue(target, dropped::addAndGet, lines -> written.writeBytes((lines + "\n").getBytes(UTF_8)));
    private final PrintStream log = new PrintStream(queue, true, UTF_8);

    @Test
    void drainWritesEveryLineInOrder() throws InterruptedException {
        List<String> lines =
                IntStream.range(0, 1_000).mapToObj(i -> "line " + i).toList();
        lines.forEach(log::println);
        log.print("unfinished");
        resumed.complete(null);
        queue.drain(PATIENCE);

        assertThat(written.toString(UTF_8)).isEqualTo(String.join("\n", lines) + "\nunfinished");
        assertThat(dropped).hasValue(0);
    }

    @Test
    void stalledReaderLosesTheOldestLinesAndLearnsTheirNumber() throws InterruptedException {
        log.println("first");
        stalled.join();
        int count = 100_000;
        for (int i = 0; i < count; i += 2) {
            log.print("line " + i + "\nline ");
            log.println(i + 1);
        }
        log.println("halted");
        resumed.complete(null);
        queue.drain(PATIENCE);

        List<String> lines = written.toString(UTF_8).lines().toList();
        assertThat(lines).startsWith("first", dropped.toString(), "line " + dropped);
        assertThat(lines).endsWith("line " + (count - 1), "halted").hasSize(count + 3 - dropped.intValue());
        assertThat(written.size()).isLessThan(OutputQueue.BYTES_MAX);
    }

    @Test
    void outputWithoutLineBreaksIsBoundedToo() throws InterruptedException {
        log.println("first");
        stalled.join();
        for (int i = 0; i < 4_000; i++) {
            log.print("x".repeat(1_000));
        }
        resumed.complete(null);
        queue.drain(PATIENCE);

        assertThat(dropped).hasPositiveValue();
        assertThat(written.size()).isLessThan(OutputQueue.BYTES_MAX);
    }

    @Test
    void drainGivesUpOnAStalledReader() throws InterruptedException {
        log.println("halted");
        queue.drain(Duration.ofMillis(10));

        assertThat(written.size()).isZero();
        resumed.complete(null);
    }
}

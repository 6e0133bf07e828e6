package io.pbft.benchmarks.programs;

import java.io.IOException;
import java.time.Duration;

/** Waits for a state of a different process by checking it repeatedly. */
public record Poll(Duration interval, Duration timeout) {
    /** A check that may end the wait early by throwing, for example because the process has exited. */
    public interface Condition {
        boolean holds() throws IOException, InterruptedException;
    }

    public static Poll everyMillis(long millis, Duration timeout) {
        return new Poll(Duration.ofMillis(millis), timeout);
    }

    /**
     * Returns when the condition holds.
     *
     * @param claim a clause that describes the condition, such as "the server is ready"
     * @throws IOException if the timeout expires first
     */
    public void until(String claim, Condition condition) throws IOException, InterruptedException {
        long started = System.nanoTime();
        while (!condition.holds()) {
            if (Duration.ofNanos(System.nanoTime() - started).compareTo(timeout) > 0) {
                throw new IOException("Timed out after " + timeout.toSeconds() + " s waiting until " + claim);
            }
            Thread.sleep(interval.toMillis());
        }
    }
}

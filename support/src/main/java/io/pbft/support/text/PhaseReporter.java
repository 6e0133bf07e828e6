package io.pbft.support.text;

import java.io.PrintWriter;
import java.util.Timer;
import java.util.TimerTask;
import java.util.concurrent.TimeUnit;

/** Periodically prints the current phase of a long command, for work that {@link ProgressReporter} cannot count. Thread-safe. */
public final class PhaseReporter implements AutoCloseable {
    private static final long INTERVAL_MILLIS = 4_000;

    private final Timer timer = new Timer("pbft-progress", true);
    private final long startNanos = System.nanoTime();
    private final PrintWriter err;
    private String phase = "";

    public PhaseReporter(PrintWriter err) {
        this(err, INTERVAL_MILLIS);
    }

    /** Prints the first line after two intervals. */
    public PhaseReporter(PrintWriter err, long intervalMillis) {
        this.err = err;
        TimerTask task = new TimerTask() {
            @Override
            public void run() {
                print();
            }
        };
        timer.schedule(task, 2 * intervalMillis, intervalMillis);
    }

    /** Starts a phase, such as "copying the state". */
    public synchronized void start(String next) {
        phase = next;
    }

    /** Prints nothing until the next phase starts, for example while the command asks a question. */
    public void pause() {
        start("");
    }

    private synchronized void print() {
        if (!phase.isEmpty()) {
            err.println(phase + " (" + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos) + " s in total)");
            err.flush();
        }
    }

    @Override
    public void close() {
        pause();
        timer.cancel();
    }
}

package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.io.Threads;
import io.pbft.checkpoint.journal.SegmentJournal;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Scans the journal and the state in the background, to detect corruption before the data is needed. Each pass reads
 * everything once, a few state pages at a time, and repairs as much as possible; see {@link SegmentJournal#scrub} and
 * {@link LmdbStateStore#lost}.
 *
 * <p>Thread-safe. Close it before the journal and the state.
 */
public final class Scrub implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Scrub.class);

    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(60);

    /** The number of completed passes, and the journal problems that the last pass found. */
    public record Report(long passes, List<String> journalDamages) {
        public Report {
            journalDamages = List.copyOf(journalDamages);
        }
    }

    private final SegmentJournal journal;
    private final LmdbStateStore state;
    private final Duration pass;
    private final Consumer<StorageFailure> onFailure;
    private final CountDownLatch closing = new CountDownLatch(1);
    private final Thread thread;
    private final Set<String> told = new TreeSet<>();
    private volatile Report report = new Report(0, List.of());

    private Scrub(SegmentJournal journal, LmdbStateStore state, Duration pass, Consumer<StorageFailure> onFailure) {
        this.journal = journal;
        this.state = state;
        this.pass = pass;
        this.onFailure = onFailure;
        this.thread = new Thread(this::run, "pbft-scrub");
        thread.setDaemon(true);
    }

    /**
     * Starts scanning continuously.
     *
     * @param pass the target duration of one pass, if the disk is fast enough
     * @param onFailure called once, on the scrub thread, for corruption that cannot be repaired. The scrub then stops
     */
    public static Scrub start(
            SegmentJournal journal, LmdbStateStore state, Duration pass, Consumer<StorageFailure> onFailure) {
        Scrub scrub = new Scrub(journal, state, pass, onFailure);
        scrub.thread.start();
        return scrub;
    }

    public Report report() {
        return report;
    }

    private void run() {
        try {
            while (closing.getCount() > 0) {
                look();
            }
        } catch (StorageFailure failure) {
            onFailure.accept(failure);
        } catch (IOException e) {
            onFailure.accept(new StorageFailure("cannot scrub a file (" + IoErrors.reason(e) + ")", e));
        } catch (InterruptedException e) {
            LOG.debug("interrupted", e);
        }
    }

    /** Runs one pass: first the state at a limited rate, then the journal, which is small. */
    private void look() throws IOException, InterruptedException {
        long begin = System.nanoTime();
        // A pass reads the pages in use, and then the live part of the log again.
        long steps = Math.max(1, 3 * state.fileBytes() / 2 / StateScrub.STEP_BYTES);
        long pause = Math.min(PAUSE_NANOS_MAX, pass.toNanos() / steps);
        boolean end = false;
        while (!end) {
            if (isClosingAfter(pause)) {
                return;
            }
            end = state.scrub();
        }
        List<String> damages = journal.scrub();
        damages.stream().filter(told::add).forEach(Scrub::warn);
        report = new Report(report.passes() + 1, damages);
        LOG.info(
                "scanned journal and state, {} MB: {}",
                (journal.fileBytes() + state.fileBytes()) / 1_000_000,
                damages.isEmpty() && state.lost().nodes().isEmpty() ? "no damage remains" : "damage remains");
        long left = begin + pass.toNanos() - System.nanoTime();
        while (left > 0 && !isClosingAfter(Math.min(left, PAUSE_NANOS_MAX))) {
            left = begin + pass.toNanos() - System.nanoTime();
        }
    }

    private static void warn(String damage) {
        LOG.warn(
                "{}. The replica still has its votes in memory, and the next stable checkpoint supersedes the corrupt"
                        + " data. If the replica stops before then, it must rejoin. Check the disk's health",
                damage);
    }

    private boolean isClosingAfter(long nanos) throws InterruptedException {
        return closing.await(nanos, TimeUnit.NANOSECONDS);
    }

    /** Stops the scrub and waits until it no longer reads. Idempotent. */
    @Override
    public void close() {
        closing.countDown();
        Threads.awaitEnd(thread);
    }
}

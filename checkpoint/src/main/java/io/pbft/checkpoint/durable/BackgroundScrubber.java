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
 * everything once, a few state pages at a time, and refetches as much as possible; see {@link SegmentJournal#scrub} and
 * {@link LmdbStateStore#lostNodes}.
 *
 * <p>Thread-safe. Close it before the journal and the state.
 */
public final class BackgroundScrubber implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackgroundScrubber.class);

    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(60);

    /** The number of completed passes, and the journal problems that the last pass found. */
    public record Report(long passes, List<String> journalProblems) {
        public Report {
            journalProblems = List.copyOf(journalProblems);
        }
    }

    private final SegmentJournal journal;
    private final LmdbStateStore state;
    private final Duration passDuration;
    private final Consumer<Throwable> onFailure;
    private final CountDownLatch closeSignal = new CountDownLatch(1);
    private final Thread thread;
    private final Set<String> loggedProblems = new TreeSet<>();
    private volatile Report latestReport = new Report(0, List.of());

    private BackgroundScrubber(
            SegmentJournal journal, LmdbStateStore state, Duration passDuration, Consumer<Throwable> onFailure) {
        this.journal = journal;
        this.state = state;
        this.passDuration = passDuration;
        this.onFailure = onFailure;
        this.thread = new Thread(this::run, "pbft-scrub");
        thread.setDaemon(true);
    }

    /**
     * Starts scanning continuously.
     *
     * @param pass the target duration of one pass, if the disk is fast enough
     * @param onFailure called once, on the scrub thread, for corruption that cannot be refetched or a lack of memory. The
     *     scrub then stops
     */
    public static BackgroundScrubber start(
            SegmentJournal journal, LmdbStateStore state, Duration pass, Consumer<Throwable> onFailure) {
        BackgroundScrubber scrub = new BackgroundScrubber(journal, state, pass, onFailure);
        scrub.thread.start();
        return scrub;
    }

    public Report report() {
        return latestReport;
    }

    private void run() {
        try {
            while (closeSignal.getCount() > 0) {
                runPass();
            }
        } catch (StorageFailure | OutOfMemoryError failure) {
            onFailure.accept(failure);
        } catch (IOException e) {
            onFailure.accept(new StorageFailure("cannot scrub a file (" + IoErrors.reason(e) + ")", e));
        } catch (InterruptedException e) {
            LOG.debug("interrupted", e);
        }
    }

    /** Runs one pass: first the state at a limited rate, then the journal, which is small. */
    private void runPass() throws IOException, InterruptedException {
        long begin = System.nanoTime();
        // A pass reads the pages in use, and then the live part of the log again.
        long steps = Math.max(1, 3 * state.fileBytes() / 2 / StateScrubber.STEP_BYTES);
        long pause = Math.min(PAUSE_NANOS_MAX, passDuration.toNanos() / steps);
        boolean end = false;
        while (!end) {
            if (awaitClose(pause)) {
                return;
            }
            end = state.scrub();
        }
        List<String> damages = journal.scrub();
        damages.stream().filter(loggedProblems::add).forEach(BackgroundScrubber::logJournalDamage);
        latestReport = new Report(latestReport.passes() + 1, damages);
        LOG.info(
                "scanned journal and state, {} MB: {}",
                (journal.fileBytes() + state.fileBytes()) / 1_000_000,
                damages.isEmpty() && state.lostNodes().nodes().isEmpty() ? "no damage remains" : "damage remains");
        long left = begin + passDuration.toNanos() - System.nanoTime();
        while (left > 0 && !awaitClose(Math.min(left, PAUSE_NANOS_MAX))) {
            left = begin + passDuration.toNanos() - System.nanoTime();
        }
    }

    private static void logJournalDamage(String damage) {
        LOG.warn(
                "{}. The replica still has its votes in memory, and the next stable checkpoint supersedes the corrupt"
                        + " data. If the replica stops before then, it must rejoin. Check the disk's health",
                damage);
    }

    private boolean awaitClose(long nanos) throws InterruptedException {
        return closeSignal.await(nanos, TimeUnit.NANOSECONDS);
    }

    /** Stops the scrub and waits until it no longer reads. Idempotent. */
    @Override
    public void close() {
        closeSignal.countDown();
        Threads.joinUninterruptibly(thread);
    }
}

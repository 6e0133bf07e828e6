package io.pbft.support.text;

import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.text.PlainText;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Periodically prints the number of processed entries, starting after three seconds. Not thread-safe. */
public final class ProgressReporter implements BackupFile.ProgressListener {
    private static final long INITIAL_DELAY_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final PrintWriter err;
    private final String activity;
    private final long totalEntries;
    private long nextReportNanos = System.nanoTime() + INITIAL_DELAY_NANOS;

    /**
     * @param activity a label such as "written"
     * @param totalEntries the expected total, or 0 if it is unknown
     */
    public ProgressReporter(PrintWriter err, String activity, long totalEntries) {
        this.err = err;
        this.activity = activity;
        this.totalEntries = totalEntries;
    }

    @Override
    public void onProgress(long count, long bytes) {
        if (count % 256 == 0) {
            report(count, totalEntries, bytes);
        }
    }

    /** Prints the progress if it is time to, for callers that advance in larger steps. */
    public void report(long count, long total, long bytes) {
        if (System.nanoTime() - nextReportNanos >= 0) {
            nextReportNanos = System.nanoTime() + INTERVAL_NANOS;
            String of = total == 0 ? "" : String.format(Locale.ROOT, " of %,d", total);
            String share = total == 0 ? "" : " (" + 100 * count / total + " %)";
            err.println(String.format(
                    Locale.ROOT,
                    "%s: %,d%s entries%s, %s",
                    activity,
                    count,
                    of,
                    share,
                    PlainText.formatMegabytes(bytes)));
            err.flush();
        }
    }
}

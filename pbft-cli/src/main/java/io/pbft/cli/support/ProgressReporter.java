package io.pbft.cli.support;

import io.pbft.replica.PlainText;
import io.pbft.replica.server.disk.BackupFile;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** Periodically prints the number of processed entries, starting after three seconds. Not thread-safe. */
public final class ProgressReporter implements BackupFile.Progress {
    private static final long FIRST_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long NEXT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final PrintWriter err;
    private final String activity;
    private final long entries;
    private long dueNanos = System.nanoTime() + FIRST_NANOS;

    /**
     * @param activity a label such as "written"
     * @param entries the expected total, or 0 if it is unknown
     */
    public ProgressReporter(PrintWriter err, String activity, long entries) {
        this.err = err;
        this.activity = activity;
        this.entries = entries;
    }

    @Override
    public void onProgress(long count, long bytes) {
        if (count % 256 == 0 && System.nanoTime() - dueNanos >= 0) {
            dueNanos = System.nanoTime() + NEXT_NANOS;
            String of = entries == 0 ? "" : String.format(Locale.ROOT, " of %,d", entries);
            String share = entries == 0 ? "" : " (" + 100 * count / entries + " %)";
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

package io.pbft.replica.server.runtime;

import io.pbft.replica.TransferReport;
import io.pbft.replica.text.PlainText;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs the progress of a state transfer every few seconds. Not thread-safe. */
final class TransferLog {
    static final long LOG_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(3);

    private static final Logger LOG = LoggerFactory.getLogger(TransferLog.class);

    private final int replica;
    private boolean transferring;
    private long nextLogNanos;
    private long lastLogNanos;
    private long lastLogBytes;

    TransferLog(int replica) {
        this.replica = replica;
    }

    void log(Optional<TransferReport> transfer, long nowNanos) {
        if (transfer.isEmpty()) {
            transferring = false;
            return;
        }
        TransferReport report = transfer.get();
        if (!transferring) {
            transferring = true;
            nextLogNanos = nowNanos + LOG_INTERVAL_NANOS;
            lastLogNanos = nowNanos;
            lastLogBytes = report.bytesReceived();
        } else if (nowNanos - nextLogNanos >= 0) {
            LOG.info("replica {}: {}", replica, formatProgress(report, lastLogBytes, nowNanos - lastLogNanos));
            nextLogNanos = nowNanos + LOG_INTERVAL_NANOS;
            lastLogNanos = nowNanos;
            lastLogBytes = report.bytesReceived();
        }
    }

    /**
     * Formats a progress line.
     *
     * @param bytesBefore the bytes received as of {@code nanos} ago, which may exceed the current count if the target
     *     has changed
     */
    static String formatProgress(TransferReport report, long bytesBefore, long nanos) {
        double seconds = nanos / 1e9;
        long rate = Math.round(Math.max(0, report.bytesReceived() - bytesBefore) / seconds);
        return "state transfer to checkpoint " + report.seq() + " is " + PlainText.toLowerCaseWords(report.phase())
                + ": "
                + PlainText.formatMegabytes(report.bytesReceived()) + " of about "
                + PlainText.formatMegabytes(report.bytesExpected())
                + " received, " + PlainText.formatMegabytes(rate) + "/s, " + report.entriesMissing() + " of "
                + report.entries()
                + " entries missing" + report.timeInWords() + "; sources: " + report.sourcesInWords();
    }
}

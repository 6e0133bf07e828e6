package io.pbft.replica;

import io.pbft.replica.text.PlainText;
import java.util.List;
import java.util.stream.Collectors;
import org.jetbrains.annotations.ApiStatus;

/**
 * The progress of a state transfer.
 *
 * @param seq the checkpoint being fetched
 * @param phase "FETCHING", "INSTALLING" once all nodes have arrived, or "REPLAYING" while later batches are executed
 * @param bytesReceived the size of the state tree nodes received so far
 * @param bytesExpected the estimated total size, which may grow early in the transfer
 * @param entriesMissing the number of state entries under nodes that have not arrived
 * @param entries the number of entries in the whole state, or 0 if unknown
 * @param sources the other replicas, in order of ID
 * @param secondsLeft the estimated time until this phase ends, or 0 if unknown
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record TransferReport(
        long seq,
        String phase,
        long bytesReceived,
        long bytesExpected,
        long entriesMissing,
        long entries,
        List<Source> sources,
        long secondsLeft) {
    /**
     * A peer from which the state is fetched.
     *
     * @param state "ASKED" if it is in use, "SLOW" or "LACKS_IT" if it will be retried later, or "BANNED" if it sent an
     *     invalid node
     * @param bytesReceived the bytes received from this peer during the transfer
     */
    public record Source(int replica, String state, long bytesReceived) {
        private String toWords() {
            return "replica " + replica + " (" + PlainText.toLowerCaseWords(state) + ", "
                    + PlainText.formatMegabytes(bytesReceived) + ")";
        }
    }

    public TransferReport {
        sources = List.copyOf(sources);
    }

    /** Creates a report without a time estimate. */
    public TransferReport(
            long seq,
            String phase,
            long bytesReceived,
            long bytesExpected,
            long entriesMissing,
            long entries,
            List<Source> sources) {
        this(seq, phase, bytesReceived, bytesExpected, entriesMissing, entries, sources, 0);
    }

    /** Returns the time estimate as a suffix such as ", about 40 s left", or an empty string if it is unknown. */
    public String timeInWords() {
        return secondsLeft == 0 ? "" : ", about " + secondsLeft + " s left";
    }

    /** Formats the sources, for example as "replica 1 (asked, 40.0 MB), replica 2 (lacks it, 0.0 MB)". */
    public String sourcesInWords() {
        return sources.stream().map(Source::toWords).collect(Collectors.joining(", "));
    }
}

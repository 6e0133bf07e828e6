package io.pbft.replica;

import java.util.List;
import java.util.stream.Collectors;

/**
 * How far a state transfer is: a value for observers.
 *
 * @param seq the checkpoint whose state is fetched
 * @param phase "FETCHING", or "INSTALLING" once all is here
 * @param bytesReceived of the state tree's nodes
 * @param bytesExpected what will have been received in the end: an estimate, which grows while little is known
 * @param entriesMissing entries of the state below nodes that are not here yet
 * @param entries of the whole state; 0 while that is not known
 * @param sources the other replicas, in order
 * @param secondsLeft until this phase ends, if it goes on as until now; 0 while that is not known
 */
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
     * One that is asked, or is not asked.
     *
     * @param state "ASKED"; "SLOW" or "LACKS_IT": asked again after a while; "BANNED": it sent what was not certified
     * @param bytesReceived from it, in this transfer
     */
    public record Source(int replica, String state, long bytesReceived) {
        private String toWords() {
            return "replica " + replica + " (" + PlainText.words(state) + ", " + PlainText.megabytes(bytesReceived)
                    + ")";
        }
    }

    public TransferReport {
        sources = List.copyOf(sources);
    }

    /** One of which nobody knows how long it takes. */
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

    /** For people, behind a comma: ", some 40 s left"; nothing while that is not known. */
    public String timeInWords() {
        return secondsLeft == 0 ? "" : ", some " + secondsLeft + " s left";
    }

    /** The sources for people: "replica 1 (asked, 40.0 MB), replica 2 (lacks it, 0.0 MB)". */
    public String sourcesInWords() {
        return sources.stream().map(Source::toWords).collect(Collectors.joining(", "));
    }
}

package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * Internal. Records which batches of a lost cluster's journals were executed after the checkpoint of its backup, and
 * which were left out. Null requests are not listed.
 *
 * @param entries the entries with which the executed batches continue the old ledger, if there is one
 * @param lowestView the lowest view in which an executed batch or null request prepared, or 0 if there is none. The
 *     executed batches agree with everything that committed up to this view, but a later view may have replaced them
 */
public record RecoveredBatches(
        List<Summary> executed, List<Summary> omitted, List<LedgerEntry> entries, long lowestView) {
    public static final RecoveredBatches NONE = new RecoveredBatches(List.of(), List.of(), List.of(), 0);

    /** Identifies a batch, and counts its operations. */
    public record Summary(long seq, Digest digest, int operations) {}

    public RecoveredBatches {
        executed = List.copyOf(executed);
        omitted = List.copyOf(omitted);
        entries = List.copyOf(entries);
    }

    /** Returns the sequence number of the resulting state. */
    public long lastSeq(long checkpointSeq) {
        return executed.isEmpty()
                ? checkpointSeq
                : executed.get(executed.size() - 1).seq();
    }

    public void put(WireWriter out) {
        for (List<Summary> batches : List.of(executed, omitted)) {
            out.list(batches, batch -> {
                out.i64(batch.seq());
                out.digest(batch.digest());
                out.u32(batch.operations());
            });
        }
        out.list(entries, entry -> entry.put(out));
        out.i64(lowestView);
    }

    public static RecoveredBatches read(WireReader in) {
        List<Summary> executed = readSummaries(in);
        List<Summary> omitted = readSummaries(in);
        List<LedgerEntry> entries = new ArrayList<>();
        for (int left = in.u32("entries", executed.size()); left > 0; left--) {
            entries.add(LedgerEntry.read(in));
        }
        long lowestView = in.i64("lowestView");
        in.requireEnd();
        return new RecoveredBatches(executed, omitted, entries, lowestView);
    }

    private static List<Summary> readSummaries(WireReader in) {
        return in.list(
                "batches",
                Integer.MAX_VALUE,
                Digest.SIZE,
                () -> new Summary(in.i64("seq"), in.digest("digest"), in.u32("operations", Integer.MAX_VALUE)));
    }

    /** Returns a phrase such as "3 operations at sequence numbers 65 to 66", for a list that is not empty. */
    public static String describe(List<Summary> batches) {
        long operations = batches.stream().mapToLong(Summary::operations).sum();
        long first = batches.get(0).seq();
        long last = batches.get(batches.size() - 1).seq();
        return operations
                + (operations == 1 ? " operation at " : " operations at ")
                + (first == last ? "sequence number " + first : "sequence numbers " + first + " to " + last);
    }
}

package io.pbft.audit.trial;

import com.fasterxml.jackson.databind.node.ArrayNode;
import io.pbft.checkpoint.StateView;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.table.DuplicateKeys;
import io.pbft.replica.table.IndexChange;
import java.util.List;
import java.util.Optional;

/** Reports the indexes that an activation takes offline and their duplicates, and checks the statements about their keys. */
public record IndexReport(JarVersion jar, List<IndexChange> changes) {
    /** @param finished the state after the background work */
    public void addTo(TrialReport report, ArrayNode json, StateView finished) {
        for (IndexChange change : changes) {
            Optional<String> mismatch = change.findMismatch(finished, jar.service());
            String name = change.index() + " of the table " + change.table();
            List<List<String>> duplicates = DuplicateKeys.rows(finished, jar.service(), change.table(), change.index());
            boolean refusesWrites = change.unavailable() && change.isUnique();
            String summary = name + " (" + change.rows() + " rows) "
                    + (change.unavailable()
                            ? "is unavailable" + (refusesWrites ? " and rejects new keys" : "") + " until it is built"
                            : mismatch.isPresent() ? "has stale entries" : "stays readable")
                    + describeStatement(change, mismatch.isPresent())
                    + describeDuplicates(duplicates.size());
            report.line("  index", summary);
            ArrayNode groups = json.addObject()
                    .put("table", change.table())
                    .put("index", change.index())
                    .put("rows", change.rows())
                    .put("unavailable", change.unavailable())
                    .put("refusesWrites", refusesWrites)
                    .put("keysOfVersion", change.keysOfVersion())
                    .put("summary", summary)
                    .putArray("duplicates");
            for (List<String> rows : duplicates) {
                report.line("  duplicate", String.join(" ", rows));
                rows.forEach(groups.addArray()::add);
            }
            if (refusesWrites) {
                report.warn(jar.service() + ": every write that adds a key to the unique index " + name
                        + " fails until that index is built. " + Review.TWO_VERSIONS);
            }
            if (isStated(change) && change.unavailable() && mismatch.isEmpty()) {
                report.warn(jar.service() + ": cannot check the statement about the index " + name
                        + ". If an earlier version was still building it, repeat the trial with a later backup");
            }
            mismatch.ifPresent(row -> report.fault(
                    "INDEX_KEYS",
                    jar.service() + ": the activation keeps the index " + name + ", but its key for the row " + row
                            + " has changed, so queries could omit rows. "
                            + (isStated(change) ? "Remove withIndexKeysOfVersion" : "Rename the index")
                            + " to rebuild it"));
        }
    }

    private static String describeDuplicates(int count) {
        String atLeast = count == DuplicateKeys.LISTED_MAX ? "at least " : "";
        return count == 0 ? "" : ". It is unique, but several rows already share " + atLeast + count + " of its keys";
    }

    private boolean isStated(IndexChange change) {
        return change.keysOfVersion() > 0 && change.keysOfVersion() == jar.version() - 1;
    }

    private String describeStatement(IndexChange change, boolean isFalse) {
        if (change.keysOfVersion() == 0) {
            return "";
        }
        String statement = ". The jar states that it has the keys of version " + change.keysOfVersion();
        if (!isStated(change)) {
            return statement + ", which has no effect, because the jar does not replace that version";
        }
        return statement
                + (isFalse
                        ? ", which is false"
                        : change.unavailable()
                                ? ", which is unchecked, because this state needs a build anyway"
                                : ", and no row contradicts that");
    }
}

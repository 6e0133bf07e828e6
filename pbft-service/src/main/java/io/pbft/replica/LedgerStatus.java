package io.pbft.replica;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * The status of a replica's copy of the ledger.
 *
 * @param entries the number of certified entries
 * @param missingEntries the number of those that the replica lacks or has yet to verify, and has not pruned
 * @param missingProofs the number of era transition proofs up to the newest head that it has yet to verify
 * @param corruptions the number of times that it has found a corrupt file in this era
 * @param bytesPerDay the growth in the last one or two hours, or 0 during the first minute
 * @param prunedEntries the end of the entries whose bodies were pruned or given up, or null before release 0.9.0
 */
@JsonIgnoreProperties(ignoreUnknown = true)
@ApiStatus.Internal
@SuppressWarnings("exports")
public record LedgerStatus(
        long entries,
        long missingEntries,
        long missingProofs,
        long corruptions,
        long bytesPerDay,
        @Nullable Long prunedEntries) {
    public boolean hasGaps() {
        return missingEntries > 0 || missingProofs > 0;
    }

    /** Returns a phrase such as "12 of 500 ledger entries and 0 transition proofs". */
    public String describeGaps() {
        return missingEntries + " of " + entries + " ledger entries and " + missingProofs + " transition proofs";
    }
}

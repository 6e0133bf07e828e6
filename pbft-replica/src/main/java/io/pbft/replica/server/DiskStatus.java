package io.pbft.replica.server;

import java.util.List;

/**
 * The results of disk scrubbing since the replica started.
 *
 * @param scrubs the number of completed scans
 * @param damaged the number of corrupt state records found
 * @param repaired the number of those records that were refetched
 * @param journal one message for each journal problem that the last scan found
 */
public record DiskStatus(long scrubs, long damaged, long repaired, List<String> journal) {
    public DiskStatus {
        journal = List.copyOf(journal);
    }
}

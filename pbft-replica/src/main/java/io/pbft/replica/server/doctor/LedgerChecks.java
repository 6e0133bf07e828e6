package io.pbft.replica.server.doctor;

import io.pbft.replica.LedgerStatus;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.List;

/** Produces the findings about a replica's ledger. */
final class LedgerChecks {
    private static final int FORECAST_DAYS = 7;

    private LedgerChecks() {}

    static List<Finding> of(ProbeResult probe) {
        HealthReport health = probe.report();
        LedgerStatus ledger = health == null ? null : health.status().ledger();
        if (health == null || ledger == null) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        if (health.freeBytes() >= 0 && health.freeBytes() / FORECAST_DAYS < ledger.bytesPerDay()) {
            findings.add(new Finding(
                    false,
                    Finding.Kind.LEDGER_FILLS_DISK.summary(probe.id()),
                    "It grows by " + ledger.bytesPerDay() / 1_000_000 + " MB per day, so the free "
                            + health.freeBytes() / 1_000_000 + " MB last about "
                            + Math.round(24.0 * health.freeBytes() / ledger.bytesPerDay()) + " hours.",
                    "Enlarge the disk, or free space with pbft ledger prune. A replica halts if its disk is full."));
        }
        if (ledger.hasGaps()) {
            findings.add(new Finding(
                    false,
                    Finding.Kind.LEDGER_GAPS.summary(probe.id()),
                    "It has yet to fetch or verify " + ledger.describeGaps() + ".",
                    "Start any stopped replica, because it may have the only copy, and wait. Do not remove a replica"
                            + " or erase a disk in the meantime."));
        }
        if (ledger.corruptions() > 0) {
            findings.add(new Finding(
                    false,
                    Finding.Kind.LEDGER_CORRUPT.summary(probe.id()),
                    "Its log names the file. It requests the corrupt parts from its peers.",
                    "Check the health of its disk, and whether another program writes to its data directory."));
        }
        return findings;
    }
}

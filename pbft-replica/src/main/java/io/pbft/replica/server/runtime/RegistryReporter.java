package io.pbft.replica.server.runtime;

import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.server.config.ClientEditGuard;
import io.pbft.replica.server.status.SettingsStatus;
import java.util.List;
import java.util.function.Supplier;

/** Reads the core's registry on the core's thread, and provides the result to the threads that report the status. */
final class RegistryReporter {
    /** The usage of a throttled organization keeps dipping below its budget, because each dip admits one request. */
    private static final double EXHAUSTED_SHARE = 0.99;

    private final ReplicaDriver driver;
    private final Supplier<ReplicaReport> report;
    private final ClientEditGuard editGuard;
    private volatile List<String> exhaustedBudgets = List.of();

    RegistryReporter(ReplicaDriver driver, Supplier<ReplicaReport> report, ClientEditGuard editGuard) {
        this.driver = driver;
        this.report = report;
        this.editGuard = editGuard;
    }

    /** Takes the local time, because budgets also refill while no batch advances the agreed time. */
    void update(long wallMillis) {
        ReplicaReport.Status status = report.get().status();
        // Until a replica has fetched the state, its registry is only a copy of the first file that it read.
        if (status == ReplicaReport.Status.NORMAL || status == ReplicaReport.Status.VIEW_CHANGE) {
            editGuard.compareWithState(driver::registrationsAt);
        }
        exhaustedBudgets = driver.ledgerBudgetsAt(wallMillis).stream()
                .filter(budget -> budget.usedBytes() >= EXHAUSTED_SHARE * budget.bytesPerDay())
                .map(LedgerBudget::organization)
                .toList();
    }

    SettingsStatus settings() {
        return SettingsStatus.of(driver, exhaustedBudgets, editGuard.isEdited());
    }
}

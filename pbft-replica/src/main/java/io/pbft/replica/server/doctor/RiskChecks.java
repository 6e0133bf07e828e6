package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.replica.server.config.ClientEditGuard;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Finds the problems that {@code pbft doctor} adds to the {@link Diagnosis}. They cost no vote, so they affect neither
 * readiness nor the decision whether a replica may stop.
 */
public final class RiskChecks {
    private RiskChecks() {}

    public static List<Finding> of(Quorum quorum, List<ProbeResult> probes) {
        List<Finding> findings = new ArrayList<>();
        Map<String, Integer> budgetWitnesses = new TreeMap<>();
        for (ProbeResult probe : probes) {
            HealthReport report = probe.report();
            if (report == null) {
                continue;
            }
            if (report.rejoined()) {
                findings.add(rejoined(probe.id()));
            }
            if (report.dataInMemory()) {
                findings.add(dataInMemory(probe.id()));
            }
            if (report.settings().clientsEdited()) {
                findings.add(clientsEdited(probe.id()));
            }
            Set.copyOf(report.settings().exhaustedBudgets())
                    .forEach(name -> budgetWitnesses.merge(name, 1, Integer::sum));
        }
        budgetWitnesses.forEach((organization, witnesses) -> {
            if (witnesses >= quorum.weak()) {
                findings.add(budgetExhausted(organization, witnesses));
            }
        });
        return findings;
    }

    private static Finding rejoined(int id) {
        return new Finding(
                false,
                Finding.Kind.REJOINED_WITH_OLD_KEY.summary(id),
                "A faulty peer may have retained a VIEW-CHANGE that it signed before it lost its journal.",
                "Run 'pbft key generate replica-" + id + "' on its machine, and then: pbft key rotate"
                        + " --dir D replica-" + id + " --public-key KEY. In a container, keep the key,"
                        + " because the next rejoin reads it from the secret. Start a new era instead, for"
                        + " example by raising requestTimeoutMillis by 1 with 'pbft params set'.");
    }

    private static Finding dataInMemory(int id) {
        return new Finding(
                false,
                Finding.Kind.DATA_IN_MEMORY.summary(id),
                "It reports that its journal or state is on tmpfs or ramfs.",
                "Stop the replica, and move its whole data directory to a disk. If stopping its container"
                        + " erases the directory, the replica must rejoin, so move one replica at a time."
                        + Diagnosis.STOP_HINT);
    }

    private static Finding clientsEdited(int id) {
        return new Finding(
                false,
                Finding.Kind.CLIENTS_EDITED.summary(id),
                "It reports that they differ from the agreed ones, so a deleted client still has access.",
                ClientEditGuard.REMEDY + " Then restart the replica with the updated file.");
    }

    private static Finding budgetExhausted(String organization, int witnesses) {
        boolean isDefault = organization.isEmpty();
        return new Finding(
                false,
                Finding.Kind.LEDGER_BUDGET_EXHAUSTED.summary(isDefault ? "the clients without an owner" : organization),
                witnesses + " replicas report that at least 99% of it is in use.",
                "Reduce the load, or propose a larger budget: pbft ledger budget --dir D SIZE"
                        + (isDefault ? "" : " --org " + organization) + " --propose FILE");
    }
}

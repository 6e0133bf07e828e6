package io.pbft.client.admin.internal;

import io.pbft.client.admin.internal.review.ClusterSnapshot;
import io.pbft.client.admin.internal.review.EraOutline;
import io.pbft.client.admin.internal.review.ReplicaReports;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ReplicaSummary;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Reads the parts of a running cluster that the review of some actions depends on. It leaves the other parts unknown, because
 * a correction must work even if {@code resultBytesMax} is too small for the registry, and a silent replica delays each probe.
 */
public final class SnapshotReader {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(3);

    private final AdminConnection connection;
    private final List<Action> actions;

    private SnapshotReader(AdminConnection connection, List<Action> actions) {
        this.connection = connection;
        this.actions = actions;
    }

    public static ClusterSnapshot read(AdminConnection connection, List<Action> actions) {
        return new SnapshotReader(connection, actions).read();
    }

    private ClusterSnapshot read() {
        AdminResult.EraStatus status = connection.eraStatus();
        ClusterConfig cluster = connection.activeConfig(status);
        boolean hasCharter = cluster.charter().exists();
        boolean changesOwnedClients = hasCharter && has(Action.Client.class);
        boolean setsQuota = has(Action.SetQuota.class)
                || actions.stream().anyMatch(action -> action instanceof Action.AddClient add && add.quotaBytes() > 0);
        boolean raisesLevel = actions.stream()
                .anyMatch(action -> action instanceof Action.ActivateService activate
                        && activate.service().equals(FeatureLevel.SERVICE));
        Optional<EraOutline> next = EraOutline.after(actions, cluster);
        List<Integer> leaving = next.map(era -> era.departingLedgers(cluster)).orElse(List.of());
        Optional<ReplicaReports> replicas = readIf(
                raisesLevel
                        || has(Action.ChangeJar.class)
                        || has(Action.SetGrant.class)
                        || has(Action.SetReplicaKey.class)
                        || !leaving.isEmpty()
                        || next.filter(era -> era.needsMoreHeapThan(cluster)).isPresent(),
                () -> probe(cluster, leaving, () -> connection.replicaSummaries(cluster)));
        return new ClusterSnapshot(
                cluster,
                readIf(
                        changesOwnedClients
                                || setsQuota
                                || raisesLevel
                                || (hasCharter && has(Action.CancelTimers.class)),
                        this::clients),
                readIf(setsQuota, new SettingsQueries(connection)::quotas),
                readIf(changesOwnedClients, this::grants),
                readIf(has(Action.SetLedgerBudget.class), this::ledgerBudgets),
                has(Action.Admit.class) || has(Action.RestoreIdentity.class)
                        ? new ReservationQueries(connection).read().map(AdminResult.Reservations::identities)
                        : Optional.empty(),
                readIf(has(Action.ChangeSettings.class), new SettingsQueries(connection)::read),
                replicas.filter(reports ->
                                reports.byId().size() >= cluster.quorum().weak())
                        .map(reports -> ClusterSnapshot.confirmedServices(
                                reports.byId().values().stream()
                                        .map(ReplicaSummary::serviceReport)
                                        .toList(),
                                cluster.quorum())),
                status.waitingPlan()
                        .flatMap(plan -> new PendingPlan(plan, cluster).proposal())
                        .filter(waiting ->
                                waiting.charterId().equals(cluster.charter().id()))
                        .map(ClusterSnapshot.Waiting::of),
                replicas);
    }

    /** Repeats the probe while the remaining replicas catch up with the ledger, because a busy replica often lags. */
    static ReplicaReports probe(
            ClusterConfig cluster, List<Integer> leaving, Supplier<Map<Integer, ReplicaSummary>> probe) {
        PollingBackoff poll = new PollingBackoff("interrupted while checking the ledgers. Nothing was changed");
        ReplicaReports reports = ReplicaReports.NONE;
        do {
            reports = reports.updated(probe.get(), cluster);
        } while (!leaving.isEmpty()
                && !reports.preserveLedger(cluster, leaving)
                && poll.awaitNextAttempt(CATCH_UP_TIMEOUT));
        return reports;
    }

    private List<ClusterSnapshot.Client> clients() {
        return connection.readRegistry().clients().stream()
                .map(client -> new ClusterSnapshot.Client(
                        client.id(), client.name(), client.owner(), client.rights(), client.active()))
                .toList();
    }

    private List<ClusterSnapshot.Grant> grants() {
        return new GrantQueries(connection)
                .list().stream().map(SnapshotReader::grant).toList();
    }

    private static ClusterSnapshot.Grant grant(GrantStatus status) {
        return new ClusterSnapshot.Grant(
                status.grant().organization(),
                status.grant().services(),
                status.grant().rights(),
                status.clients());
    }

    private Map<String, Long> ledgerBudgets() {
        return connection.ledgerBudgets().stream()
                .collect(Collectors.toMap(LedgerBudget::organization, LedgerBudget::bytesPerDay));
    }

    private boolean has(Class<? extends Action> type) {
        return actions.stream().anyMatch(type::isInstance);
    }

    private static <T> Optional<T> readIf(boolean isNeeded, Supplier<T> part) {
        return isNeeded ? Optional.of(part.get()) : Optional.empty();
    }
}

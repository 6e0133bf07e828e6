package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.AccessRisks.ALL_DATA;
import static io.pbft.client.admin.internal.review.AccessRisks.NEW_KEY;
import static io.pbft.client.admin.internal.review.Risk.Kind.AVAILABILITY;
import static io.pbft.client.admin.internal.review.Risk.Kind.DATA;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.HeapEstimate;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Reviews changes of the charter, the members, the parameters and the recovery schedule. */
final class EraRisks {
    private static final String REPLICA_KEY = "The holder of a replica's key or recovery key can copy" + ALL_DATA;

    private final ClusterSnapshot snapshot;
    private final ClusterConfig cluster;
    private final Findings findings;

    EraRisks(ClusterSnapshot snapshot, Findings findings) {
        this.snapshot = snapshot;
        this.cluster = snapshot.cluster();
        this.findings = findings;
    }

    void review(Action.Era action) {
        switch (action) {
            case Action.Admit admit -> reviewAdmission(admit.name());
            case Action.SetKeys set -> {
                findings.explain(NEW_KEY);
                findings.explain("The holder of these keys votes for " + set.name() + " and controls its clients.");
            }
            case Action.AddReplica add -> {
                findings.explain(NEW_KEY);
                findings.explain("Even before it is a member, replica "
                        + add.replica().id() + " of " + add.owner() + " copies" + ALL_DATA);
            }
            case Action.SetReplicaKey set -> reviewKey(set);
            case Action.SetRecoveryAgent _ -> {
                findings.explain(NEW_KEY);
                findings.explain("The holder of a recovery key can replace the key of its replica,"
                        + " and so controls that replica.");
                findings.explain(REPLICA_KEY);
            }
            // Only the result of these actions can be risky.
            case Action.Expel _,
                    Action.SetThreshold _,
                    Action.RemoveReplica _,
                    Action.MoveReplica _,
                    Action.SetParameter _,
                    Action.SetRecovery _,
                    Action.RemoveRecoveryAgent _ -> {}
        }
    }

    private void reviewAdmission(String name) {
        findings.explain(NEW_KEY);
        snapshot.identities()
                .map(all -> all.of(name))
                .filter(identity -> !identity.equals(name))
                .ifPresent(identity -> findings.note("Services will see " + name + " as " + identity
                        + ", because an earlier member had this name."
                        + " Only a later 'pbft org restore-identity' hands over that member's assets."));
    }

    private void reviewKey(Action.SetReplicaKey set) {
        findings.explain(NEW_KEY);
        findings.explain(REPLICA_KEY);
        snapshot.replicas()
                .map(reports -> reports.byId().get(set.id()))
                .filter(report -> !report.nextKey().equals(set.key().toString()))
                .ifPresent(_ -> findings.risk(
                        AVAILABILITY,
                        "Replica " + set.id() + " does not report the new key as its next key, and stops without it."
                                + " Ask its owner to check key.next.pem."));
    }

    /** Reviews the era that the actions start together, if they start one. */
    void reviewResult(List<Action> actions) {
        EraOutline.after(actions, cluster).ifPresent(after -> {
            compare(after);
            // The cancellation is the whole purpose of 'pbft member cancel'.
            boolean onlyCancels = actions.equals(
                    List.of(new Action.SetThreshold(cluster.charter().threshold())));
            snapshot.waiting()
                    .ifPresent(waiting -> findings.riskIf(!onlyCancels, AVAILABILITY, waiting.cancellation()));
            snapshot.replicas().ifPresent(reports -> {
                reviewHeaps(after, reports);
                reviewLedgers(after.departingLedgers(cluster), reports);
            });
        });
    }

    void reviewAdoption(EraConfig adopted) {
        compare(EraOutline.of(adopted));
        findings.explain("The administrators' keys stop working. Every later change needs a proposal.");
        findings.explain("The existing clients belong to no organization, so an expulsion does not revoke them.");
        findings.explain("Anyone who has had a copy of a replica's key or recovery key still controls that"
                + " replica. Rotate such keys.");
    }

    private void compare(EraOutline after) {
        List<Risk> accepted = StallRisks.of(EraOutline.of(EraConfig.of(cluster)));
        for (Risk risk : StallRisks.of(after)) {
            // A risk that was accepted earlier must not block unrelated changes.
            if (accepted.contains(risk)) {
                findings.explain(risk.text());
            } else {
                findings.risk(risk);
            }
        }
        if (after.replicas().size() <= 3 * cluster.quorum().faulty()) {
            findings.note("The cluster will tolerate fewer faulty replicas than it does now.");
        }
        if (after.parameters().hasLedger() && !cluster.parameters().hasLedger()) {
            findings.explain("The ledger cannot be disabled again, and grows on every replica until it is pruned.");
            findings.explain("The ledger retains deleted values, and lets every registered observer read" + ALL_DATA);
        }
        for (ReplicaInfo replica : after.replicas()) {
            if (after.schedule().periodSeconds() > 0 && !after.recovered().contains(replica.id())) {
                findings.explain("Replica " + replica.id() + " has no recovery agent, so "
                        + (after.schedule().keyLifetimeSeconds() > 0
                                ? "clients ignore its replies."
                                : "its key is not renewed."));
            }
        }
    }

    /** The reports count only if the change needs more heap, so a faulty replica cannot hold up any other change. */
    private void reviewHeaps(EraOutline after, ReplicaReports reports) {
        if (after.needsMoreHeapThan(cluster)) {
            new TreeMap<>(reports.byId())
                    .forEach((id, report) -> HeapEstimate.warning(
                                    after.parameters(), cluster.clients().size(), id, report.heapBytes())
                            .ifPresent(text -> findings.risk(AVAILABILITY, text)));
        }
    }

    private void reviewLedgers(List<Integer> leaving, ReplicaReports reports) {
        if (leaving.isEmpty()) {
            return;
        }
        String members = leaving.stream().map(id -> "replica " + id).collect(Collectors.joining(" and "));
        for (String deficit : reports.ledgerDeficits(cluster, leaving)) {
            findings.note(deficit + ". Keep the data directory of " + members
                    + " until you have verified a complete copy of the ledger elsewhere.");
        }
        if (!reports.preserveLedger(cluster, leaving)) {
            findings.risk(
                    DATA,
                    "Removing " + members + " could lose ledger entries, because fewer than "
                            + cluster.quorum().weak()
                            + " remaining replicas report a complete ledger. Wait until they have copied the entries,"
                            + " or check a copy elsewhere with 'pbft ledger verify'.");
        }
    }
}

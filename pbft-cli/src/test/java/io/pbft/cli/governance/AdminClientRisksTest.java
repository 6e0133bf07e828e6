package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.PruneMark;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.NewCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replaces replica 3 through the library after replicas 0 and 1 have pruned their ledgers. */
@Tag("slow")
class AdminClientRisksTest {
    @TempDir
    private Path dir;

    @Test
    void administratorMustAcceptThePossibleLossOfLedgerEntries() throws IOException {
        NewCluster.local(4)
                .withParameters(ProtocolParameters.builder().ledger(1).build())
                .in(dir);
        try (Replicas replicas = new Replicas();
                AdminClient admin = AdminClient.fromDirectory(dir)) {
            replicas.startFour(dir, KvStateMachine::new);
            markPruned(replicas, dir, 0);
            markPruned(replicas, dir, 1);
            ReplicaInfo joining = new ReplicaInfo(4, "127.0.0.1", 9, ClusterDirectory.placeholderKey());

            assertRefused(() -> admin.removeMember(3));
            assertRefused(() -> admin.replaceMember(3, joining));
            assertThat(admin.pendingMembers()).isEmpty();

            admin.acceptingRisks().replaceMember(3, joining);
            assertThat(admin.pendingMembers()).isPresent();
        }
    }

    @Test
    void submitterMustAcceptThePossibleLossOfLedgerEntries() throws Exception {
        try (FourFounders cluster = new FourFounders(dir);
                AdminClient admin =
                        new OrganizationDirectory(new ClusterDirectory(cluster.orgs.dir("acme"))).connect()) {
            Consortium orgs = cluster.orgs;
            Path file = orgs.propose("acme", "member replace 3 --public-key " + ClusterDirectory.placeholderKey());
            Proposal proposal = AwaitedProposal.read(file);
            List<Approval> approvals = Documents.approvals(
                    orgs.approve("proposal", file, "acme", "birch", "cedar"), file, proposal.signingPayload());
            markPruned(cluster.replicas, orgs.dir("acme"), 0);
            markPruned(cluster.replicas, orgs.dir("birch"), 1);

            assertRefused(() -> admin.submit(proposal, approvals));
            assertThat(admin.waitingProposal()).isEmpty();

            assertThat(admin.acceptingRisks().submit(proposal, approvals).pending())
                    .isTrue();
        }
    }

    private static void assertRefused(ThrowingCallable change) {
        assertThatThrownBy(change)
                .hasMessageContainingAll("could lose ledger entries", "acceptingRisks()")
                .isInstanceOfSatisfying(
                        AdminException.class,
                        e -> assertThat(e.reason()).isEqualTo(AdminException.Reason.RISK_NOT_ACCEPTED));
    }

    private static void markPruned(Replicas replicas, Path dir, int id) throws IOException {
        Path ledger = Files.createDirectories(dir.resolve("replica-" + id + "/ledger"));
        PruneMark mark = new PruneMark(LedgerLayout.SEGMENT_ENTRIES, LedgerLayout.SEGMENT_ENTRIES);
        new DiskLedgerFiles(ledger).replace(LedgerLayout.PRUNED, mark.encode());
        Eventually.holds(
                "the replica reports the mark",
                () -> replicas.status(id).ledger().prunedEntries() == mark.entries());
    }
}

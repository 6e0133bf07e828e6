package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.client.admin.internal.FreeText;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.SignedChanges;
import io.pbft.protocol.governance.Action;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutdatedReviewTest {
    @Test
    void planConflictsWithAnEraThatBeganAfterItsReview(@TempDir Path temp) throws Exception {
        try (CannedCluster cluster = new CannedCluster(CannedCluster.found(temp))) {
            cluster.startNextEra();

            assertThat(failureOfRemoval(cluster, 0)).isEqualTo(Reason.CONFLICT);
            // With a current review, the removal reaches the check of the signatures.
            assertThat(failureOfRemoval(cluster, 1)).isEqualTo(Reason.PROPOSAL_REQUIRED);
        }
    }

    private static Reason failureOfRemoval(CannedCluster cluster, long reviewedEra) {
        SignedChanges changes = new SignedChanges(
                cluster, new Reconfiguration.Listener() {}, new SignedChanges.NodeFiles() {}, new FreeText(), false);
        List<Action> removal = List.of(new Action.RemoveReplica(2));
        return catchThrowableOfType(AdminException.class, () -> changes.submit(removal, OptionalLong.of(reviewedEra)))
                .reason();
    }
}

package io.pbft.replica.core.viewchange;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/** Tests each rule of the view change (OSDI'99, section 4.4; TOCS'02, section 4.5). */
class PaperViewChangeTest {
    private final CoreHarness world = new CoreHarness(4);

    private void order(int first, int last) {
        for (int number = first; number <= last; number++) {
            world.submit(0, number, "op" + number, world.all());
            world.deliver();
        }
    }

    /** Crashes the primary of view 0 and waits until the backups request view 1. */
    private void thePrimaryDies() {
        world.crash(0);
        world.submit(1, 1, "next", 1, 2, 3);
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
    }

    private ViewChange viewChangeOf(int replica) {
        return world.node(replica).promises(Promise.SendViewChange.class).get(0).viewChange();
    }

    @Test
    @DisplayName("OSDI'99 4.4: n is the last stable checkpoint known to i, and C proves it")
    void aViewChangeProvesTheLastStableCheckpoint() {
        order(1, 6);
        thePrimaryDies();
        for (int replica = 1; replica < 4; replica++) {
            ViewChange viewChange = viewChangeOf(replica);
            assertThat(viewChange.view()).isEqualTo(1);
            assertThat(viewChange.stable().seq()).isEqualTo(4);
            assertThat(viewChange.stable().proof())
                    .hasSizeGreaterThanOrEqualTo(3)
                    .allMatch(vote -> vote.statement().seq() == 4)
                    .allMatch(vote ->
                            vote.statement().state().equals(viewChange.stable().state()));
        }
    }

    @Test
    @DisplayName("OSDI'99 4.4: P has a set for each request that prepared at i with a sequence number higher than n")
    void viewChangeContainsOnlyCertificatesAboveCheckpoint() {
        order(1, 6);
        // Every replica accepts the seventh request, but none prepares it.
        world.link = letter -> letter.from().isClient() || letter.message() instanceof ProposedBatch;
        order(7, 7);
        world.link = letter -> true;
        world.crash(0);
        world.inFlight.clear();
        thePrimaryLeavesUnheard();
        assertThat(viewChangeOf(2).prepared())
                .extracting(PreparedCertificate::seq)
                .containsExactly(5L, 6L);
    }

    /** Delivers only VIEW-CHANGEs, so that nothing prepares late. */
    private void thePrimaryLeavesUnheard() {
        world.link = letter -> CoreHarness.carries(letter, ViewChange.class);
        world.tick(world.ticks(world.parameters.requestTimeoutMillis()) + 2);
    }

    @Test
    @DisplayName("OSDI'99 4.4: replicas redo the protocol between min-s and max-s without re-executing")
    void executedBatchesAreAgreedAgainButNotReExecuted() {
        order(1, 6);
        thePrimaryDies();
        Signed<NewView> newView =
                world.node(2).promises(Promise.EnterView.class).get(0).newView();
        assertThat(newView.statement().prePrepares())
                .extracting(prePrepare -> prePrepare.statement().seq())
                .containsExactly(5L, 6L);
        for (int replica = 1; replica < 4; replica++) {
            CoreHarness.Node node = world.node(replica);
            assertThat(node.commits)
                    .filteredOn(vote -> vote.statement().view() == 1)
                    .extracting(vote -> vote.statement().seq())
                    .contains(5L, 6L);
            assertThat(node.executed).isEqualTo(List.of("op1", "op2", "op3", "op4", "op5", "op6", "next"));
        }
    }

    @Test
    @DisplayName("OSDI'99 4.4: the new primary continues at max-s + 1")
    void newRequestsFollowCarriedOverBatches() {
        order(1, 6);
        thePrimaryDies();
        assertThat(world.node(1).promises(Promise.SendPrePrepare.class))
                .extracting(propose -> propose.prePrepare().seq())
                .containsExactly(7L);
    }

    @Test
    @DisplayName("OSDI'99 4.4: the primary of v + 1 needs 2f VIEW-CHANGEs for v + 1 in addition to its own")
    void theNewPrimaryNeedsAQuorumForItsView() {
        world.link = letter -> letter.from().isClient();
        CheckpointCertificate start = CheckpointCertificate.GENESIS;
        world.receive(1, 3, world.viewChange(3, 2, start));
        world.receive(1, 2, world.viewChange(2, 1, start));
        assertThat(world.node(1).promises(Promise.SendViewChange.class)).hasSize(1);
        assertThat(world.node(1).promises(Promise.SendNewView.class))
                .as("the third VIEW-CHANGE is for a later view")
                .isEmpty();
        world.node(1).disk = false;
        world.receive(1, 0, world.viewChange(0, 1, start));
        Promise.SendNewView lead =
                world.node(1).promises(Promise.SendNewView.class).get(0);
        assertThat(lead.viewChanges())
                .extracting(vote -> vote.statement().replica())
                .containsExactly(0, 1, 2);
        assertThat(world.node(1).report().status())
                .as("in the view once the NEW-VIEW is durable")
                .isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        world.node(1).disk = true;
        world.persistNextPromise(world.node(1));
        assertThat(world.node(1).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
    }

    @Test
    @DisplayName("OSDI'99 4.4: a backup that enters a view prepares each message of O, and nothing else")
    void aBackupPreparesEachMessageOfO() {
        order(1, 6);
        thePrimaryDies();
        for (int backup = 2; backup < 4; backup++) {
            assertThat(world.node(backup).prepares)
                    .filteredOn(vote -> vote.statement().view() == 1)
                    .extracting(vote -> vote.statement().seq())
                    .containsExactly(5L, 6L, 7L);
        }
        assertThat(world.node(1).prepares)
                .as("the PRE-PREPARE is the primary's vote")
                .noneMatch(vote -> vote.statement().view() == 1);
    }
}

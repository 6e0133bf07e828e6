package io.pbft.simulator.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the rules of {@code spec/Boundary.tla}. Replica 4 replaces replica 3 at sequence number 4. */
class EraModelsTest {
    private static final long VIEW = 1L << 40;

    private final EraModels eras = new EraModels(4, 4, 8, "null", Set.of());

    private static ModelStep.EnterEra cross(int by, long base) {
        return new ModelStep.EnterEra(by, 1, VIEW, base, List.of(0, 1, 2, 4), 4, 8);
    }

    private void allowed(ModelStep step) {
        assertThat(eras.apply(step)).as(step.toString()).isNull();
        assertThat(eras.violatedInvariant(step)).as(step.toString()).isNull();
    }

    /** Commits four batches, which the replicas in {@code vouching} execute and checkpoint. */
    private void reachBoundary(int... vouching) {
        for (long seq = 1; seq <= 4; seq++) {
            allowed(new ModelStep.Propose(0, 0, seq, "a"));
            for (int backup : new int[] {1, 2}) {
                allowed(new ModelStep.Prepare(backup, 0, seq, "a"));
            }
            for (int replica : new int[] {0, 1, 2}) {
                allowed(new ModelStep.Commit(replica, 0, seq, "a"));
            }
            for (int replica : vouching) {
                allowed(new ModelStep.Execute(replica, seq, "a"));
            }
        }
        for (int replica : vouching) {
            allowed(new ModelStep.SendCheckpoint(replica, 4));
        }
    }

    @Test
    void newEraRequiresCheckpointQuorum() {
        reachBoundary(0, 1);
        assertThat(eras.apply(cross(0, 4)))
                .contains("no quorum has sent CHECKPOINTs for the era boundary at sequence number 4");
    }

    @Test
    void replicaInNewEraCannotVoteInOldEra() {
        reachBoundary(0, 1, 2);
        allowed(cross(0, 4));
        allowed(cross(1, 4));
        allowed(new ModelStep.Propose(0, VIEW, 5, "b"));
        allowed(new ModelStep.Prepare(1, VIEW, 5, "b"));
        assertThat(eras.apply(new ModelStep.Prepare(1, 0, 5, "b"))).contains("not in that view");
        // A lagging replica is still in the old era, which has no sequence numbers left.
        assertThat(eras.apply(new ModelStep.Prepare(2, 0, 5, "b"))).contains("the era ends at sequence number 4");
    }

    @Test
    void rejectsVotesBeyondTheBoundary() {
        reachBoundary(0, 1, 2);
        allowed(new ModelStep.Stabilize(0, 4));
        allowed(new ModelStep.Propose(0, 0, 5, "b"));
        assertThat(eras.apply(cross(1, 4))).contains("has voted for sequence number 5");
    }

    @Test
    void replicasMustAgreeOnMembersAndBoundary() {
        reachBoundary(0, 1, 2);
        allowed(cross(0, 4));
        allowed(cross(0, 4));
        assertThat(eras.apply(cross(1, 8))).contains("its peers started that era with a different");
        assertThat(eras.apply(cross(3, 4))).contains("not a member");
    }

    @Test
    void checkpointsAreAllowedOnlyAtIntervalsAndNullRequests() {
        for (long seq = 1; seq <= 2; seq++) {
            String batch = seq == 1 ? "a" : "null";
            allowed(new ModelStep.Propose(0, 0, seq, batch));
            allowed(new ModelStep.Prepare(1, 0, seq, batch));
            allowed(new ModelStep.Prepare(2, 0, seq, batch));
            for (int replica = 0; replica < 3; replica++) {
                allowed(new ModelStep.Commit(replica, 0, seq, batch));
            }
            allowed(new ModelStep.Execute(1, seq, batch));
        }
        assertThat(eras.apply(new ModelStep.SendCheckpoint(1, 1))).contains("no checkpoint is due");
        allowed(new ModelStep.SendCheckpoint(1, 2));
    }

    @Test
    void aNewMemberVotesOnceItHasTheState() {
        reachBoundary(0, 1, 2);
        allowed(cross(0, 4));
        allowed(cross(4, 4));
        allowed(new ModelStep.Restart(4, 0, 4, 0, 0, 4, 8, List.of()));
        allowed(new ModelStep.Propose(0, VIEW, 5, "b"));
        assertThat(eras.apply(new ModelStep.Prepare(4, VIEW, 5, "b"))).contains("lacks the state");
        allowed(new ModelStep.Install(4, 4));
        allowed(new ModelStep.Prepare(4, VIEW, 5, "b"));
    }
}

package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.Equivocation;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that backups obtain evidence against a primary that proposes different batches to different replicas. */
class PrimaryEquivocationTest {
    private final CoreHarness world = new CoreHarness(4);
    private final Batch one = world.batch("one");
    private final Batch two = world.batch("two");

    @BeforeEach
    void dropMessagesFromPrimary() {
        world.link = letter -> letter.from().isReplica() && letter.from().index() != 0;
    }

    private void alone() {
        world.link = letter -> letter.from().isClient();
    }

    /** Returns the PRE-PREPAREs without batches that {@code from} sent to {@code to}. */
    private List<Signed<PrePrepare>> shown(CoreHarness in, int from, int to) {
        return in.sent.stream()
                .filter(letter -> letter.from().equals(NodeId.replica(from)) && letter.to() == to)
                .filter(letter ->
                        letter.message() instanceof Signed<?> signed && signed.statement() instanceof PrePrepare)
                .map(letter -> ((Signed<?>) letter.message()).as(PrePrepare.class))
                .toList();
    }

    private static void proves(CoreHarness in, CoreHarness.Node holder, ProposedBatch first, ProposedBatch second) {
        assertThat(holder.effects(Effect.StoreEvidence.class))
                .as("of replica %d", holder.id)
                .hasSize(1);
        Effect.StoreEvidence accuse = holder.effects(Effect.StoreEvidence.class).get(0);
        assertThat(List.of(accuse.first(), accuse.second()))
                .containsExactlyInAnyOrder(first.prePrepare(), second.prePrepare());
        Equivocation evidence = new Equivocation(accuse.first(), accuse.second());
        assertThat(evidence.accused()).isEqualTo(NodeId.replica(0));
        assertThat(in.isEvidence(evidence)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 5, 7, 10})
    void backupsWithDifferentPrePreparesExchangeEvidence(int n) {
        CoreHarness other = new CoreHarness(n);
        other.link = world.link;
        ProposedBatch first = other.proposedBatch(0, 1, one);
        ProposedBatch second = other.proposedBatch(0, 1, two);
        for (int backup = 1; backup < n; backup++) {
            other.receive(backup, 0, backup == 1 ? first : second);
        }
        other.deliver();
        for (int backup = 1; backup < n; backup++) {
            proves(other, other.node(backup), first, second);
            for (int to = 1; to < n; to++) {
                assertThat(shown(other, backup, to)).hasSize((backup == 1) != (to == 1) ? 1 : 0);
            }
            assertThat(shown(other, backup, 0)).isEmpty();
        }
    }

    @Test
    void conflictingVotesReceivedBeforePrePrepareAreAnswered() {
        alone();
        world.receive(3, 1, world.prepare(1, 0, 1, two));
        world.receive(3, 2, world.commit(2, 0, 1, two));
        assertThat(shown(world, 3, 1)).isEmpty();
        ProposedBatch proposed = world.proposedBatch(0, 1, one);
        world.receive(3, 0, proposed);
        assertThat(shown(world, 3, 1)).containsExactly(proposed.prePrepare());
        assertThat(shown(world, 3, 2)).containsExactly(proposed.prePrepare());
    }

    @Test
    void prePrepareIsSentOncePerReplicaViewAndSequenceNumber() {
        alone();
        world.receive(3, 0, world.proposedBatch(0, 1, one));
        for (int round = 0; round < 5; round++) {
            world.receive(3, 1, world.prepare(1, 0, 1, two));
            world.receive(3, 1, world.commit(1, 0, 1, two));
            for (int view = 2; view <= 4; view++) {
                // Votes for later views evict those for this view, so that the repeated votes look new.
                world.receive(3, 1, world.commit(1, view, 1, two));
                world.receive(3, 1, world.prepare(1, view, 1, two));
            }
        }
        assertThat(shown(world, 3, 1)).hasSize(1);
        world.receive(3, 2, world.commit(2, 0, 1, two));
        assertThat(shown(world, 3, 2)).hasSize(1);
        for (int seq = 2; seq <= 100; seq++) {
            // Votes without a PRE-PREPARE or outside the window get no response.
            world.receive(3, 1, world.prepare(1, 0, seq, two));
        }
        assertThat(shown(world, 3, 1)).hasSize(1);
    }

    @Test
    void prePrepareIsNotSentToOrByPrimaryOrToSelf() {
        alone();
        world.receive(3, 0, world.proposedBatch(0, 1, one));
        world.receive(3, 0, world.commit(0, 0, 1, two));
        assertThat(shown(world, 3, 0)).isEmpty();
        // Simulates a second process with this replica's key.
        world.receive(3, 2, world.commit(3, 0, 1, two));
        assertThat(shown(world, 3, 3)).isEmpty();
        world.submit(0, 1, "three", 0);
        world.deliver();
        assertThat(world.node(0).promises(Promise.SendPrePrepare.class)).hasSize(1);
        world.receive(0, 1, world.prepare(1, 0, 1, two));
        assertThat(shown(world, 0, 1)).isEmpty();
    }

    @Test
    void prePrepareWithoutBatchIsNotAccepted() {
        alone();
        ProposedBatch proposed = world.proposedBatch(0, 1, one);
        world.receive(3, 2, proposed.prePrepare());
        assertThat(world.node(3).report().logSlots()).isZero();
        world.receive(3, 1, world.prepare(1, 0, 1, one));
        world.receive(3, 2, world.prepare(2, 0, 1, one));
        world.receive(3, 0, proposed.prePrepare());
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).isEmpty();
        assertThat(world.node(3).promises(Promise.SendCommit.class)).isEmpty();
        assertThat(world.node(3).report().ignoredMessages()).containsEntry("PRE-PREPARE without its batch", 2L);
        world.receive(3, 0, proposed);
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(1);
        assertThat(world.node(3).promises(Promise.SendCommit.class)).hasSize(1);
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).isEmpty();
    }

    @Test
    void differentViewOrSequenceNumberIsNotEquivocation() {
        alone();
        world.receive(3, 0, world.proposedBatch(0, 1, one));
        world.receive(3, 0, world.proposedBatch(0, 2, two));
        world.receive(3, 2, world.proposedBatch(0, 1, one).prePrepare());
        world.receive(3, 2, world.proposedBatch(0, 2, two).prePrepare());
        world.receive(3, 2, world.proposedBatch(1, 1, two).prePrepare());
        world.receive(3, 2, world.proposedBatch(4, 1, two).prePrepare());
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).isEmpty();
        world.receive(3, 2, world.proposedBatch(0, 2, one).prePrepare());
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    @Test
    void equivocationIsDetectedAcrossRestart() {
        alone();
        ProposedBatch first = world.proposedBatch(0, 1, one);
        ProposedBatch second = world.proposedBatch(0, 1, two);
        world.receive(3, 0, first);
        world.crash(3);
        world.restart(3);
        world.receive(3, 2, second.prePrepare());
        proves(world, world.node(3), first, second);
    }
}

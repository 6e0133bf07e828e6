package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Proposal;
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

    private static void proves(CoreHarness in, CoreHarness.Node holder, Proposal first, Proposal second) {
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
    void backupsWithDifferentProposalsExchangeEvidence(int n) {
        CoreHarness other = new CoreHarness(n);
        other.link = world.link;
        Proposal first = other.proposal(0, 1, one);
        Proposal second = other.proposal(0, 1, two);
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
        Proposal proposal = world.proposal(0, 1, one);
        world.receive(3, 0, proposal);
        assertThat(shown(world, 3, 1)).containsExactly(proposal.prePrepare());
        assertThat(shown(world, 3, 2)).containsExactly(proposal.prePrepare());
    }

    @Test
    void prePrepareIsSentOncePerReplicaViewAndSequenceNumber() {
        alone();
        world.receive(3, 0, world.proposal(0, 1, one));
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
            // Votes without a proposal or outside the window get no response.
            world.receive(3, 1, world.prepare(1, 0, seq, two));
        }
        assertThat(shown(world, 3, 1)).hasSize(1);
    }

    @Test
    void prePrepareIsNotSentToOrByPrimaryOrToSelf() {
        alone();
        world.receive(3, 0, world.proposal(0, 1, one));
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
    void prePrepareWithoutBatchIsNotAProposal() {
        alone();
        Proposal proposal = world.proposal(0, 1, one);
        world.receive(3, 2, proposal.prePrepare());
        assertThat(world.node(3).report().logSlots()).isZero();
        world.receive(3, 1, world.prepare(1, 0, 1, one));
        world.receive(3, 2, world.prepare(2, 0, 1, one));
        world.receive(3, 0, proposal.prePrepare());
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).isEmpty();
        assertThat(world.node(3).promises(Promise.SendCommit.class)).isEmpty();
        assertThat(world.node(3).report().ignoredMessages()).containsEntry("PRE-PREPARE without its batch", 2L);
        world.receive(3, 0, proposal);
        assertThat(world.node(3).promises(Promise.SendPrepare.class)).hasSize(1);
        assertThat(world.node(3).promises(Promise.SendCommit.class)).hasSize(1);
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).isEmpty();
    }

    @Test
    void differentViewOrSequenceNumberIsNotEquivocation() {
        alone();
        world.receive(3, 0, world.proposal(0, 1, one));
        world.receive(3, 0, world.proposal(0, 2, two));
        world.receive(3, 2, world.proposal(0, 1, one).prePrepare());
        world.receive(3, 2, world.proposal(0, 2, two).prePrepare());
        world.receive(3, 2, world.proposal(1, 1, two).prePrepare());
        world.receive(3, 2, world.proposal(4, 1, two).prePrepare());
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).isEmpty();
        world.receive(3, 2, world.proposal(0, 2, one).prePrepare());
        assertThat(world.node(3).effects(Effect.StoreEvidence.class)).hasSize(1);
    }

    @Test
    void equivocationIsDetectedAcrossRestart() {
        alone();
        Proposal first = world.proposal(0, 1, one);
        Proposal second = world.proposal(0, 1, two);
        world.receive(3, 0, first);
        world.crash(3);
        world.restart(3);
        world.receive(3, 2, second.prePrepare());
        proves(world, world.node(3), first, second);
    }
}

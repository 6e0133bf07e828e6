package io.pbft.replica.core.viewchange;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Tests a Byzantine replica that reports a prepared certificate in every view change but withholds the batch, which no
 * other replica still has (rule: withheld batches). This can happen if votes are lost and a later view proposes a
 * different batch for the same sequence number.
 */
class WithheldBatchTest {
    private static final CheckpointCertificate START = CheckpointCertificate.GENESIS;

    private final CoreHarness world = new CoreHarness(4);
    private PreparedCertificate certificate;

    /**
     * Prepares a batch in view 0 on {@code liar} only. View 1 then proposes a different batch for that sequence number,
     * which never prepares but makes the correct replicas discard the first batch.
     */
    private void onlyHeldBy(int liar) {
        world.node(liar).up = false;
        world.link = letter -> !CoreHarness.carries(letter, Prepare.class);
        Batch withheld = world.batch("withheld");
        if (liar == 0) {
            for (int id = 1; id < 4; id++) {
                world.receive(id, 0, world.proposedBatch(0, 1, withheld));
            }
        } else {
            world.submit(7, 1, "withheld", 0);
            world.deliver();
            withheld =
                    world.node(0).promises(Promise.SendPrePrepare.class).get(0).batch();
        }
        certificate = world.preparedCertificate(0, 1, withheld);
        world.submit(1, 1, "wanted", world.all());
        world.deliver();
        int ticks = 0;
        while (world.node(3).report().view() < 1
                || !world.node(3).report().status().equals(ReplicaReport.Status.NORMAL)) {
            world.tick(1);
            assertThat(ticks++).isLessThan(2_000);
        }
        for (CoreHarness.Node node : world.nodes) {
            if (node.up) {
                assertThat(node.report().view()).isEqualTo(1);
                assertThat(node.prepared).isEmpty();
            }
        }
    }

    private void assertCorrectReplicasExecutedRequest() {
        for (CoreHarness.Node node : world.nodes) {
            if (node.up) {
                assertThat(node.executed).as("replica %d", node.id).contains("wanted");
            }
        }
    }

    @Test
    void newPrimaryChoosesQuorumWithoutWithheldBatch() {
        onlyHeldBy(0);
        long shown = 1;
        for (int ticks = 0; ticks < 20_000 && !world.node(1).executed.contains("wanted"); ticks++) {
            long next = world.node(3).report().view() + 1;
            // The Byzantine replica sends its VIEW-CHANGE early, and only to each new primary.
            for (long view = shown + 1; view <= next; view++) {
                if (view % 4 != 0) {
                    world.receive((int) (view % 4), 0, world.viewChange(0, view, START, certificate));
                }
            }
            shown = Math.max(shown, next);
            // Votes arrive again once view 1 has failed.
            boolean lost = next <= 2;
            world.link = letter -> !lost || !CoreHarness.carries(letter, Prepare.class);
            world.tick(1);
        }
        assertCorrectReplicasExecutedRequest();
    }

    @Test
    void waitForBatchesOfNewViewTimesOut() {
        onlyHeldBy(2);
        // The VIEW-CHANGEs of replicas 0 and 3 reach only replica 1 and the Byzantine primary of view 2.
        world.link = letter -> letter.to() == 1 && !CoreHarness.carries(letter, Prepare.class);
        int ticks = 0;
        while (world.nodes.stream().anyMatch(node -> node.up && node.report().view() < 2)) {
            world.tick(1);
            assertThat(ticks++).isLessThan(2_000);
        }
        List<Signed<ViewChange>> v = List.of(
                world.node(0).viewChange.orElseThrow(),
                world.node(1).viewChange.orElseThrow(),
                world.viewChange(2, 2, START, certificate));
        for (CoreHarness.Node node : world.nodes) {
            if (node.up) {
                assertThat(node.report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
                world.receive(node.id, 2, world.newView(2, v, 1, certificate.digest()));
            }
        }
        world.link = letter -> true;
        world.tick(4 * world.ticks(world.parameters.viewChangeTimeoutMaxMillis()));
        assertCorrectReplicasExecutedRequest();
    }

    private static List<Digest> askedBy(CoreHarness.Node node) {
        return node.effects(Effect.Send.class).stream()
                .filter(send -> send.message() instanceof BatchFetch)
                .flatMap(send -> ((BatchFetch) send.message()).digests().stream())
                .toList();
    }

    @Test
    void missingBatchesOfAllCandidateQuorumsAreRequested() {
        world.link = letter -> false;
        Batch held = world.batch("held by one correct replica");
        world.receive(1, 0, world.viewChange(0, 1, START, world.preparedCertificate(0, 1, world.batch("withheld"))));
        world.receive(1, 2, world.viewChange(2, 1, START));
        world.receive(1, 3, world.viewChange(3, 1, START, world.preparedCertificate(0, 2, held)));
        assertThat(world.node(1).promises(Promise.SendNewView.class)).isEmpty();
        assertThat(askedBy(world.node(1))).contains(Codec.digest(held));
        world.receive(1, 3, new BatchBody(held));
        assertThat(world.node(1).promises(Promise.SendNewView.class)).hasSize(1);
        assertThat(world.node(1).promises(Promise.SendNewView.class).get(0).viewChanges())
                .extracting(vote -> vote.statement().replica())
                .containsExactly(1, 2, 3);
    }

    @Test
    void withheldBatchesDoNotBlockOtherFetches() {
        int many = 3 * Limits.FETCH_BATCHES_MAX;
        CoreHarness wide = new CoreHarness(
                4,
                new ProtocolParameters(
                        100,
                        400,
                        4,
                        100,
                        1 << 20,
                        10,
                        500,
                        100,
                        2_000,
                        500,
                        8_000,
                        100,
                        5_000,
                        64,
                        4,
                        1 << 20,
                        0,
                        0,
                        ProtocolParameters.NO_PREFERRED_PRIMARY));
        wide.link = letter -> false;
        PreparedCertificate[] shown = new PreparedCertificate[many];
        for (int i = 0; i < many; i++) {
            shown[i] = wide.preparedCertificate(0, i + 1, wide.batch("withheld " + i));
        }
        wide.receive(1, 0, wide.viewChange(0, 1, START, shown));
        wide.receive(1, 2, wide.viewChange(2, 1, START, shown[0]));
        wide.tick(4 * wide.ticks(wide.parameters.statusIntervalMillis()));
        assertThat(wide.node(1).report().view()).isEqualTo(1);
        assertThat(new TreeSet<>(askedBy(wide.node(1)))).hasSize(many);
    }

    @Test
    void viewChangesForLaterViewsTriggerNoRepeatedFetch() {
        world.link = letter -> false;
        Batch held = world.batch("held by one correct replica");
        world.receive(1, 0, world.viewChange(0, 1, START));
        world.receive(1, 2, world.viewChange(2, 1, START, world.preparedCertificate(0, 1, held)));
        world.receive(1, 3, world.viewChange(3, 1, START, world.preparedCertificate(0, 1, held)));
        assertThat(world.node(1).report().status()).isEqualTo(ReplicaReport.Status.VIEW_CHANGE);
        List<Digest> asked = askedBy(world.node(1));
        assertThat(asked).isNotEmpty().containsOnly(Codec.digest(held));
        for (long view = 2; view < 10; view++) {
            world.receive(1, 0, world.viewChange(0, view, START));
        }
        assertThat(askedBy(world.node(1))).isEqualTo(asked);
        world.receive(1, 3, new BatchBody(held));
        assertThat(world.node(1).report().view()).isEqualTo(1);
    }
}

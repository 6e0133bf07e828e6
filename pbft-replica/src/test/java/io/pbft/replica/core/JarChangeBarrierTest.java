package io.pbft.replica.core;

import static io.pbft.replica.core.ReconfigurableCluster.ADMIN;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Backups excuse the wait for a checkpoint, so a primary must not be able to cause one for each batch. */
class JarChangeBarrierTest {
    private static final JarVersion JAR = new JarVersion("log", 1, Digest.of(Bytes.utf8("jar")));

    private final CoreHarness world = new ReconfigurableCluster().world;
    private final Signer administrator = ReconfigurableCluster.signer(world, "client " + ADMIN);
    private StoredSettings settings =
            StoredSettings.initial(Digest.ZERO, List.of()).withLevelAtLeast(7);

    @Test
    void outdatedJarChangeCausesNoCheckpoint() {
        orderChangeThatIsAlreadyActive(7);

        assertCheckpoints(2, List.of());
    }

    /** A replica of release 0.9.0 waits for this checkpoint. */
    @Test
    void outdatedJarChangeCausesACheckpointAtLevel6() {
        orderChangeThatIsAlreadyActive(6);

        assertCheckpoints(2, List.of(1L));
    }

    private void orderChangeThatIsAlreadyActive(int level) {
        settings = StoredSettings.initial(Digest.ZERO, List.of(JAR)).withLevelAtLeast(level);
        order(1, Batch.NULL);
        order(2, jarChangeSignedBy(administrator));
    }

    @Test
    void replayedJarChangeCausesNoFurtherCheckpoint() {
        order(1, Batch.NULL);
        order(2, jarChangeSignedBy(administrator));
        order(3, jarChangeSignedBy(administrator));

        assertCheckpoints(3, List.of(1L));
    }

    @Test
    void jarChangeWithAForeignKeyCausesNoCheckpoint() {
        order(1, Batch.NULL);
        order(2, jarChangeSignedBy(ReconfigurableCluster.signer(world, "primary")));

        assertCheckpoints(2, List.of());
    }

    private void assertCheckpoints(long lastExecuted, List<Long> seqs) {
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(lastExecuted);
        assertThat(world.node(1).snapshots.keySet()).containsExactlyElementsOf(seqs);
    }

    private Batch jarChangeSignedBy(Signer sender) {
        JarChange change = new JarChange(new Action.ChangeJar(JAR, Digest.ZERO), Long.MAX_VALUE);
        Bytes operation =
                change.approve(CoreHarness.CLUSTER, List.of(administrator)).encode();
        Request request = new Request(ADMIN, CoreHarness.EPOCH, 1, 1, -1, List.of(operation));
        Sealer sealer = new Sealer(CoreHarness.CLUSTER, NodeId.client(ADMIN), sender);
        return new Batch(world.wallMillis, List.of(sealer.seal(request).message()), List.of(sender.publicKey()));
    }

    /** Plays the primary of a cluster whose jar does not confirm outcomes. */
    private void order(long seq, Batch batch) {
        world.crash(0);
        for (int backup = 1; backup < 4; backup++) {
            world.step(backup, new Input.UnconfirmedState(seq - 1, settings));
        }
        world.post(0, world.proposedBatch(0, seq, batch));
        world.deliver();
    }
}

package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.service.Service;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a cluster that cannot confirm its last batch, because its outcomes split two against two. */
class UnconfirmedBatchTest {
    private static final Bytes PREFIX = Service.prefix(RepairCluster.SERVICE);

    private boolean splits;
    private final RepairCluster cluster = new RepairCluster(
            "--seed 1",
            FeatureLevel.NEWEST,
            (version, node) -> new RandomService(() -> splits && node.compareTo("r2") < 0, () -> {}));

    private long write(String payload) {
        return cluster.submit(0, "client", PREFIX.concat(Bytes.utf8(payload)));
    }

    private ReplyLeaf confirmOneWrite() {
        cluster.start(0);
        ReplyLeaf reply = cluster.await(write("confirmed"));
        cluster.sleep(100);
        splits = true;
        return reply;
    }

    private List<ReadReply> read(boolean upToDate) {
        cluster.readReplies.clear();
        cluster.send(0, new ReadRequest(1, upToDate, true, PREFIX, 0));
        cluster.sleep(500);
        return cluster.readReplies;
    }

    @Test
    @Tag("slow")
    void noFurtherBatchPreparesAfterRestarts() {
        assertThat(LongStream.rangeClosed(1, Long.getLong("pause.seeds", 6)).mapToObj(PauseScenario::firstViolation))
                .containsOnly("");
    }

    @Test
    void onlyStaleReadsAreAnsweredFromTheConfirmedState() {
        ReplyLeaf confirmed = confirmOneWrite();
        write("split");
        cluster.sleep(2_000);
        cluster.stop(0);
        cluster.stop(3);

        assertThat(read(false)).hasSize(2).allSatisfy(reply -> {
            assertThat(reply.result()).contains(Bytes.utf8("confirmed: |"));
            assertThat(reply.seq()).isEqualTo(confirmed.seq());
            assertThat(reply.timeMillis()).isEqualTo(confirmed.timeMillis());
        });
        assertThat(read(true)).isEmpty();
        assertThat(cluster.refusals).isEmpty();
    }

    @Test
    void staleReadDoesNotRunAJarWhoseActivationIsUnconfirmed() {
        confirmOneWrite();
        cluster.propose(new Action.ChangeJar(
                cluster.jar(2, "").version(), cluster.jar(1, "").version().digest()));
        cluster.sleep(2L * cluster.genesis.parameters().statusIntervalMillis());

        assertThat(read(false)).isEmpty();
        assertThat(cluster.refusals).isEmpty();

        cluster.sleep(1_000);
        assertThat(read(false)).isEmpty();
        assertThat(cluster.refusals).hasSize(3).containsOnly(Refusal.ofRead(1));
    }

    @Test
    void staleReadIsRefusedIfARollbackCannotCatchUp() {
        long seq = confirmOneWrite().seq();
        splits = false;
        while (seq < cluster.genesis.parameters().checkpointInterval() - 1) {
            seq = cluster.await(write("more")).seq();
        }
        cluster.sleep(100);
        splits = true;
        write("split at a checkpoint");
        cluster.sleep(500);
        IntStream.range(0, 4).forEach(cluster::stop);
        List.of(1, 2).forEach(cluster::restart);
        cluster.sleep(2_000);

        assertThat(read(false)).isEmpty();
        assertThat(cluster.refusals).hasSize(2).containsOnly(Refusal.ofRead(1));
    }
}

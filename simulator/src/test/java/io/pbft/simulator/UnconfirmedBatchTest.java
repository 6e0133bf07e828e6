package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.service.Service;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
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

    private Set<Long> orderedSeqs() {
        return RepairCluster.CORRECT.stream()
                .flatMap(id -> cluster.replicas.get(id).journalDisk().entries().stream())
                .filter(entry -> entry.kind() == JournalEntry.Kind.OUTCOME)
                .map(JournalEntry::seq)
                .collect(Collectors.toSet());
    }

    /** An approved repair would not list such a batch. */
    @Test
    void restartedPrimaryOrdersNoFurtherBatch() {
        confirmOneWrite();
        write("split");
        cluster.sleep(2_000);
        Set<Long> ordered = orderedSeqs();
        write("waiting");

        for (int round = 0; round < 3; round++) {
            IntStream.range(0, 4).forEach(cluster::stop);
            IntStream.range(0, 4).forEach(cluster::restart);
            cluster.sleep(3_000);
        }

        assertThat(orderedSeqs()).isEqualTo(ordered);
    }

    @Test
    void onlyStaleReadsAreAnsweredFromTheConfirmedState() {
        ReplyLeaf confirmed = confirmOneWrite();
        write("split");
        cluster.sleep(500);
        cluster.stop(0);
        cluster.stop(3);

        assertThat(read(false)).hasSize(2).allSatisfy(reply -> {
            assertThat(reply.result()).contains(Bytes.utf8("confirmed: |"));
            assertThat(reply.seq()).isEqualTo(confirmed.seq());
            assertThat(reply.timeMillis()).isEqualTo(confirmed.timeMillis());
        });
        assertThat(read(true)).isEmpty();
    }

    @Test
    void staleReadDoesNotRunAJarWhoseActivationIsUnconfirmed() {
        confirmOneWrite();
        cluster.propose(new Action.ChangeJar(
                cluster.jar(2, "").version(), cluster.jar(1, "").version().digest()));
        cluster.sleep(500);

        assertThat(read(false)).isEmpty();
    }
}

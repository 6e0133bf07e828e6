package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the counters of the etcd and ZooKeeper services if the backup of a restored cluster had never used them. */
class FirstUseAfterRestoreTest {
    private static final long NOW = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();
    private static final long HOUR_MILLIS = 3_600_000;
    private static final long RESTORED_SEQ = Predecessor.firstUnusedSeq(NOW);
    private static final long FIRST_ZXID = 1L << 32;

    private ClusterConfig created;

    @BeforeEach
    void createCluster(@TempDir Path directory) {
        created = NewCluster.local(4).in(directory);
    }

    @Test
    void countersExceedThoseOfTheOriginalClusterAndOfAnEarlierRestore() {
        Replica original = new Replica(created, 1, NOW - HOUR_MILLIS);
        Replica restored = new Replica(created, RESTORED_SEQ, NOW);
        Replica restoredAgain = new Replica(created, Predecessor.firstUnusedSeq(NOW + HOUR_MILLIS), NOW + HOUR_MILLIS);
        long hourOfWrites = 3_600 * 20_000L;
        assertThat(restored.revision()).isGreaterThan(original.revision() + hourOfWrites);
        assertThat(restored.zxid()).isGreaterThan(original.zxid() + hourOfWrites);
        assertThat(restoredAgain.revision()).isGreaterThan(restored.revision() + hourOfWrites);
        assertThat(restoredAgain.zxid()).isGreaterThan(restored.zxid() + hourOfWrites);
    }

    @Test
    void countersJumpOnlyOnce() {
        Replica restored = new Replica(created, RESTORED_SEQ, NOW);
        assertThat(restored.revision()).isEqualTo(restored.revision());
        assertThat(restored.zxid()).isEqualTo(restored.zxid());
    }

    @Test
    void treeStartsWithTheSameNodesAsInANewCluster() {
        assertThat(new Replica(created, RESTORED_SEQ, NOW).treeKeys())
                .isEqualTo(new Replica(created, 1, NOW).treeKeys());
    }

    @Test
    void newClusterAndRestoreOfRelease090StartAtTheUsualCounters() {
        ClusterConfig older = new ClusterConfig(
                ClusterIds.withGeneration(created.clusterId(), 6),
                created.replicas(),
                created.clients(),
                created.parameters());
        for (Replica replica : List.of(new Replica(created, 1, NOW), new Replica(older, RESTORED_SEQ, NOW))) {
            assertThat(replica.revision()).isEqualTo(1);
            assertThat(replica.zxid()).isEqualTo(FIRST_ZXID);
        }
    }

    /** Executes operations on an initially empty state, from the given sequence number on. */
    private static final class Replica {
        private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        private final StateMachine machine;
        private final long timeMillis;
        private long seq;

        Replica(ClusterConfig cluster, long seq, long timeMillis) {
            this.machine = BuiltInServices.of(cluster);
            this.seq = seq;
            this.timeMillis = timeMillis;
        }

        private Bytes apply(String service, Bytes request) {
            Operation operation = Operation.of(Service.prefix(service).concat(request));
            return machine.apply(operation.withSeq(seq++).withTimeMillis(timeMillis), state);
        }

        long revision() {
            Bytes heartbeat = Command.encodeBatch(List.of(CallCodec.encode(new Call.Heartbeat(1, 0))));
            List<Result> results = ResultCodec.decode(apply(EtcdMachine.SERVICE, heartbeat));
            return ((Result.StoreStatus) results.get(0)).revision();
        }

        long zxid() {
            Bytes result = apply(TreeRequest.SERVICE, new TreeRequest.Beat(1, 0).encode());
            return TreeResult.WriteResult.decode(result).zxid();
        }

        List<Bytes> treeKeys() {
            zxid();
            Bytes page = apply(TreeRequest.SERVICE, new TreeRequest.Entries(Bytes.EMPTY).encode());
            return TreeResult.Page.decode(page).entries().stream()
                    .map(StateView.Entry::key)
                    .toList();
        }
    }
}

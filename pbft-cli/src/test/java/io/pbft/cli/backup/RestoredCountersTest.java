package io.pbft.cli.backup;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.Services;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a restored cluster reissues no etcd revisions or ZooKeeper zxids, whichever program hosts these services.
 */
class RestoredCountersTest {
    private static final long RESTORED_SEQ = Predecessor.firstUnusedSeq(System.currentTimeMillis());
    private static final Counters USUAL = new Counters(1, 1L << 32);

    @TempDir
    private Path temp;

    private record Counters(long revision, long zxid) {
        static Counters read(UnaryOperator<Bytes> cluster) {
            return read(cluster, 1);
        }

        /** Sends a heartbeat to each service, which counts as its use. */
        static Counters read(UnaryOperator<Bytes> cluster, long frontEnd) {
            Bytes heartbeat = Command.encodeBatch(List.of(CallCodec.encode(new Call.Heartbeat(frontEnd, 0))));
            Bytes etcd = cluster.apply(Service.prefix(EtcdMachine.SERVICE).concat(heartbeat));
            Bytes tree = cluster.apply(toTree(new TreeRequest.Beat(frontEnd, 0)));
            return new Counters(
                    ((Result.StoreStatus) ResultCodec.decode(etcd).getFirst()).revision(),
                    TreeResult.WriteResult.decode(tree).zxid());
        }
    }

    @Tag("slow")
    @Timeout(120)
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void countersOfEmbeddedReplicasJump(boolean isUsedBeforeBackup) {
        Path old = temp.resolve("old");
        Path backup = temp.resolve("backup");
        Path restored = temp.resolve("restored");
        ClusterFixture.create(old, 1);
        try (Replicas replicas = new Replicas()) {
            replicas.startFour(old, RestoredCountersTest::embedded);
            if (isUsedBeforeBackup) {
                assertThat(countersOf(old, 1)).isEqualTo(USUAL);
            }
            run("put", "--dir", old, "key", "value");
            run("backup", "--dir", old, backup);
            replicas.stopAll();

            int port = ClusterFixture.reserveFourPorts();
            run("restore", "--dir", restored, "--base-port", port, "--config", old.resolve("cluster.json"), backup);
            replicas.startFour(restored, RestoredCountersTest::embedded);

            Counters counters = countersOf(restored, 2);
            assertThat(counters.revision()).isGreaterThan(USUAL.revision() + 1_000_000_000);
            assertThat(counters.zxid()).isGreaterThan(USUAL.zxid() + 1_000_000_000);
        }
    }

    @Test
    void countersJumpOnceInEveryBuild() {
        StateMachine earlierVersions = Services.of(new KvStateMachine())
                .with(EtcdMachine.SERVICE, EtcdMachine.version2())
                .with(TreeRequest.SERVICE, new TreeMachine());
        for (StateMachine machine :
                List.of(BuiltInServices.of(NewCluster.local(4).in(temp)), embedded(), earlierVersions)) {
            UnaryOperator<Bytes> restored = replica(7, RESTORED_SEQ, machine);
            Counters first = Counters.read(restored);
            assertThat(first.revision()).isGreaterThan(USUAL.revision());
            assertThat(first.zxid()).isGreaterThan(USUAL.zxid());
            assertThat(Counters.read(restored, 2)).isEqualTo(first);
        }
    }

    @Test
    void treeStartsWithTheSameNodesAsInANewCluster() {
        assertThat(treeKeys(replica(7, RESTORED_SEQ, embedded()))).isEqualTo(treeKeys(replica(7, 1, embedded())));
    }

    @Test
    void newClusterAndRestoreOfRelease090StartAtTheUsualCounters() {
        assertThat(Counters.read(replica(7, 1, embedded()))).isEqualTo(USUAL);
        assertThat(Counters.read(replica(6, RESTORED_SEQ, embedded()))).isEqualTo(USUAL);
    }

    private static StateMachine embedded() {
        return Services.of(new KvStateMachine())
                .with(EtcdMachine.SERVICE, new EtcdMachine())
                .with(TreeRequest.SERVICE, TreeMachine.version2());
    }

    private static Counters countersOf(Path dir, long frontEnd) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            return Counters.read(operation -> client.call(operation).result(), frontEnd);
        }
    }

    /** Returns a function that executes operations on an initially empty state, after the given sequence number. */
    private static UnaryOperator<Bytes> replica(int generation, long seq, StateMachine machine) {
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        store.takeCheckpoint(seq, Map.of(), _ -> {});
        ActivationTrial replica = new ActivationTrial(
                ClusterIds.withGeneration(Digest.ZERO, generation), List.of(), List.of("acme"), store, machine);
        return operation -> replica.apply(operation).result().content();
    }

    private static List<Bytes> treeKeys(UnaryOperator<Bytes> replica) {
        var _ = replica.apply(toTree(new TreeRequest.Beat(1, 0)));
        return TreeResult.Page.decode(replica.apply(toTree(new TreeRequest.Entries(Bytes.EMPTY)))).entries().stream()
                .map(StateView.Entry::key)
                .toList();
    }

    private static Bytes toTree(TreeRequest request) {
        return Service.prefix(TreeRequest.SERVICE).concat(request.encode());
    }
}

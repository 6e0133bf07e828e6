package io.pbft.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EtcdRestoreMigrationTest {
    private static final Digest CLUSTER = ClusterIds.withGeneration(Digest.ZERO);

    private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();

    /** Sends a heartbeat to a build that contains only one version. */
    private Result.StoreStatus beat(int version) {
        EtcdMachine machine = version == 2 ? EtcdMachine.version2() : new EtcdMachine();
        Bytes command = Command.encodeBatch(List.of(CallCodec.encode(new Call.Heartbeat(1, 0))));
        Bytes result = Services.of(new KvStateMachine())
                .with(EtcdMachine.SERVICE, Releases.of(EtcdMachine.SERVICE, version, machine))
                .apply(Operation.of(Service.prefix(EtcdMachine.SERVICE).concat(command)), state);
        return (Result.StoreStatus) ResultCodec.decode(result).get(0);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void revisionAdvancesAndHistoryIsCompacted(int version) {
        beat(version);
        long revision = EtcdRestoreMigration.apply(state, CLUSTER, true, System.currentTimeMillis())
                .orElseThrow();
        assertThat(revision).isGreaterThan(1_000_000_000);
        assertThat(beat(3)).extracting("revision", "compactRevision").containsOnly(revision);
    }

    @Test
    void keptRevisionStillRunsInANewCluster() {
        beat(2);
        assertThat(EtcdRestoreMigration.apply(state, CLUSTER, false, System.currentTimeMillis()))
                .isEmpty();
        assertThat(beat(3)).extracting("revision", "compactRevision").containsExactly(1L, -1L);
    }

    @Test
    void revisionWithoutAVersionAdvancesFromGeneration7() {
        Bytes command = Command.encodeBatch(List.of(CallCodec.encode(new Call.Heartbeat(1, 0))));
        Services.migration(EtcdMachine.SERVICE, own -> new EtcdMachine().apply(Operation.of(command), own))
                .accept(state);
        assertThat(EtcdRestoreMigration.apply(state, ClusterIds.withGeneration(CLUSTER, 6), true, 0))
                .isEmpty();
        assertThat(EtcdRestoreMigration.apply(state, CLUSTER, true, 0)).hasValue(1_000_000_001);
    }

    @Test
    void differentServiceOfTheSameNameIsUnchanged() {
        Bytes key = Service.prefix(EtcdMachine.SERVICE).concat(Bytes.utf8("m"));
        Bytes value = Bytes.utf8("text".repeat(100));
        state.put(key, value);
        assertThat(EtcdRestoreMigration.apply(state, CLUSTER, true, 0)).isEmpty();
        assertThat(state.get(key)).contains(value);
    }

    @Test
    void stateWithoutEtcdIsUnchanged() {
        assertThat(EtcdRestoreMigration.apply(state, CLUSTER, true, System.currentTimeMillis()))
                .isEmpty();
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 1)).isEmpty();
    }
}

package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.guest.linux.KernelVersion;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.Services;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.Sessions;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BuiltInServicesTest {
    private static final Operation GRANT = Operation.of(Service.prefix(EtcdMachine.SERVICE)
            .concat(Command.encodeBatch(List.of(CallCodec.encode(new Call.GrantLease(7, 60))))));

    private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
    private ClusterConfig created;

    @BeforeEach
    void createCluster(@TempDir Path directory) {
        created = NewCluster.local(4).in(directory);
    }

    private Result grant(StateMachine machine) {
        return ResultCodec.decode(machine.apply(GRANT, state)).get(0);
    }

    @Test
    void newClusterServesEtcdWithoutAnActivation() {
        assertThat(grant(BuiltInServices.of(created))).isInstanceOf(Result.LeaseState.class);
        assertThat(VersionedService.find(BuiltInServices.of(created), EtcdMachine.SERVICE)
                        .activeVersion(state))
                .isEqualTo(3);
    }

    @Test
    void olderClusterBehavesLikeRelease020UntilEtcdIsActivated() {
        StateMachine machine = BuiltInServices.of(new ClusterConfig(
                Digest.of(Bytes.utf8("an entirely random ID")),
                created.replicas(),
                created.clients(),
                created.parameters()));
        assertThat(List.of(catchThrowable(() -> grant(machine)), catchThrowable(() -> machine.query(GRANT, state))))
                .allSatisfy(failure -> assertThat(failure)
                        .isExactlyInstanceOf(IllegalArgumentException.class)
                        .hasMessage("this cluster has no service of that name"));
        assertThat(entries()).isEmpty();

        VersionedService.find(machine, EtcdMachine.SERVICE).activation().activate(1, 2, state);
        assertThat(grant(machine)).isInstanceOf(Result.LeaseState.class);
        VersionedService.find(machine, EtcdMachine.SERVICE).activation().activate(2, 3, state);
        assertThat(grant(machine)).isInstanceOf(Result.Failed.class);
        // A restore gives the state a new cluster ID.
        assertThat(grant(BuiltInServices.of(created))).isInstanceOf(Result.Failed.class);
    }

    @Test
    void newOrRestoredClusterUsesGuestKernel3WithoutAnActivation() {
        StateMachine machine = BuiltInServices.of(created, KernelName::new);
        Operation request = Operation.of(Service.prefix(GuestRequest.SERVICE));
        assertThat(machine.apply(request, state).toUtf8()).isEqualTo("V3");
        // A backup of release 0.3.0 also has version 2 active.
        assertThat(VersionedService.find(machine, GuestRequest.SERVICE)
                        .activation()
                        .activate(0, 0, state))
                .isEqualTo(2);
    }

    /** The message is the replicated result of an activation request, also during a rolling upgrade. */
    @Test
    void unknownServiceIsRejectedWithTheMessageOfRelease030() {
        assertThat(catchThrowable(() -> VersionedService.find(BuiltInServices.of(created), "bank")))
                .hasMessage("the replicas run the service \"etcd\" and \"guest\", not \"bank\"");
    }

    private record KernelName(KernelVersion kernel) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(kernel.name());
        }
    }

    @Test
    void olderClusterKeepsTheTreeOfRelease030UntilItIsActivated() {
        byte[] id = created.clusterId().toBytes().toByteArray();
        id[Digest.SIZE - 1] = 1;
        StateMachine machine = BuiltInServices.of(new ClusterConfig(
                Digest.copyOf(id, 0, Digest.SIZE), created.replicas(), created.clients(), created.parameters()));
        State released = new MemoryStateStore(new MemoryStateStore.Disk()).state();
        assertThat(ttlNodeOutlivesAHeartbeat(machine, state, "/a")).isFalse();
        ttlNodeOutlivesAHeartbeat(Services.of(machine).with(TreeRequest.SERVICE, new TreeMachine()), released, "/a");
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 100)).isEqualTo(released.scan(Bytes.EMPTY, Bytes.EMPTY, 100));

        VersionedService.find(machine, TreeRequest.SERVICE).activation().activate(1, 2, state);
        assertThat(ttlNodeOutlivesAHeartbeat(machine, state, "/b")).isTrue();
        // A restore gives either state the ID of a new cluster.
        assertThat(ttlNodeOutlivesAHeartbeat(BuiltInServices.of(created), state, "/c"))
                .isTrue();
        assertThat(ttlNodeOutlivesAHeartbeat(BuiltInServices.of(created), released, "/c"))
                .isTrue();
    }

    private static boolean ttlNodeOutlivesAHeartbeat(StateMachine machine, State state, String path) {
        BiFunction<TreeRequest, Integer, List<TreeEvent>> run = (request, timeMillis) -> {
            Bytes payload = Service.prefix(TreeRequest.SERVICE).concat(request.encode());
            Operation operation = new Operation(payload, 0, 1, timeMillis, Digest.ZERO);
            return TreeResult.WriteResult.decode(machine.apply(operation, state))
                    .events();
        };
        BiFunction<Long, Write, TreeEvent> write = (session, change) -> run.apply(
                        new TreeRequest.Writes(
                                7, List.of(new TreeRequest.SessionWrite(1, session, 1, List.of(), change))),
                        0)
                .get(0);
        assertThat(run.apply(new TreeRequest.Beat(7, 0), 0)).isEmpty();
        Bytes key = Sessions.deriveSigner(Bytes.EMPTY).publicKey().encoded();
        long session = write.apply(0L, new Write.OpenSession(4_000, key)).session();
        Write create = new Write.Create(Write.CREATE, path, Optional.empty(), Acl.OPEN, 5, 1);
        assertThat(write.apply(session, create).error()).isZero();
        return run.apply(new TreeRequest.Beat(7, 1_000), 1_000).isEmpty();
    }

    private List<StateView.Entry> entries() {
        return state.scan(Bytes.EMPTY, Bytes.EMPTY, 10);
    }
}

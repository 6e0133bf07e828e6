package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import java.security.SecureRandom;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests embedded services in a cluster whose founders have excluded them. */
class DeclaredServicesTest {
    private static final Digest DECLARED = ClusterIds.create(new SecureRandom(), new InitialServices(Set.of(), false));
    private static final Bytes OWN = Service.prefix("own");
    private static final String COMMAND = "pbft upgrade activate --service pbft-outcomes=2";
    private static final String RAN = "ran";

    @Test
    void namedServiceFailsAsOnAReplicaWithoutItUntilOutcomesAreConfirmed() {
        Services base = Services.of(new KvStateMachine());
        Host with = new Host(DECLARED, Bundles.over(base.with("own", new Own())));
        Host without = new Host(DECLARED, Bundles.over(base));
        for (Bytes payload : List.of(OWN, Bundle.of(List.of(OWN)))) {
            assertThat(with.call(payload)).isEqualTo(without.call(payload)).isEqualTo(with.query(payload));
        }

        with.activate(OutcomeConfirmation.SERVICE);

        assertThat(with.call(OWN)).isEqualTo(RAN);
        assertThat(with.query(OWN)).isEqualTo(RAN);
    }

    @Test
    void unnamedServiceIsRefusedWithTheCommand() {
        for (StateMachine machine : List.of(new Own(), Bundles.over(new Own()), Services.of(new Own()))) {
            Host host = new Host(DECLARED, machine);
            assertThat(host.call(Bytes.EMPTY)).contains(COMMAND);
            assertThat(host.query(Bytes.EMPTY)).contains(COMMAND);
            host.activate(OutcomeConfirmation.SERVICE);
            assertThat(host.call(Bytes.EMPTY)).isEqualTo(RAN);
        }
    }

    @Test
    void migrationIsRefusedWithTheCommand() {
        Releases releases = Releases.of("own", 1, new Own()).with(2, new Own(), _ -> {});
        Host host = new Host(DECLARED, Services.of(new KvStateMachine()).with("own", releases));
        assertThat(host.activate("own").content().toUtf8()).contains(COMMAND);
        host.activate(OutcomeConfirmation.SERVICE);
        assertThat(host.activate("own").outcome()).isEqualTo(Outcome.EXECUTED);
    }

    @Test
    void builtInServiceRuns() {
        Host host = new Host(DECLARED, Services.of(new KvStateMachine()).with("etcd", new Own()));
        assertThat(host.call(Service.prefix("etcd"))).isEqualTo(RAN);
    }

    @Test
    void clusterOfRelease090KeepsItsServicesAtLevel7() {
        Host host = new Host(
                ClusterIds.withGeneration(DECLARED, 6),
                Services.of(new KvStateMachine()).with("own", new Own()));
        assertThat(host.call(OWN)).isEqualTo(RAN);
    }

    private record Own() implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(RAN);
        }
    }

    /** One replica of a cluster at feature level 7. */
    private static final class Host {
        private final OperationRunner runner;
        private final OperationRunner queries;
        private long seq;

        Host(Digest clusterId, StateMachine machine) {
            MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
            ActiveSettings settings = new ActiveSettings(store, clusterId, List.of(), 7);
            settings.enforceDeclaration();
            runner = new OperationRunner(machine, store, settings, _ -> {});
            queries = new OperationRunner(new QueryMeter(machine), store, settings, _ -> {});
        }

        String call(Bytes payload) {
            return run(0, payload).content().toUtf8();
        }

        String query(Bytes payload) {
            return queries.query(new Effect.RunQuery(0, 0, seq, seq, true, payload))
                    .content()
                    .toUtf8();
        }

        Input.Result activate(String service) {
            ApprovedChange change = new ApprovedChange(new ServiceChange(service, 1, 2, 0), List.of());
            return run(Administrators.FIRST_ID, change.encode());
        }

        private Input.Result run(int client, Bytes payload) {
            seq++;
            List<Effect.OperationCall> calls = List.of(new Effect.OperationCall(client, payload));
            return runner.run(new Effect.Execute(seq, seq, Digest.ZERO, calls, ResultBudget.UNBOUNDED))
                    .getFirst();
        }
    }
}

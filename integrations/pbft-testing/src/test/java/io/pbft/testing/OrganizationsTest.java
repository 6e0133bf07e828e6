package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.ReadMode;
import io.pbft.client.admin.AdminException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the support for organizations, restricted clients and pinned jars in the test kits. */
class OrganizationsTest {
    private static final Bytes ASK = Bytes.utf8("ask");
    private static final Rights READ_ONLY = new Rights(true, List.of());

    /** Describes its caller, and stores each ordered description as a key. */
    private record Caller(String version) implements StateMachine {
        @Override
        public boolean checksPermissions() {
            return true;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            Bytes description = query(operation, state);
            state.put(description, Bytes.EMPTY);
            return description;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(version + operation.organization().orElse("none") + " of " + operation.organizations()
                    + (operation.rights().readOnly() ? ", read-only" : ""));
        }
    }

    private static String ask(TestCluster cluster, int client) {
        Bytes ordered = cluster.client(client).call(ASK).result();
        assertThat(cluster.client(client).query(ASK, ReadMode.FAST).result()).isEqualTo(ordered);
        return ordered.toUtf8();
    }

    @Test
    void inMemoryStateSuppliesOwnersAndPermissionsAndDiscardsRevokedTimers() {
        StateMachine machine = Timers.over(new Caller(""));
        InMemoryState state = new InMemoryState();
        assertThat(state.query(machine, Operation.of(ASK).withOrganization("x")).toUtf8())
                .isEqualTo("x of []");
        assertThatThrownBy(() -> state.addClient("a", Rights.ALL)).hasMessageContaining("no organization a");
        state.admit("c", "b", "a");
        Operation timer = Operation.of(Timer.SERVICE.encode(new Timer.Set("t", Duration.ofSeconds(1), ASK)));
        state.apply(machine, timer.withClient(state.addClient("a", Rights.ALL)));
        state.apply(machine, timer.withClient(state.addClient("b", Rights.ALL)));
        state.revoke(1);

        state.apply(
                machine,
                Operation.of(ASK).withClient(state.addClient("c", READ_ONLY)).withTimeMillis(5_000));

        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10))
                .extracting(entry -> entry.key().toUtf8())
                .filteredOn(key -> key.contains(" of "))
                .containsExactly("a of [a, b, c]", "c of [a, b, c], read-only");
        assertThatThrownBy(() -> state.query(machine, Operation.of(ASK).withClient(1)))
                .hasMessage("client 1 is revoked");
    }

    @Test
    @Tag("slow")
    void charteredClusterAdmitsExpelsAndActivates() {
        try (TestCluster cluster = TestCluster.of(
                        () -> Releases.of("caller", 1, new Caller("")).with(2, new Caller("v2 "), state -> {}))
                .withOrganizations("d", "c", "b", "a")
                .withRights(4, READ_ONLY)
                .start()) {
            assertThat(cluster.config().charter().threshold()).isEqualTo(3);
            assertThat(ask(cluster, 1)).isEqualTo("c of [a, b, c, d]");
            assertThat(ask(cluster, 4)).isEqualTo("d of [a, b, c, d], read-only");

            cluster.admit("e");
            assertThat(ask(cluster, cluster.addClient("e", Rights.ALL))).isEqualTo("e of [a, b, c, d, e]");
            cluster.enact(new Action.Expel("e"));
            cluster.admit("e");
            int newcomer = cluster.addClient("e", Rights.ALL);
            cluster.activate("caller", 2);
            cluster.restart(1);
            cluster.stop(2);

            assertThat(ask(cluster, newcomer)).isEqualTo("v2 e.2 of [a, b, c, d, e.2]");
        }
    }

    private static PinnedJar jar(int version) {
        return PinnedJar.of("caller", version, () -> new ServiceProvider() {
            @Override
            public String name() {
                return "caller";
            }

            @Override
            public StateMachine create() {
                return new Caller("v" + version + " ");
            }
        });
    }

    private static String callJar(TestCluster cluster) {
        return cluster.client().call(Service.prefix("caller")).result().toUtf8();
    }

    @Test
    @Tag("slow")
    void replicaThatInstallsAJarLateRejoinsTheQuorum() {
        try (TestCluster cluster =
                TestCluster.ofJars(jar(1)).withOrganizations("a", "b").start()) {
            cluster.install(jar(2), 0, 1);
            assertThatThrownBy(() -> cluster.activate(jar(2))).isInstanceOf(AdminException.class);
            assertThat(callJar(cluster)).isEqualTo("v1 a of [a, b]");

            cluster.install(jar(2), 2);
            cluster.activate(jar(2));
            assertThat(callJar(cluster)).isEqualTo("v2 a of [a, b]");

            cluster.stop(1);
            cluster.install(jar(2), 3);
            assertThat(callJar(cluster)).isEqualTo("v2 a of [a, b]");
        }
    }

    @Test
    @Tag("slow")
    void administratorActivatesJarsWithoutACharter() {
        try (TestCluster cluster = TestCluster.ofJars(jar(1)).start()) {
            assertThat(callJar(cluster)).isEqualTo("v1 none of []");
            cluster.install(jar(2));
            cluster.activate(jar(2));
            assertThat(callJar(cluster)).isEqualTo("v2 none of []");
        }
    }

    @Test
    void clusterWithoutACharterRestrictsClients() {
        try (TestCluster cluster =
                TestCluster.of(() -> new Caller("")).withRights(1, READ_ONLY).start()) {
            assertThat(ask(cluster, 0)).isEqualTo("none of []");
            assertThat(ask(cluster, 1)).isEqualTo("none of [], read-only");
            assertThatThrownBy(() -> cluster.admit("a")).hasMessageContaining("withOrganizations");
        }
    }
}

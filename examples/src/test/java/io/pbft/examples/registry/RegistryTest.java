package io.pbft.examples.registry;

import static io.pbft.examples.registry.RegistryOperation.REGISTRY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.examples.registry.RegistryOperation.Get;
import io.pbft.examples.registry.RegistryOperation.Register;
import io.pbft.examples.registry.RegistryOperation.Transfer;
import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.PinnedJar;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.testing.InMemoryState;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RegistryTest {
    private final StateMachine registry = new RegistryProvider().create();
    private final InMemoryState state = new InMemoryState();
    private int acme;
    private int birch;

    @BeforeEach
    void registerGold() {
        state.admit("acme", "birch");
        acme = state.addClient("acme", Rights.ALL);
        birch = state.addClient("birch", Rights.ALL);
        assertThat(apply(acme, new Register("gold"))).isEqualTo(new Asset("gold", "acme"));
    }

    private Asset apply(int client, RegistryOperation request) {
        Operation operation =
                Operation.of(REGISTRY.operations().encode(request)).withClient(client);
        return REGISTRY.results().decode(state.apply(registry, operation));
    }

    @Test
    void onlyTheOwnerTransfersAnAsset() {
        assertThatThrownBy(() -> apply(birch, new Transfer("gold", "birch"))).hasMessage("only acme may change gold");
        assertThatThrownBy(() -> apply(birch, new Register("gold"))).hasMessage("gold is already registered");

        apply(acme, new Transfer("gold", "birch"));

        assertThat(apply(acme, new Get("gold")).owner()).isEqualTo("birch");
    }

    @Test
    void assetOutlivesTheClientThatRegisteredIt() {
        state.revoke(acme);
        int successor = state.addClient("acme", Rights.ALL);

        assertThat(apply(successor, new Transfer("gold", "birch")).owner()).isEqualTo("birch");
    }

    @Test
    void newMemberCanOwnAssetsOnceItIsAdmitted() {
        assertThatThrownBy(() -> apply(acme, new Transfer("gold", "erie"))).hasMessage("erie is not a member");

        state.admit("erie");

        assertThat(apply(acme, new Transfer("gold", "erie")).owner()).isEqualTo("erie");
    }

    @Test
    void registryIsDeterministicUnderFaults() {
        SimulatedCluster.ofJars(PinnedJar.of("registry", 1, RegistryProvider::new))
                .organizations("acme", "birch", "cedar", "delta")
                .check(1, 2);
    }
}

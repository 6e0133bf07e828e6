package io.pbft.examples.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.examples.registry.RegistryApi.Asset;
import io.pbft.examples.registry.RegistryApi.Certificate;
import io.pbft.examples.registry.RegistryApi.Certify;
import io.pbft.examples.registry.RegistryApi.Get;
import io.pbft.examples.registry.RegistryApi.ListCertificates;
import io.pbft.examples.registry.RegistryApi.Register;
import io.pbft.examples.registry.RegistryApi.Transfer;
import io.pbft.protocol.Rights;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.testing.InMemoryState;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RegistryTest {
    private final PinnedJar jar = PinnedJar.ofClass("registry", 1, Registry.class);
    private final TypedService registry = (TypedService) jar.newProvider();
    private final InMemoryState state = new InMemoryState();
    private int acme;

    @BeforeEach
    void registerGold() {
        state.admit("acme", "birch");
        acme = state.addClient("acme", Rights.ALL);
        assertThat(state.call(registry, "acme", new Register("gold"))).isEqualTo(new Asset("gold", "acme"));
    }

    @Test
    void onlyTheOwnerTransfersAnAsset() {
        assertThatThrownBy(() -> state.call(registry, "birch", new Transfer("gold", "birch")))
                .hasMessage("[NOT_ALLOWED] only acme may change gold");
        assertThatThrownBy(() -> state.call(registry, "birch", new Register("gold")))
                .hasMessageStartingWith("[ALREADY_EXISTS]");

        state.call(registry, "acme", new Transfer("gold", "birch"));

        assertThat(state.call(registry, "acme", new Get("gold")).owner()).isEqualTo("birch");
    }

    @Test
    void assetOutlivesTheClientThatRegisteredIt() {
        state.revoke(acme);
        state.addClient("acme", Rights.ALL);

        assertThat(state.call(registry, "acme", new Transfer("gold", "birch")).owner())
                .isEqualTo("birch");
    }

    @Test
    void newMemberCanOwnAssetsOnceItIsAdmitted() {
        assertThatThrownBy(() -> state.call(registry, "acme", new Transfer("gold", "erie")))
                .hasMessage("[NOT_A_MEMBER] erie is not a member");

        state.admit("erie");

        assertThat(state.call(registry, "acme", new Transfer("gold", "erie")).owner())
                .isEqualTo("erie");
    }

    @Test
    void certificatesHaveDifferentDocumentsAndAreListedWithTheNewestFirst() {
        state.admit("cedar");
        state.addClient("cedar", new Rights(false, List.of(Bytes.utf8("assets#"), Bytes.utf8("certificates#c-"))));
        state.call(registry, "birch", new Certify("b-1", "gold", "assay-17"));
        state.advanceTo(registry, Instant.ofEpochSecond(1));

        assertThatThrownBy(() -> state.call(registry, "cedar", new Certify("c-1", "gold", "assay-17")))
                .hasMessageStartingWith("[DUPLICATE_DOCUMENT]");
        state.call(registry, "cedar", new Certify("c-1", "gold", "assay-18"));

        assertThat(state.call(registry, "acme", new ListCertificates("gold", Optional.empty()))
                        .rows())
                .extracting(Certificate::serial)
                .containsExactly("c-1", "b-1");
    }

    @Test
    void registryIsDeterministicUnderFaults() {
        SimulatedCluster.ofJars(jar)
                .organizations("acme", "birch", "cedar", "delta")
                .check(1, 2);
    }
}

package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.OperationFailedException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests version activation with a {@link Releases} at different positions among the layers. */
@Timeout(180)
class ActivationTest {
    private static final Bytes UNNAMED = Bytes.utf8("account/a");
    private static final Bytes BANK = Service.prefix("bank").concat(UNNAMED);
    private static final Bytes SHOP = Service.prefix("shop").concat(UNNAMED);

    private final InMemoryState state = new InMemoryState();

    private List<String> credit(StateMachine machine, Bytes... accounts) {
        return List.of(accounts).stream()
                .map(account -> state.apply(machine, Operation.of(account)).toUtf8())
                .toList();
    }

    @Test
    void eachServiceInsideLayersMigratesOnlyItsOwnKeys() {
        StateMachine machine = Bundles.over(Timers.over(Services.of(Ledger.releases("main"))
                .with("bank", Guard.over(Ledger.releases("bank")))
                .with("shop", Ledger.releases("shop"))));
        assertThat(credit(machine, UNNAMED, BANK, SHOP)).containsExactly("1", "1", "1");
        state.activate(machine, "bank", 2);
        assertThat(credit(machine, UNNAMED, BANK, SHOP)).containsExactly("2", "200", "2");
        state.activate(machine, "main", 2);
        assertThat(credit(machine, UNNAMED, BANK, SHOP)).containsExactly("300", "300", "3");
    }

    @Test
    void outermostReleasesMigratesOneNamedService() {
        Services base = Services.of(new Ledger(1));
        StateMachine machine = Releases.of("all", 1, base.with("bank", new Ledger(1)))
                .with(2, base.with("bank", new Ledger(100)), Services.migration("bank", Ledger::toCents));
        credit(machine, UNNAMED, BANK);
        state.activate(machine, "all", 2);
        assertThat(credit(machine, UNNAMED, BANK)).containsExactly("2", "200");
    }

    @Test
    void ambiguousServiceNameIsRejected() {
        StateMachine machine = Services.of(Ledger.releases("bank")).with("bank", Ledger.releases("bank"));
        assertThatThrownBy(() -> state.activate(machine, "bank", 2)).hasMessageContaining("several services");
    }

    @Test
    void newServiceStartsAtTheEarliestVersionOfTheBuild() {
        StateMachine machine = Services.of(new Ledger(1)).with("bank", Releases.of("bank", 2, new Ledger(100)));
        credit(machine, UNNAMED);
        assertThat(state.query(machine, Operation.of(BANK)).toUtf8()).isEqualTo("0");
        assertThat(credit(machine, BANK, BANK)).containsExactly("100", "200");
        assertThat(credit(Services.of(new Ledger(1)).with("bank", Ledger.releases("bank")), BANK))
                .as("a build that also has version 1")
                .containsExactly("300");
    }

    @Test
    void stateOfVersionOneIsNotRunByALaterVersion() {
        credit(new Ledger(1), UNNAMED);
        assertThatThrownBy(() -> credit(Releases.of("bank", 2, new Ledger(100)), UNNAMED))
                .isInstanceOf(Releases.MissingReleaseError.class);
    }

    @Test
    @Tag("slow")
    void clusterStartsAtVersionTwoMigratesAndSurvivesALongMigrationError() {
        Releases bank = Releases.of("bank", 2, new Ledger(1))
                .with(3, new Ledger(100), Ledger::toCents)
                .with(4, new Ledger(100), migrated -> {
                    throw new IllegalStateException("cannot migrate: " + "account x is odd; ".repeat(25));
                });
        try (TestCluster cluster = TestCluster.of(() -> bank)
                .withClients(3)
                .withParameters(ProtocolParameters.NEW_CLUSTER.toBuilder()
                        .resultBytesMax(1024)
                        .build())
                .start()) {
            assertThat(cluster.client().call(UNNAMED).result().toUtf8()).isEqualTo("1");
            cluster.activate("bank", 3);
            assertThatThrownBy(() -> cluster.activate("bank", 4))
                    .isInstanceOf(OperationFailedException.class)
                    .hasMessageContaining("cannot migrate: account x is odd");
            assertThatThrownBy(() -> cluster.activate("bank", 5)).hasMessageContaining("only versions [2, 3, 4]");
            assertThat(cluster.client().call(UNNAMED).result().toUtf8()).isEqualTo("200");
        }
    }
}

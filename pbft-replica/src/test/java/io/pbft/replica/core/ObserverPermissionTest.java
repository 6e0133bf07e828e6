package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Registration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that the ledger's server learns which clients are observers. */
class ObserverPermissionTest extends ReconfigurableCluster {
    ObserverPermissionTest() {
        super(CoreHarness.unbatchedParameters().toBuilder().ledger(1).build());
    }

    private List<Integer> observersAfterChange(Rights rights, long configuration) {
        Registration next = new Registration(1, signer(world, "new key").publicKey(), "", rights, true, configuration);
        Change.Approved change = new Change(next, world.wallMillis + HOUR)
                .approve(CoreHarness.CLUSTER, List.of(signer(world, "client " + ADMIN)));
        AdminResult.ChangeResult result = (AdminResult.ChangeResult) ask(new AdminOperation.ChangeRegistration(change));
        assertThat(result.verdict()).isEqualTo(AdminResult.Verdict.DONE);
        List<Effect.PublishClientKeys> published = world.node(0).effects(Effect.PublishClientKeys.class);
        return published.get(published.size() - 1).observers();
    }

    @Test
    void clientThatKeepsItsKeyLosesAccessWithItsPermission() {
        long first = GenesisRegistry.FIRST_CONFIGURATION_NUMBER;
        assertThat(observersAfterChange(Rights.OBSERVER, first)).containsExactly(1);
        assertThat(observersAfterChange(Rights.ALL, first + 1)).isEmpty();
    }
}

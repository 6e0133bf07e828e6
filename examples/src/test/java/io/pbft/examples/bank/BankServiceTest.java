package io.pbft.examples.bank;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankApi.Account;
import io.pbft.examples.bank.BankApi.Get;
import io.pbft.examples.bank.BankApi.Hold;
import io.pbft.examples.bank.BankApi.ListAccounts;
import io.pbft.examples.bank.BankApi.Open;
import io.pbft.examples.bank.BankApi.Release;
import io.pbft.examples.bank.BankApi.Transfer;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.testing.InMemoryState;
import io.pbft.testing.TestCluster;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The tutorial copies this class into a project of {@code pbft service new}, so it uses only JUnit and pbft. */
class BankServiceTest {
    // Loads the service as a replica does, with its work limits and its fixed locale, time zone and order of
    // collections.
    private final PinnedJar jar = PinnedJar.ofClass("bank", 1, BankService.class);
    private final TypedService bank = (TypedService) jar.newProvider();
    private final InMemoryState state = new InMemoryState();

    @BeforeEach
    void openAccounts() {
        state.call(bank, "acme", new Open("alice", 600));
        state.call(bank, "birch", new Open("bob", 0));
    }

    @Test
    void escrowReturnsItsMoneyAtTheDeadline() {
        state.call(bank, "acme", new Hold("order-1", "alice", "bob", 100, Duration.ofHours(1)));
        assertEquals(500, state.call(bank, new Get("alice")).balance());

        state.advanceTo(bank, Instant.EPOCH.plus(Duration.ofHours(1)));

        assertEquals(600, state.call(bank, new Get("alice")).balance());
        assertRejected("NOT_FOUND", "acme", new Release("order-1"));
    }

    @Test
    void escrowThatItsPayerReleasedDoesNotExpire() {
        state.call(bank, "acme", new Hold("order-1", "alice", "bob", 100, Duration.ofHours(1)));
        assertRejected("NOT_OWNER", "birch", new Release("order-1"));
        assertEquals(100, state.call(bank, "acme", new Release("order-1")).balance());

        state.advanceTo(bank, Instant.EPOCH.plus(Duration.ofHours(2)));

        assertEquals(500, state.call(bank, new Get("alice")).balance());
    }

    @Test
    void rejectedTransferChangesNothing() {
        assertRejected("NOT_FOUND", "acme", new Transfer("alice", "carol", 5));
        assertRejected("INSUFFICIENT_FUNDS", "acme", new Transfer("alice", "bob", 601));
        assertRejected("INVALID_AMOUNT", "birch", new Transfer("bob", "alice", -5));
        assertRejected("NOT_OWNER", "birch", new Transfer("alice", "bob", 5));

        assertEquals(600, state.call(bank, new Get("alice")).balance());
    }

    @Test
    void indexListsTheAccountsOfOneOwner() {
        assertEquals(
                List.of(new Account("bob", "birch", 0)),
                state.call(bank, new ListAccounts("birch", Optional.empty())).rows());
    }

    @Test
    void restrictedClientNeedsThePrefixOfTheOwnerThatItLists() {
        state.admit("cedar");
        state.addClient("cedar", new Rights(false, List.of(Bytes.utf8("accounts#cedar"))));
        Account own = state.call(bank, "cedar", new Open("cedar-1", 5));

        assertEquals(
                List.of(own),
                state.call(bank, "cedar", new ListAccounts("cedar", Optional.empty()))
                        .rows());
        assertRejected("NOT_PERMITTED", "cedar", new ListAccounts("acme", Optional.empty()));
        assertRejected("NOT_PERMITTED", "cedar", new ListAccounts("unknown", Optional.empty()));
    }

    @Test
    @Timeout(180)
    void clientSurvivesTheFailureOfThePrimary() {
        try (TestCluster cluster = TestCluster.ofJars(jar).start()) {
            TypedClient client = new TypedClient(cluster.client(), "bank");
            client.call(new Open("alice", 600));
            client.call(new Open("bob", 0));

            cluster.stop(0);

            assertEquals(595, client.call(new Transfer("alice", "bob", 5)).balance());
            assertEquals(5, client.query(new Get("bob")).balance());
        }
    }

    private void assertRejected(String code, String organization, TypedOperation<?> operation) {
        Rejection rejection = assertThrows(Rejection.class, () -> state.call(bank, organization, operation));
        assertEquals(code, rejection.code());
    }
}

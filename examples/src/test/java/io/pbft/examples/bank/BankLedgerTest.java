package io.pbft.examples.bank;

import static io.pbft.examples.bank.BankOperation.BANK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankOperation.Open;
import io.pbft.examples.bank.BankOperation.Transfer;
import io.pbft.replica.Operation;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.testing.InMemoryState;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a service of the older API without a real cluster. */
class BankLedgerTest {
    @Test
    void transferToUnknownAccountIsRolledBack() {
        BankLedger ledger = new BankLedger();
        InMemoryState state = new InMemoryState();
        state.apply(ledger, Operation.of(BANK.encode(new Open("alice", 600))));

        Operation transfer = Operation.of(BANK.encode(new Transfer("alice", "carol", 5)));
        assertThatThrownBy(() -> state.apply(ledger, transfer)).hasMessageContaining("carol");
        assertThat(state.get(Bytes.utf8("balance/alice"))).contains(Bytes.utf8("600"));
    }

    @Test
    @Tag("slow")
    void ledgerIsDeterministicUnderFaults() {
        SimulatedCluster.of(BankLedger::new)
                .operations((number, random) -> {
                    String from = "account" + random.nextInt(5);
                    String to = "account" + random.nextInt(5);
                    return BANK.encode(random.nextBoolean() ? new Open(from, 100) : new Transfer(from, to, 7));
                })
                .check(1, 5);
    }
}

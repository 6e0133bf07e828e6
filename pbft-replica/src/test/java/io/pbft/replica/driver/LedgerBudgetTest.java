package io.pbft.replica.driver;

import static io.pbft.replica.driver.ReplayDriverTest.signer;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Action.SetLedgerBudget;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.journal.JournalRecovery;
import io.pbft.replica.kv.KvStateMachine;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LedgerBudgetTest {
    private static final long HOUR = 3_600_000;
    private static final int MIB = 1 << 20;

    private final ClusterConfig genesis = Genesis.build(
            IntStream.range(0, 5).mapToObj(ReplayDriverTest::founder).toList(),
            1,
            ProtocolParameters.builder().ledger(1).build());
    private final Deque<Runnable> writes = new ArrayDeque<>();
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk(), writes::add);
    private final ReplayDriver driver = new ReplayDriver(genesis, genesis, store, new KvStateMachine());
    private long now = 1_700_000_000_000L;
    private long number;

    @BeforeEach
    void addClient() {
        driver.trackDetails();
        enact(new Action.AddClient(new ClientRecord(signer("shop").publicKey(), "shop", "org1", Rights.ALL), 0));
    }

    private Signed<Request> request(int client, String key, Bytes operation) {
        number++;
        return new Sealer(genesis.clusterId(), NodeId.client(client), signer(key))
                .seal(new Request(client, 1, number, number, 0, List.of(operation)))
                .message();
    }

    private boolean isRecorded(int client, String key, Bytes operation) {
        Signed<Request> request = request(client, key, operation);
        Batch batch = new Batch(now, List.of(request), List.of(signer(key).publicKey()));
        return driver.execute(batch.digest(), batch).isPresent();
    }

    /** The service rejects all these operations. */
    private long flood(int client, String key, int count, int bytes) {
        return IntStream.range(0, count)
                .filter(i -> isRecorded(client, key, Bytes.wrap(new byte[bytes])))
                .count();
    }

    private AdminResult operate(AdminOperation operation) {
        assertThat(isRecorded(Administrators.FIRST_ID, "operator 0", operation.encode()))
                .isTrue();
        return AdminResult.decode(driver.details().get(0).result());
    }

    private Verdict enact(Action... actions) {
        Proposal proposal = new Proposal(genesis.clusterId(), genesis.charter().id(), number, now, List.of(actions));
        Proposal.Approved approved = new Proposal.Approved(proposal, List.of(proposal.approve(signer("approver 0"))));
        return ((AdminResult.ChangeResult) operate(new AdminOperation.SubmitProposal(approved))).verdict();
    }

    private AdminResult budgets() {
        return operate(AdminOperation.ReadChangeProof.LEDGER_BUDGETS);
    }

    @Test
    void withoutABudgetResultsAndEntriesAreThoseOfEarlierReleases() {
        assertThat(enact(new SetLedgerBudget("", MIB), new SetLedgerBudget("stranger", MIB)))
                .isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(budgets()).isEqualTo(new AdminResult.ChangeProof(Optional.empty()));
        assertThat(isRecorded(0, "forged", Bytes.EMPTY)).isTrue();

        enact(new SetLedgerBudget("", MIB));
        assertThat(isRecorded(0, "forged", Bytes.EMPTY)).isFalse();
    }

    @Test
    void budgetRefillsSteadilyAndDoesNotAccumulate() {
        enact(new SetLedgerBudget("", MIB));
        assertThat(flood(0, "shop", 12, MIB / 8)).isEqualTo(8);
        now += 6 * HOUR;
        assertThat(flood(0, "shop", 12, MIB / 8)).isEqualTo(2);
        now += 10 * 365 * 24 * HOUR;
        assertThat(flood(0, "shop", 12, MIB / 8)).isEqualTo(8);
    }

    @Test
    void ownBudgetReplacesTheDefaultUntilItIsRemoved() {
        enact(new SetLedgerBudget("", MIB), new SetLedgerBudget("org1", 2 * MIB));
        assertThat(flood(0, "shop", 10, MIB / 4)).isEqualTo(8);
        enact(new SetLedgerBudget("", MIB));
        assertThat(flood(0, "shop", 1, 1)).isZero();
        enact(new SetLedgerBudget("org1", 0));
        assertThat(flood(0, "shop", 10, MIB / 4)).isEqualTo(4);
        enact(new SetLedgerBudget("", 0), new SetLedgerBudget("org2", MIB));
        assertThat(flood(0, "shop", 10, MIB / 4)).isEqualTo(10);
    }

    @Test
    void operatorExhaustsOnlyItsOwnBudget() {
        enact(new SetLedgerBudget("org1", MIB));
        assertThat(flood(Administrators.FIRST_ID + 1, "operator 1", 36, MIB / 2))
                .isEqualTo(32);
        assertThat(flood(0, "shop", 1, 0)).isEqualTo(1);
        assertThat(budgets()).isEqualTo(new AdminResult.LedgerBudgets(List.of(new LedgerBudget("org1", MIB, 1_345))));
    }

    /** The agreed time stays ahead of clocks that were too fast and have been corrected. */
    @Test
    void replicaWhoseClockIsBehindTheAgreedTimeRefusesOnlyExhaustedAccounts() {
        enact(new SetLedgerBudget("", MIB));
        budgets();
        flood(0, "shop", 2, MIB / 2);
        driver.takeExtraCheckpoint();
        while (!writes.isEmpty()) {
            writes.remove().run();
        }

        assertThat(isQueued(Administrators.FIRST_ID, "operator 0", now - 48 * HOUR))
                .isTrue();
        assertThat(isQueued(0, "shop", now - 48 * HOUR)).isFalse();
        assertThat(isQueued(0, "shop", now + HOUR)).isTrue();
    }

    /** Sends a request to a backup that starts from the last checkpoint. */
    private boolean isQueued(int client, String key, long wallMillis) {
        List<ExecutionParameters> terms = List.of(ExecutionParameters.of(0, 0, genesis.parameters()));
        Config config = new Config(
                1,
                genesis.quorum(),
                0,
                genesis.parameters(),
                terms,
                GenesisRegistry.of(genesis),
                genesis.era(),
                List.of());
        Replica replica = new Replica(config, JournalRecovery.atEraBoundary(config, store, false));
        VerifierResult verified = new Verifier(genesis, new Ed25519(), 0)
                .withClientsInState(id -> List.of(signer(key).publicKey()))
                .verify(NodeId.client(client), request(client, key, Bytes.EMPTY));
        replica.step(new Input.Tick(wallMillis), new Effects());
        replica.step(new Input.Received(((VerifierResult.Accepted) verified).message()), new Effects());
        return !replica.waiting().isEmpty();
    }

    @Test
    void expulsionRemovesTheBudget() {
        enact(new SetLedgerBudget("org1", MIB));
        assertThat(enact(new Action.Expel("org1"))).isEqualTo(Verdict.DONE);
        assertThat(budgets()).isEqualTo(new AdminResult.ChangeProof(Optional.empty()));
    }
}

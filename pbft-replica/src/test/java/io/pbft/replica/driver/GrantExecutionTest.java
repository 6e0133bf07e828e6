package io.pbft.replica.driver;

import static io.pbft.replica.driver.ReplayDriverTest.signer;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Executes grants with a restart after every batch, and compares the state with that of an uninterrupted replay. */
class GrantExecutionTest {
    private static final Bytes BANK = Service.prefix("bank");
    private static final Duration DELAY = Duration.ofSeconds(1);
    private static final String NOT_GRANTED = "grant does not include it";

    private final ClusterConfig genesis = Genesis.build(
            IntStream.range(0, 4).mapToObj(ReplayDriverTest::founder).toList(),
            2,
            ProtocolParameters.builder().ledger(1).build());
    private final MemoryStateStore.Disk disk = new MemoryStateStore.Disk();
    private final List<Batch> batches = new ArrayList<>();
    private StateMachine services = Services.of(new KvStateMachine()).with("bank", new KvStateMachine());
    private long now = 1_700_000_000_000L;

    private ReplayDriver start(MemoryStateStore store) {
        return new ReplayDriver(genesis, genesis, store, Timers.over(Bundles.over(services)));
    }

    @AfterEach
    void replayReachesTheSameState() {
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        ReplayDriver driver = start(store);
        batches.forEach(batch -> driver.execute(batch.digest(), batch));
        driver.takeExtraCheckpoint();
        assertThat(store.durableRoot()).isEqualTo(new MemoryStateStore(disk).durableRoot());
    }

    private Bytes execute(int client, String key, Bytes operation) {
        long number = batches.size() + 1L;
        Signed<Request> request = new Sealer(genesis.clusterId(), NodeId.client(client), signer(key))
                .seal(new Request(client, 1, number, number, 0, List.of(operation)))
                .message();
        Batch batch = new Batch(now, List.of(request), List.of(signer(key).publicKey()));
        batches.add(batch);
        ReplayDriver driver = start(new MemoryStateStore(disk));
        driver.trackDetails();
        driver.execute(batch.digest(), batch);
        driver.takeExtraCheckpoint();
        // The outcomes of timers come first.
        return driver.details().get(driver.details().size() - 1).result();
    }

    private String call(int client, Bytes operation) {
        return execute(client, "client " + client, operation).toUtf8();
    }

    private AdminResult operate(AdminOperation operation) {
        return AdminResult.decode(execute(Administrators.FIRST_ID, "operator 0", operation.encode()));
    }

    private Verdict submit(int approvers, Action... actions) {
        Proposal proposal =
                new Proposal(genesis.clusterId(), genesis.charter().id(), batches.size(), now, List.of(actions));
        Proposal.Approved approved = new Proposal.Approved(
                proposal,
                IntStream.range(0, approvers)
                        .mapToObj(id -> proposal.approve(signer("approver " + id)))
                        .toList());
        return ((AdminResult.ChangeResult) operate(new AdminOperation.SubmitProposal(approved))).verdict();
    }

    private void vote(Action action) {
        assertThat(submit(2, action)).isEqualTo(Verdict.DONE);
    }

    private void grant(Rights rights, String service) {
        vote(new Action.SetGrant(new Grant("org0", List.of(service), rights, 5_000, 8, 8)));
    }

    private Verdict alone(int client, Action change) {
        return submit(1, Action.UseGrant.signedBy(signer("client " + client), genesis.clusterId(), "org0"), change);
    }

    private void add(int client, Rights rights) {
        assertThat(alone(client, new Action.AddClient(client(client, rights), 0)))
                .isEqualTo(Verdict.DONE);
    }

    private static ClientRecord client(int id, Rights rights) {
        return new ClientRecord(signer("client " + id).publicKey(), "", "org0", rights);
    }

    private static Bytes put(String key, int bytes) {
        return new KvOperation.Put(Bytes.utf8(key), Bytes.wrap(new byte[bytes])).encode();
    }

    private static Bytes timer(Bytes operation) {
        return Timer.SERVICE.encode(new Timer.Set("t", DELAY, operation));
    }

    /** Fires all timers, and returns the status of this client's. */
    private String fireTimers(int client) {
        now += DELAY.toMillis();
        return call(client, Timer.SERVICE.encode(new Timer.Ask("t")));
    }

    private boolean exists(Bytes service, String key) {
        return new MemoryStateStore(disk)
                .state()
                .get(service.concat(Bytes.utf8(key)))
                .isPresent();
    }

    @Test
    void bundleNeedsOnlyTheServicesOfItsOperations() {
        grant(Rights.ALL, "bank");
        add(0, Rights.ALL);
        assertThat(call(0, Bundle.of(List.of(BANK.concat(put("k", 1)))))).doesNotContain(NOT_GRANTED);
        assertThat(exists(BANK, "k")).isTrue();
    }

    @Test
    void timerNeedsOnlyItsServiceUntilItFires() {
        grant(Rights.ALL, "bank");
        add(0, Rights.ALL);
        assertThat(call(0, timer(BANK.concat(put("k", 1))))).contains("WAITING");
        fireTimers(0);
        assertThat(exists(BANK, "k")).isTrue();

        call(0, timer(BANK.concat(put("late", 1))));
        grant(Rights.ALL, "kv");
        assertThat(fireTimers(0)).contains("FAILED", NOT_GRANTED);
    }

    @Test
    void layersDoNotHideAStateMachineWithoutNamedServices() {
        services = new KvStateMachine();
        grant(Rights.ALL, "bank");
        add(0, Rights.ALL);
        assertThat(call(0, timer(timer(Bundle.of(List.of(BANK, put("k", 1))))))).contains(NOT_GRANTED);
    }

    @Test
    void deepNestingIsNotUnpacked() {
        grant(Rights.ALL, "bank");
        add(0, Rights.ALL);
        Bytes deepest = timer(timer(timer(timer(BANK))));
        assertThat(call(0, deepest)).contains("WAITING");
        assertThat(call(0, timer(deepest))).contains(NOT_GRANTED);
    }

    @Test
    void timersChargeTheSharedQuota() {
        grant(Rights.ALL, "kv");
        add(0, Rights.ALL);
        add(1, Rights.ALL);
        call(1, timer(put("first", 3_000)));
        assertThat(call(0, put("second", 3_000))).contains("quota is exceeded");
        fireTimers(0);
        assertThat(exists(Bytes.EMPTY, "first")).isTrue();
        assertThat(call(0, put("second", 3_000))).contains("quota is exceeded");
    }

    @Test
    void ownerCannotCarryATimerPastANarrowerGrantByRestrictingItsClient() {
        Rights narrow = new Rights(false, List.of(Bytes.utf8("own/")));
        grant(Rights.ALL, "kv");
        add(0, Rights.ALL);
        add(1, narrow);
        assertThat(call(0, timer(put("foreign", 1)))).contains("WAITING");
        alone(0, new Action.UpdateClient(0, client(0, Rights.ALL), client(0, narrow)));
        grant(narrow, "kv");
        fireTimers(1);
        assertThat(exists(Bytes.EMPTY, "foreign")).isFalse();
    }

    @Test
    void sharedQuotaCanBeRemovedOnlyAfterItsGrant() {
        grant(Rights.ALL, "kv");
        add(0, Rights.ALL);
        vote(new Action.RevokeClient(0, "org0"));
        assertThat(submit(2, new Action.SetQuota(0, 0))).isEqualTo(Verdict.NOT_POSSIBLE);
        vote(new Action.WithdrawGrant("org0"));
        vote(new Action.SetQuota(0, 0));
        assertThat(operate(new AdminOperation.ListQuotas(0))).isEqualTo(new AdminResult.QuotaPage(List.of(), false));
    }
}

package io.pbft.replica.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Input;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a slow primary is replaced and a busy one is not (Aardvark, NSDI'09, section 4.1.3; rule: slow primary).
 * The request timeout is 50 ticks, so a delay of 25 ticks is slow. The fairness timeout is 200 ticks. These tests cover
 * the decisions of individual backups, and {@link TurnaroundMonitorTest} covers those that need complaints from peers.
 */
class SlowPrimaryDetectorTest {
    private CoreHarness world = new CoreHarness(4);
    private int number;

    /** Delays each primary's proposals by the given number of ticks, and drops all complaints. */
    private void delayProposals(IntUnaryOperator ticksOfPrimary) {
        world.link = letter -> !(letter.message() instanceof Status status && status.isSlowPrimaryReport());
        world.delay = letter -> letter.message() instanceof Proposal
                ? ticksOfPrimary.applyAsInt(letter.from().index())
                : 0;
    }

    /** Sends a request to all replicas every {@code pause} ticks, for {@code ticks} ticks or until the view changes. */
    private int ask(int ticks, int pause) {
        return ask(ticks, pause, world.all());
    }

    private int ask(int ticks, int pause, int... replicas) {
        long view = world.node(1).report().view();
        int passed = 0;
        while (passed < ticks && world.node(1).report().view() == view) {
            if (passed % pause == 0) {
                number++;
                world.submit(number % 4, 1 + number / 4, "op" + number, replicas);
                world.deliver();
            }
            world.tick(1);
            passed++;
        }
        return passed;
    }

    @Test
    void primaryJustWithinRequestTimeoutIsReplaced() {
        delayProposals(primary -> primary == 0 ? 45 : 0);
        int ticks = ask(1_000, 46);
        assertThat(ticks).isBetween(199, 300);
        world.tick(20);
        for (CoreHarness.Node node : world.nodes) {
            assertThat(node.report().view()).as("replica %d", node.id).isEqualTo(1);
        }
        assertThat(world.node(1).notes(CoreEvent.REQUEST_TIMED_OUT))
                .extracting(Effect.ReportEvent::detail)
                .containsExactly("the primary orders requests too slowly");
        // The next primary is fast and keeps its view.
        assertThat(ask(2_000, 46)).isEqualTo(2_000);
    }

    @Test
    void concurrentRequestsDoNotHideSlowPrimary() {
        delayProposals(primary -> primary == 0 ? 45 : 0);
        assertThat(ask(1_000, 12)).isBetween(199, 300);
    }

    @Test
    void delayBelowHalfTheRequestTimeoutIsTolerated() {
        delayProposals(primary -> 22);
        assertThat(ask(3_000, 30)).isEqualTo(3_000);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void atMostFConsecutiveSlowPrimariesAreReplaced(boolean backupsHearOfQuickRequests) {
        delayProposals(primary -> 45);
        assertThat(ask(1_000, 46)).isLessThan(1_000);
        world.tick(20);
        assertThat(world.node(1).report().view()).isEqualTo(1);
        assertThat(ask(5_000, 46)).isEqualTo(5_000);

        // If the primary becomes fast and then slow again, the delay is attributed to it.
        delayProposals(primary -> 0);
        assertThat(ask(2_500, 46, backupsHearOfQuickRequests ? world.all() : new int[] {1}))
                .isEqualTo(2_500);
        delayProposals(primary -> primary == 1 ? 45 : 0);
        assertThat(ask(1_000, 46)).isLessThan(1_000);
        world.tick(20);
        assertThat(world.node(2).report().view()).isEqualTo(2);
    }

    @Test
    void twoConsecutiveSlowPrimariesOfSevenAreReplaced() {
        CoreHarness seven = new CoreHarness(7);
        seven.delay =
                letter -> letter.message() instanceof Proposal && letter.from().index() < 2 ? 45 : 0;
        for (int i = 0; i < 20 && seven.node(6).report().view() < 2; i++) {
            seven.submit(i % 4, 1 + i / 4, "op" + i, seven.all());
            seven.tick(46);
        }
        assertThat(seven.node(6).report().view()).isEqualTo(2);
    }

    @Test
    void busyPrimaryIsNotReplaced() {
        delayProposals(primary -> 45);
        // Sixty operations every 46 ticks exceed the threshold of one full batch (100 operations) per 200 ticks.
        String[] operations = new String[60];
        Arrays.fill(operations, "bundled");
        for (int i = 0; i < 40; i++) {
            Signed<Request> bundle = bundle(i, operations);
            for (int replica : world.all()) {
                world.inFlight.add(new CoreHarness.Envelope(NodeId.client(i % 8), replica, bundle));
            }
            world.tick(46);
        }
        assertThat(world.node(0).executed).hasSizeGreaterThan(2_000);
        assertThat(world.node(1).report().view()).isZero();
    }

    private Signed<Request> bundle(int i, String... operations) {
        List<Bytes> payloads = new ArrayList<>();
        for (String operation : operations) {
            payloads.add(Bytes.utf8(operation));
        }
        long first = 1 + (i / 8) * 60L;
        return world.request(new Request(i % 8, CoreHarness.EPOCH, first, first, -1, payloads));
    }

    /** The test plays a primary that proposes promptly, but each batch takes a long time to commit. */
    @Test
    void slowAgreementIsNotBlamedOnPrimary() {
        world.node(0).up = false;
        world.link = letter -> letter.from().isClient() || letter.message().type() == MessageType.CHECKPOINT;
        for (int seq = 1; seq <= 16; seq++) {
            Batch batch = new Batch(world.wallMillis(), List.of(world.request(1, seq, "op" + seq)));
            for (int backup = 1; backup < 4; backup++) {
                world.receive(backup, 0, world.proposal(0, seq, batch));
            }
            // The next request arrives while the votes are delayed, so the primary has no capacity for it.
            world.submit(1, seq + 1, "op" + (seq + 1), 1, 2, 3);
            world.deliver();
            world.tick(40);
            for (int backup = 1; backup < 4; backup++) {
                for (int voter = 0; voter < 4; voter++) {
                    world.receive(backup, voter, world.commit(voter, 0, seq, batch));
                }
            }
        }
        assertThat(world.node(1).executed).hasSize(16);
        for (int backup = 1; backup < 4; backup++) {
            assertThat(world.node(backup).report().view()).isZero();
        }
    }

    @Test
    void byzantineBackupCannotMakePrimaryLookSlow() {
        // Replica 3 colludes with a client and forwards its requests to the backups, but not to the primary.
        world.node(3).up = false;
        for (int i = 1; i <= 24; i++) {
            Signed<Request> request = world.request(1, i, "op" + i);
            world.receive(1, 3, request);
            world.receive(2, 3, request);
            world.tick(46);
        }
        assertThat(world.node(1).executed).hasSizeGreaterThan(20);
        assertThat(world.node(1).report().view()).isZero();
        assertThat(world.node(2).report().view()).isZero();
    }

    @Test
    void nullRequestsDoNotHideSlowPrimary() {
        aSlowPrimaryIsNotHiddenBy(Batch.NULL, 0);
    }

    @Test
    void replayedRequestsDoNotHideSlowPrimary() {
        String[] operations = new String[60];
        Arrays.fill(operations, "long executed");
        Batch old = new Batch(world.wallMillis(), List.of(bundle(0, operations)));
        order(1, old, true);
        assertThat(world.node(1).executed).hasSize(60);
        aSlowPrimaryIsNotHiddenBy(old, 1);
    }

    @Test
    void forgedRequestsDoNotHideSlowPrimary() {
        List<Registration> clients = new ArrayList<>();
        for (int id = 0; id < 8; id++) {
            clients.add(new Registration(id, signer("client " + id).publicKey(), "", Rights.ALL, true, 1));
        }
        world = new CoreHarness(4, CoreHarness.PARAMETERS, new GenesisRegistry(1, clients, List.of()));
        String[] operations = new String[60];
        Arrays.fill(operations, "forged");
        Request statement = bundle(0, operations).statement();
        Signed<Request> forged = new Sealer(CoreHarness.CLUSTER, statement.signer(), signer("the primary's own"))
                .seal(statement)
                .message();
        aSlowPrimaryIsNotHiddenBy(batch(forged, "the primary's own"), 0);
        assertThat(world.node(1).executed).isNotEmpty().doesNotContain("forged");
    }

    private Signer signer(String seed) {
        return world.scheme.signer(Digest.of(Bytes.utf8(seed)).toBytes());
    }

    private Batch batch(Signed<Request> request, String seed) {
        return world.genesis.hasAdministrators()
                ? new Batch(
                        world.wallMillis(),
                        List.of(request),
                        List.of(signer(seed).publicKey()))
                : new Batch(world.wallMillis(), List.of(request));
    }

    private void aSlowPrimaryIsNotHiddenBy(Batch idle, int ordered) {
        world.node(0).up = false;
        world.link = letter -> letter.from().isClient() || letter.message().type() == MessageType.CHECKPOINT;
        int seq = ordered;
        int ticks = 0;
        for (int i = 1; ticks < 1_000 && world.node(1).report().view() == 0; i++) {
            Signed<Request> request = world.submit(1, i, "op" + i, 1, 2, 3);
            world.deliver();
            // A useless batch is always in flight. It commits together with the real batch, which is 45 ticks late.
            seq++;
            order(seq, idle, false);
            world.tick(45);
            ticks += 45;
            order(seq, idle, true);
            seq++;
            order(seq, batch(request, "client 1"), true);
        }
        assertThat(ticks).isBetween(199, 300);
    }

    private void order(int seq, Batch batch, boolean decide) {
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, world.proposal(0, seq, batch));
        }
        if (decide) {
            for (int backup = 1; backup < 4; backup++) {
                for (int voter = 0; voter < 4; voter++) {
                    world.receive(backup, voter, world.commit(voter, 0, seq, batch));
                }
            }
        }
        world.inFlight.clear();
    }

    /** Submits requests that wait on each backup for 45 ticks in which no batch is in flight. */
    private void askSlowly(int requests) {
        for (int i = 0; i < requests; i++) {
            number++;
            world.submit(number % 4, 1 + number / 4, "op" + number, world.all());
        }
        world.deliver();
        world.tick(50);
    }

    @Test
    void idleTimeDoesNotCountTowardPeriod() {
        world.tick(999);
        delayProposals(primary -> 45);
        askSlowly(4);
        world.tick(100);
        assertThat(world.node(1).report().view()).as("150 ticks of a period").isZero();
        world.tick(60);
        assertThat(world.node(1).report().view()).as("the period is over").isEqualTo(1);
    }

    @Test
    void occasionalSlowRequestsDoNotAccumulate() {
        delayProposals(primary -> 45);
        for (int i = 0; i < 12; i++) {
            askSlowly(1);
            world.tick(SlowPrimaryDetector.PERIODS_MAX * 200 / 2 - 50);
        }
        assertThat(world.node(1).report().view()).isZero();
    }

    @Test
    void requestsForwardedWhileDisconnectedAreNotMeasured() {
        world.link = letter -> letter.to() != 0;
        for (int id = 1; id < 4; id++) {
            world.step(id, new Input.PeerNotConnected(0));
        }
        for (int i = 0; i < 8; i++) {
            number++;
            world.submit(number % 4, 1 + number / 4, "op" + number, 1, 2, 3);
        }
        world.deliver();
        world.tick(60);
        world.link = letter -> true;
        for (int id = 1; id < 4; id++) {
            world.step(id, new Input.ConnectionChanged(0, true));
        }
        world.tick(400);
        assertThat(world.node(1).executed).hasSize(8);
        assertThat(world.node(1).report().view()).isZero();
    }
}

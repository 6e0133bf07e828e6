package io.pbft.replica.driver;

import static io.pbft.replica.driver.DriverFixture.CLUSTER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.Outbox;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.transfer.MemorySpoolFile;
import io.pbft.replica.transfer.SpoolFile;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;

/**
 * Tests a transfer from a cluster that changes its state faster than the replica can fetch and install the changes. The
 * test plays the core, which follows the stable checkpoint and ignores an outdated state.
 */
class StateTransferTest {
    private static final Config CONFIG = DriverFixture.CONFIG;
    private static final int INTERVAL = CONFIG.parameters().checkpointInterval();
    private static final int RETAINED_DECISIONS = CONFIG.parameters().window() - INTERVAL;
    private static final int RETARGET_TICKS = 60;
    private static final int BATCHES_PER_TICK = 2;
    private static final int INSTALL_TICKS = 200;
    private static final int TICKS_MAX = 1_500;
    private static final Signature SIGNATURE = DriverFixture.signed(request(1)).signature();

    private static final StateMachine WRITER = DriverFixture.machine((operation, state) -> {
        state.put(operation.payload(), Bytes.utf8(state.get(operation.payload()).isEmpty() ? "new" : "old"));
        return Bytes.EMPTY;
    });

    private final MemoryStateStore peerStore = new MemoryStateStore(new MemoryStateStore.Disk());
    private final ReplayDriver cluster = new ReplayDriver(CONFIG, CLUSTER, peerStore, WRITER);
    private final Map<Long, Decision> decisions = new HashMap<>();
    private long orderedSeq;
    private CheckpointCertificate stable = CheckpointCertificate.GENESIS;
    private long servedSeq;
    private boolean isLoaded = true;
    private IntPredicate sendsDecisions = peer -> true;

    private final Deque<Runnable> network = new ArrayDeque<>();
    private final Deque<Runnable> writes = new ArrayDeque<>();
    private final MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk(), writes::add);
    private final List<String> replayEvents = new ArrayList<>();
    private boolean journalSyncs = true;
    private int millisPerTick = CONFIG.parameters().tickMillis();
    private StateTransfer transfer;
    private CheckpointCertificate target = CheckpointCertificate.GENESIS;
    private long tick;
    private long retargetTick;
    private int installTicks;
    private int fetchedStates;
    private boolean isDone;

    private static Request request(long seq) {
        return new Request(0, 1L << 20, seq, seq, -1, List.of(Bytes.utf8("key " + seq % 300)));
    }

    private void start(StateMachine machine, SpoolFile spool) {
        Outbox outbox = new Outbox() {
            @Override
            public void send(NodeId to, Message message) {
                network.add(() -> serve(to.index(), (StateFetch) message));
            }

            @Override
            public void broadcast(Message message) {
                throw new AssertionError("a transfer must not broadcast");
            }
        };
        transfer = new StateTransfer(
                CONFIG,
                new ReplicaDriver.Dependencies(
                        DriverFixture.sealer(NodeId.replica(0)),
                        new FakeJournal(),
                        store,
                        machine,
                        outbox,
                        mock(DriverListener.class),
                        Runnable::run,
                        LedgerSink.NONE,
                        spool,
                        false),
                (event, seq, detail) ->
                        replayEvents.addAll(event == CoreEvent.STATE_REPLAY ? List.of(detail) : List.of()),
                this::onInput,
                this::onInstalled);
    }

    private void start(StateMachine machine) {
        start(machine, new MemorySpoolFile(Long.MAX_VALUE));
    }

    private void serve(int peer, StateFetch fetch) {
        servedSeq = fetch.seq();
        List<StateNodes.Node> nodes = fetch.paths().stream()
                .flatMap(path -> peerStore.node(fetch.seq(), path).stream())
                .toList();
        transfer.onNodes(peer, new StateNodes(fetch.seq(), peerStore.hasCheckpoint(fetch.seq()), nodes));
    }

    private void onInput(Input input) {
        if (input instanceof Input.TransferFinishing) {
            retargetTick = tick + RETARGET_TICKS;
        } else if (input instanceof Input.DecisionsWanted wanted && sendsDecisions.test(wanted.peer())) {
            network.add(() -> {
                for (long i = 1; i <= Input.DecisionsWanted.RESPONSE_MAX; i++) {
                    Optional.ofNullable(decisions.get(wanted.afterSeq() + i)).ifPresent(transfer::onDecision);
                }
            });
        }
    }

    private void onInstalled(Input.StateInstalled state) {
        isDone = state.seq() == target.seq();
        if (isDone) {
            assertThat(state.root()).isEqualTo(target.state()).isEqualTo(store.durableRoot());
        }
    }

    private void orderBatch() {
        long seq = ++orderedSeq;
        Batch batch = new Batch(1_000, List.of(new Signed<>(request(seq), SIGNATURE)));
        cluster.execute(batch.digest(), batch);
        decisions.put(seq, new Decision(new CommitCertificate(0, seq, batch.digest(), List.of()), batch));
        if (seq % INTERVAL == 0) {
            stable = new CheckpointCertificate(seq, peerStore.durableRoot(), List.of());
            peerStore.markStable(seq, Set.of(servedSeq));
            decisions.keySet().removeIf(old -> old <= seq - RETAINED_DECISIONS);
        }
    }

    /** Runs until the transfer has reached its target, and returns whether it has. */
    private boolean run(int ticks) {
        for (long end = tick + ticks; tick < end && !isDone; tick++) {
            for (int i = 0; isLoaded && i < BATCHES_PER_TICK; i++) {
                orderBatch();
            }
            if (stable.seq() > target.seq() && tick >= retargetTick) {
                target = stable;
                retargetTick = tick + RETARGET_TICKS;
                transfer.setTarget(target, Map.of(target.seq(), target.state()));
            }
            for (int i = network.size(); i > 0; i--) {
                network.remove().run();
            }
            transfer.tick(tick * millisPerTick);
            if (journalSyncs) {
                transfer.onStableProofDurable(target.seq());
            }
            installTicks = isInPhase("INSTALLING") ? installTicks + 1 : 0;
            fetchedStates += installTicks == INSTALL_TICKS ? 1 : 0;
            while (!writes.isEmpty() && (installTicks == 0 || installTicks >= INSTALL_TICKS)) {
                writes.remove().run();
            }
        }
        return isDone;
    }

    private boolean isInPhase(String phase) {
        return transfer.report().filter(report -> report.phase().equals(phase)).isPresent();
    }

    private void runUntilReplay() {
        while (!isInPhase("REPLAYING") && tick < TICKS_MAX) {
            assertThat(run(1)).isFalse();
        }
        assertThat(isInPhase("REPLAYING")).isTrue();
    }

    private void assertFallsBackBecause(String reason) {
        for (int i = 0; i < 2 * TICKS_MAX && replayEvents.size() < 2; i++) {
            run(1);
        }
        assertThat(replayEvents).hasSize(2).last().asString().contains(reason);
        isLoaded = false;
        assertThat(run(TICKS_MAX)).isTrue();
        assertThat(transfer.isActive()).isFalse();
    }

    @Test
    void fetchingAloneNeverReachesTheTarget() {
        start(WRITER, new MemorySpoolFile(0));
        assertThat(run(TICKS_MAX)).isFalse();
        assertThat(fetchedStates).isGreaterThan(5);
        assertThat(replayEvents.get(1)).contains("free space");
    }

    @Test
    void replayReachesTheTargetUnderLoad() {
        start(WRITER);
        assertThat(run(TICKS_MAX)).isTrue();
        assertThat(fetchedStates).isEqualTo(2);
        assertThat(replayEvents).hasSize(1);
        assertThat(orderedSeq - target.seq()).isLessThan(RETAINED_DECISIONS);
        assertThat(store.hasCheckpoint(target.seq() - 4L * INTERVAL)).isFalse();
        assertThat(transfer.report()).isEmpty();
    }

    @Test
    void peerThatWithholdsDecisionsDoesNotStopTheReplay() {
        sendsDecisions = peer -> peer != 2;
        start(WRITER);
        assertThat(run(TICKS_MAX)).isTrue();
        assertThat(replayEvents).hasSize(1);
    }

    @Test
    void spoolSurvivesTheReturnFromAnUnstableTargetToAStableOne() {
        start(WRITER);
        runUntilReplay();
        long unstableSeq = target.seq() + 100L * INTERVAL;
        transfer.setTarget(
                new CheckpointCertificate(unstableSeq, Digest.ZERO, List.of()), Map.of(target.seq(), target.state()));
        run(RETARGET_TICKS / 2);
        assertThat(run(TICKS_MAX)).isTrue();
        assertThat(fetchedStates).isEqualTo(2);
        assertThat(replayEvents).hasSize(1);
    }

    @Test
    void nothingIsReplayedBeforeTheProofOfALaterCheckpointIsDurable() {
        journalSyncs = false;
        start(WRITER);
        runUntilReplay();
        Digest base = store.durableRoot();
        run(RETARGET_TICKS);
        assertThat(store.durableRoot()).isEqualTo(base);
        journalSyncs = true;
        assertThat(run(TICKS_MAX)).isTrue();
    }

    @Test
    void stateIsFetchedIfTheTargetDoesNotBecomeStable() {
        journalSyncs = false;
        start(WRITER);
        assertFallsBackBecause("has not become stable");
    }

    @Test
    void stateIsFetchedIfTheReplayComputesADifferentOne() {
        start(DriverFixture.IDLE);
        assertFallsBackBecause("did not produce the certified state");
    }

    @Test
    void stateIsFetchedIfTheReplayLacksCode() {
        start(DriverFixture.machine((operation, state) -> {
            throw new Releases.MissingReleaseError("version 1 is missing");
        }));
        assertFallsBackBecause("version 1 is missing");
    }

    @Test
    void stateIsFetchedIfNoPeerHasTheDecisions() {
        sendsDecisions = peer -> false;
        start(WRITER);
        assertFallsBackBecause("no peer has sent");
    }

    @Test
    void stateIsFetchedIfTheSpoolLosesItsContent() {
        SpoolFile spool = new MemorySpoolFile(Long.MAX_VALUE);
        start(WRITER, spool);
        runUntilReplay();
        spool.clear();
        assertFallsBackBecause("unreadable");
    }

    @Test
    void stateIsFetchedIfTheReplayIsSlowerThanTheCluster() {
        millisPerTick *= 10;
        start(WRITER);
        assertFallsBackBecause("faster than this replica executes");
    }
}

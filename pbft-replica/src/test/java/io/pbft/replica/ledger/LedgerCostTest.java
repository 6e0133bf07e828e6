package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.driver.DriverFixture;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Counts the work that a ledger and its observers cause in a voter. The test runs each of the voter's threads. */
class LedgerCostTest {
    private static final NodeId VOTER = NodeId.replica(0);
    private static final NodeId OBSERVER = NodeId.client(5);
    private static final String LARGE_FILE = LedgerLayout.eraFile(9);
    private static final int READ_BYTES = 512 << 10;
    private static final Bytes READ = new LedgerFrames.Read(1, LARGE_FILE, 0, READ_BYTES).encode();

    private final SignedHistory history = new SignedHistory().execute(1, "put").checkpoint();
    private final CountingFiles files = new CountingFiles();
    private final Queue<Runnable> ledgerTasks = new ConcurrentLinkedQueue<>();
    private final Queue<Runnable> storeTasks = new ArrayDeque<>();
    private final VoterLedger ledger = new VoterLedger(
            new Config(0, new Quorum(4), 1, history.genesis.parameters()),
            new VoterLedger.Environment(
                    files,
                    SignedHistory.SCHEME,
                    ledgerTasks::add,
                    () -> 0,
                    (to, frame) -> false,
                    era -> Optional.empty(),
                    Optional.empty(),
                    cause -> {
                        throw new AssertionError(cause);
                    }));

    private static final class CountingFiles implements LedgerFiles {
        private final MemoryLedgerFiles stored = new MemoryLedgerFiles();
        private int largeReads;
        private int writes;
        private int fsyncs;

        @Override
        public Bytes read(String file, long offset, int length) {
            largeReads += file.equals(LARGE_FILE) ? 1 : 0;
            return stored.read(file, offset, length);
        }

        @Override
        public long size(String file) {
            return stored.size(file);
        }

        @Override
        public void write(String file, long offset, Bytes content) {
            writes++;
            stored.write(file, offset, content);
        }

        @Override
        public void sync(String file) {
            fsyncs++;
            stored.sync(file);
        }

        /** On a disk, this syncs the file and its directory. */
        @Override
        public void replace(String file, Bytes content) {
            fsyncs += 2;
            stored.replace(file, content);
        }

        @Override
        public void close() {}
    }

    @BeforeEach
    void registerObserver() {
        files.stored.replace(LARGE_FILE, Bytes.wrap(new byte[READ_BYTES]));
        ledger.onClientsChanged(new Effect.PublishClientKeys(Map.of(), List.of(), List.of(OBSERVER.index())));
    }

    /** Passes the effects of a write that is the last before a checkpoint to a driver. */
    private DriverFixture executeWrite() {
        LedgerBody body = history.bodies.get(0);
        List<Effect> effects = List.of(
                new Effect.AppendLedger(history.frontier(0), history.entries.get(0), body.batch(), body.leaves()),
                new Effect.SendReplies(
                        0,
                        List.of(new Effect.UnsignedReply(
                                0, 1, 1, 1, 1_000, Digest.ZERO, Outcome.EXECUTED, Bytes.EMPTY, true))),
                new Effect.TakeSnapshot(1, Map.of()));
        DriverFixture replica = new DriverFixture(
                input -> input.equals(DriverFixture.TICK) ? effects : List.of(),
                new MemoryStateStore(new MemoryStateStore.Disk(), storeTasks::add),
                ledger);
        replica.driver.handle(DriverFixture.TICK);
        assertThat(replica.halts).isEmpty();
        return replica;
    }

    private static void runAll(Queue<Runnable> tasks) {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
    }

    private void tick(int times) {
        for (int i = 0; i < times; i++) {
            ledger.tick();
            runAll(ledgerTasks);
        }
    }

    @Test
    void replyNeedsNoFsyncAndCheckpointNeedsAFixedNumber() {
        DriverFixture replica = executeWrite();

        assertThat(replica.sent).extracting(DriverFixture.Sent::to).containsExactly("client-0");
        assertThat(replica.journal.waiting()).isZero();
        assertThat(files.writes).isZero();
        assertThat(files.fsyncs).isZero();

        runAll(storeTasks);
        assertThat(files.fsyncs).as("before the checkpoint").isEqualTo(4);
        ledger.certify(history.head());
        assertThat(files.fsyncs).as("on the driver's thread").isEqualTo(4);
        runAll(ledgerTasks);
        assertThat(files.fsyncs)
                .as("with the head, which starts a file of heads")
                .isEqualTo(10);
    }

    @Test
    void floodOfReadsIsBoundedAndDelaysNeitherRepliesNorCheckpoints() {
        List<Bytes> responses = new ArrayList<>();
        long accepted = IntStream.range(0, 10_000)
                .filter(attempt -> ledger.tryHandleFrame(OBSERVER, READ, responses::add))
                .count();

        assertThat(accepted).isEqualTo(LedgerServer.QUEUED_READS_MAX);
        assertThat(ledgerTasks).hasSize(1);
        assertThat(executeWrite().sent).hasSize(1);
        runAll(storeTasks);
        assertThat(files.fsyncs).isPositive();
        assertThat(files.largeReads).as("outside the ledger's thread").isZero();

        tick(5);
        assertThat(files.largeReads).isEqualTo(responses.size()).isPositive();
        assertThat(files.largeReads * READ_BYTES).isLessThanOrEqualTo(5 * LedgerServer.BYTES_PER_TICK + READ_BYTES);
    }

    /** Uses real connections, because the test depends on what the transport does with unread responses. */
    @Test
    @Tag("slow")
    @Timeout(15)
    void stalledObserverLosesItsResponsesAndBlocksNothing() throws InterruptedException {
        Semaphore connections = new Semaphore(0);
        Semaphore arrivedReads = new Semaphore(0);
        FrameHandler handler = new FrameHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                if (from.peer().equals(VOTER)) {
                    from.pauseReading();
                } else {
                    ledger.tryHandleFrame(OBSERVER, frame, response -> from.respond(Lane.BULK, response));
                    arrivedReads.release();
                }
            }

            @Override
            public void onPeerConnection(NodeId peer, boolean up) {
                connections.release();
            }
        };
        Bytes voterKey = Digest.ZERO.toBytes();
        Bytes observerKey = Digest.of(voterKey).toBytes();
        Map<NodeId, PublicKey> keys = Map.of(
                VOTER, SignedHistory.SCHEME.signer(voterKey).publicKey(),
                OBSERVER, SignedHistory.SCHEME.signer(observerKey).publicKey());
        InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        try (Transport voter =
                new Transport(TransportConfig.replica(VOTER, voterKey, anyPort, Map.of(), keys), handler)) {
            voter.start();
            try (Transport observer = new Transport(
                    TransportConfig.client(OBSERVER, observerKey, Map.of(VOTER, voter.listenAddress()), keys),
                    handler)) {
                observer.start();
                connections.acquire(2);
                for (int i = 0; i < LedgerServer.QUEUED_READS_MAX; i++) {
                    assertThat(observer.send(VOTER, Lane.BULK, READ)).isTrue();
                }
                arrivedReads.acquire(LedgerServer.QUEUED_READS_MAX);
                tick(100);

                assertThat(files.largeReads).isEqualTo(LedgerServer.QUEUED_READS_MAX);
                assertThat(voter.stats().count(Incident.DROPPED_BULK_FULL)).isPositive();
                assertThat(executeWrite().sent).hasSize(1);
                runAll(storeTasks);
                assertThat(files.fsyncs).isPositive();
            }
        }
    }
}

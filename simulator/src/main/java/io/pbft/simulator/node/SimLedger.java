package io.pbft.simulator.node;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.driver.LedgerSink;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;

/**
 * Hosts a replica's real {@link VoterLedger} on virtual files that survive restarts. A Byzantine replica drops or
 * corrupts most of its responses. Not thread-safe.
 */
public final class SimLedger {
    private static final long TASK_MICROS_MAX = 2_000;

    private final World world;
    private final ReplicaNode node;
    private Disk files = new Disk();
    private Optional<VoterLedger> running = Optional.empty();

    /** Increases when a process ends, which cancels its tasks. */
    private long generation;

    private long lastTaskMicros;
    private long drawCount;

    /** Tracks the synced content separately, so that the checker sees the data that would survive a power loss. */
    private static final class Disk implements LedgerFiles {
        private final MemoryLedgerFiles current = new MemoryLedgerFiles();
        private final MemoryLedgerFiles synced = new MemoryLedgerFiles();

        @Override
        public Bytes read(String file, long offset, int length) {
            return current.read(file, offset, length);
        }

        @Override
        public long size(String file) {
            return current.size(file);
        }

        @Override
        public void write(String file, long offset, Bytes content) {
            current.write(file, offset, content);
        }

        @Override
        public void sync(String file) {
            current.sync(file);
            synced.replace(file, current.read(file, 0, (int) current.size(file)));
        }

        @Override
        public void replace(String file, Bytes content) {
            current.replace(file, content);
            synced.replace(file, content);
        }

        @Override
        public void close() {}
    }

    SimLedger(World world, ReplicaNode node) {
        this.world = world;
        this.node = node;
    }

    /** Opens the ledger for a new process, if its era has one. */
    LedgerSink open(Config config, Recovered recovered, Consumer<Throwable> halt) {
        if (!config.parameters().hasLedger()) {
            return LedgerSink.NONE;
        }
        long process = ++generation;
        VoterLedger ledger = new VoterLedger(
                config,
                new VoterLedger.Environment(
                        files,
                        world.scheme(),
                        task -> runInOrder(process, task),
                        () -> 1_000 * world.now(),
                        this::send,
                        era -> config.links().stream()
                                .filter(link -> link.plan().plan().era() == era)
                                .findFirst(),
                        config.era().number() == 0
                                ? Optional.of(Bytes.utf8(world.firstConfig().toJson()))
                                : Optional.empty(),
                        halt));
        running = Optional.of(ledger);
        ledger.start(config, recovered);
        scheduleTick(process, ledger);
        return ledger;
    }

    private long draw(long max) {
        return world.keyedRandom()
                .randomBetween(RandomDecisionKind.LATENCY, SplitMix64.mix(7, node.endpoint()), drawCount++, 0, max);
    }

    private void runInOrder(long process, Runnable task) {
        lastTaskMicros = Math.max(lastTaskMicros, world.now() + draw(TASK_MICROS_MAX));
        world.eventQueue().scheduleAt(lastTaskMicros, () -> {
            if (process == generation) {
                task.run();
            }
        });
    }

    private void scheduleTick(long process, VoterLedger ledger) {
        world.eventQueue()
                .scheduleAfter(
                        1_000L * VoterLedger.TICK_MILLIS,
                        () -> runInOrder(process, () -> {
                            ledger.tick();
                            scheduleTick(process, ledger);
                        }));
    }

    private boolean send(NodeId to, Bytes frame) {
        SimLedger peer = world.ledgers().get(to);
        if (peer == null || !peer.node.isUp() || world.network().isCut(node.node(), to, world.now())) {
            return false;
        }
        world.eventQueue()
                .scheduleAfter(
                        draw(world.options().latencyMaxMicros()),
                        () -> peer.running.ifPresent(ledger -> ledger.tryHandleFrame(
                                node.node(), frame, response -> peer.respond(node.node(), response))));
        return true;
    }

    private void respond(NodeId to, Bytes response) {
        byte[] frame = response.toByteArray();
        if (node.isByzantine() && draw(3) > 0) {
            frame[(int) draw(frame.length - 1)] ^= (byte) (1 << draw(7));
        }
        send(to, Bytes.wrap(frame));
    }

    /** Ends the process. Each write since the last sync may be lost or torn. */
    void crash() {
        if (running.isPresent()) {
            generation++;
            running = Optional.empty();
            files.current.crash(new Random(draw(Integer.MAX_VALUE)));
        }
    }

    void loseDisk() {
        crash();
        files = new Disk();
    }

    /** Retains the files that a recovery agent carries over. */
    void reinstall() {
        Disk before = files;
        loseDisk();
        for (String file : before.current.names()) {
            Bytes content = before.read(file, 0, (int) before.size(file));
            VoterLedger.nameAfterRecovery(file)
                    .filter(name -> files.size(name) == 0)
                    .ifPresent(name -> files.replace(name, content));
        }
    }

    /** Returns the status of the running ledger, or empty if the replica is down or has none. */
    public Optional<LedgerStatus> status() {
        return running.map(VoterLedger::status);
    }

    /** Returns the data that would survive a power loss. */
    public LedgerSource durableContent() {
        return LedgerSource.of(files.synced);
    }

    /** Returns the files as a different process on the same machine sees them. */
    public LedgerFiles currentFiles() {
        return files.current;
    }
}

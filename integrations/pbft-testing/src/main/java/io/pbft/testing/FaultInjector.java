package io.pbft.testing;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.WrappedCore;
import io.pbft.replica.server.Corruption;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Injects faults into one replica. It can drop the replica's messages to selected peers, and block its core to simulate
 * a process pause. Thread-safe.
 */
final class FaultInjector implements Corruption {
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition resumed = lock.newCondition();

    /** The replicas to which messages are dropped. */
    private volatile Set<Integer> blockedPeers = Set.of();

    private volatile boolean paused;

    void blockPeers(Set<Integer> replicas) {
        blockedPeers = Set.copyOf(replicas);
    }

    void pause() {
        paused = true;
    }

    void resume() {
        lock.lock();
        try {
            paused = false;
            resumed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public Parts corrupt(Config config, Sealer sealer, Parts honest) {
        return new Parts(new PausableCore(honest.core()), new PartitionedOutbox(config, honest.outbox()));
    }

    private void awaitResume() {
        lock.lock();
        try {
            while (paused) {
                resumed.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
        }
    }

    private final class PausableCore implements WrappedCore {
        private final Core core;

        PausableCore(Core core) {
            this.core = core;
        }

        @Override
        public void step(Input input, Effects out) {
            if (paused) {
                awaitResume();
            }
            core.step(input, out);
        }

        @Override
        public Core delegate() {
            return core;
        }
    }

    private final class PartitionedOutbox implements Outbox {
        private final Config config;
        private final Outbox outbox;

        PartitionedOutbox(Config config, Outbox outbox) {
            this.config = config;
            this.outbox = outbox;
        }

        @Override
        public void send(NodeId to, Message message) {
            if (!to.isReplica() || !blockedPeers.contains(to.index())) {
                outbox.send(to, message);
            }
        }

        @Override
        public void broadcast(Message message) {
            if (blockedPeers.isEmpty()) {
                outbox.broadcast(message);
                return;
            }
            for (int id = 0; id < config.quorum().replicas(); id++) {
                if (id != config.self()) {
                    send(NodeId.replica(id), message);
                }
            }
        }

        @Override
        public void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
            if (blockedPeers.isEmpty()) {
                outbox.propose(proposed, outlines);
            } else {
                broadcast(proposed);
            }
        }
    }
}

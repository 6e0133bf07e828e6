package io.pbft.simulator.node;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.DriverListener;
import io.pbft.replica.FetchPace;
import io.pbft.replica.Outbox;
import io.pbft.replica.Recovery;
import io.pbft.replica.ReplicaDriver;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.engine.Learner;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.server.disk.OwnVotes;
import io.pbft.simulator.check.Probes;
import io.pbft.simulator.model.Tap;
import io.pbft.simulator.world.SimJournal;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * One process of a replica, from start to exit. It hosts the real driver and core in place of a server, and sends
 * nothing after it has ended. Not thread-safe.
 */
final class SimProcess {
    /** The process's access to its disk and the network. */
    record Machine(SimJournal journal, StateStore store, Outbox outbox, Consumer<Throwable> halted) {}

    private final World world;
    private final ProcessHost node;
    private final Watch watch;
    private final Machine machine;
    private final long era;
    private Verifier verifier;

    /** The client keys that the replicated state authorizes, if the cluster has a registry. */
    private Map<Integer, PublicKey> served = Map.of();

    private final OwnVotes ownVotes;
    private final ReplicaDriver driver;
    private boolean over;

    /**
     * Recovers from the disk and starts the process.
     *
     * @throws RuntimeException if a real server would fail to start, for example with a {@link StorageFailure}
     */
    SimProcess(World world, ProcessHost node, Watch watch, Config config, Machine machine, boolean rejoin) {
        this.world = world;
        this.node = node;
        this.watch = watch;
        this.machine = machine;
        this.verifier = world.verifier(config);
        this.era = config.era().number();
        // The journal may contain requests from clients that are no longer authorized.
        Verifier own = world.hasFounders() ? verifier.ofOwnJournal() : verifier;
        Recovered recovered = Recovery.recover(config, machine.journal(), machine.store(), own, node.name(), rejoin);
        this.ownVotes = new OwnVotes(node.index(), recovered);
        boolean isMember = config.era().members().has(node.index());
        Core core = new WatchedCore(
                isMember ? Replica.withInvariantChecks(config, recovered) : new Learner(config, recovered),
                world,
                node,
                watch);
        Outbox gate = new Gate();
        if (node.correct() && isMember) {
            Tap tap = new Tap(config, recovered, watch::did, node.entered());
            core = tap.core(core);
            gate = tap.outbox(gate);
        }
        this.driver = new ReplicaDriver(
                config,
                core,
                recovered.reserved(),
                new ReplicaDriver.Seams(
                        node.sealer(),
                        machine.journal(),
                        machine.store(),
                        world.application().machine(node.name(), node.correct()),
                        gate,
                        new Listener(),
                        Runnable::run),
                FetchPace.FULL,
                world.readBytes());
    }

    Verifier verifier() {
        return verifier;
    }

    /** Returns whether the process accepts a connection from a client or administrator that presents this key. */
    boolean serves(NodeId client, PublicKey key) {
        return key.equals(served.get(client.index()));
    }

    ReplicaReport report() {
        return driver.report();
    }

    /** Reports to the checkers whether the store can serve the root of the stable checkpoint. */
    void reportStore() {
        if (node.correct()) {
            long stable = driver.report().stableCheckpoint();
            watch.stores(
                    node.index(),
                    stable,
                    machine.store().node(stable, Bytes.EMPTY).isPresent());
        }
    }

    void handle(Input input) {
        driver.handle(input);
    }

    /** Returns whether a vote is obsolete. A server skips such votes unless its verifiers run ahead of its core. */
    boolean isSpent(Message message) {
        return driver.spentVotes().has(message);
    }

    /**
     * Delivers a verified message after checking it against this replica's own votes. Byzantine replicas skip the
     * check, because their core is unaware of the votes that the behaviours sent.
     */
    void receive(Input.Received received) {
        if (!node.lies()) {
            try {
                ownVotes.check(received.message().message());
            } catch (StorageFailure lost) {
                driver.halt(lost);
                return;
            }
        }
        driver.handle(received);
    }

    void halt(Throwable cause) {
        driver.halt(cause);
    }

    /** Kills the process. A random part of the write in progress survives. */
    void kill() {
        reportStore();
        over = true;
        machine.journal().crash();
    }

    /** Shuts down gracefully and flushes the journal. */
    void stop() {
        reportStore();
        over = true;
        driver.rest();
        machine.journal().finish();
    }

    /** Flushes the journal before the replica continues in the next era. */
    void leave() {
        machine.journal().finish();
    }

    /** Forwards outgoing messages while the process runs, and reports them to the checkers. */
    private final class Gate implements Outbox {
        @Override
        public void send(NodeId to, Message message) {
            if (isOpen(message)) {
                machine.outbox().send(to, message);
            }
        }

        @Override
        public void broadcast(Message message) {
            if (isOpen(message)) {
                ownVotes.sent(message);
                machine.outbox().broadcast(message);
            }
        }

        @Override
        public void propose(Proposal proposal, Map<Integer, Outline> outlines) {
            if (isOpen(proposal)) {
                ownVotes.sent(proposal);
                machine.outbox().propose(proposal, outlines);
            }
        }

        private boolean isOpen(Message message) {
            if (over) {
                return false;
            }
            if (node.correct()) {
                watch.sent(node.index(), message);
            } else if (!node.lies()) {
                watch.sentByUnreliable(node.index(), driver.report().stableCheckpoint(), message);
            }
            return true;
        }
    }

    private final class Listener implements DriverListener {
        @Override
        public void note(Effect.Note note) {
            world.probe(Probes.note(note.event()));
            world.trace().event("note", node.name(), note.view(), note.seq(), note.event() + ": " + note.detail());
            if (node.correct()) {
                watch.noted(node.index(), note);
            }
        }

        @Override
        public void accuse(Signed<?> first, Signed<?> second) {
            world.trace()
                    .event(
                            "accuse",
                            node.name(),
                            0,
                            0,
                            String.valueOf(first.statement().signer()));
            watch.accused(node.index(), first, second);
        }

        @Override
        public void completes(NodeId from, Proposal proposal) {
            node.completes(from, proposal);
        }

        @Override
        public void serves(Map<Integer, PublicKey> clients, List<Succession> successions) {
            served = clients;
            verifier = world.eras().verifierServing(era, clients);
        }

        @Override
        public void crosses(Link link) {
            over = true;
            node.crosses(link);
        }

        @Override
        public void halted(Throwable cause) {
            over = true;
            machine.journal().crash();
            machine.halted().accept(cause);
        }
    }
}

package io.pbft.simulator.node;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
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
 * One process of a replica, from its start to its end: the real driver around the real core, and what a server has around these.
 * After its end it says nothing. NOT thread-safe.
 */
final class SimProcess {
    /** What outlives the process, and what it sends through. */
    record Machine(SimJournal journal, StateStore store, Outbox outbox, Consumer<Throwable> halted) {}

    private final World world;
    private final ReplicaNode node;
    private final Watch watch;
    private final Machine machine;
    private final long era;
    private Verifier verifier;

    /** Whom the replicated state says to serve, where it does. */
    private Map<Integer, PublicKey> served = Map.of();

    private final OwnVotes ownVotes;
    private final ReplicaDriver driver;
    private boolean over;

    /** @throws RuntimeException where a server would not start, such as {@link StorageFailure} */
    SimProcess(World world, ReplicaNode node, Watch watch, Config config, Machine machine, boolean rejoin) {
        this.world = world;
        this.node = node;
        this.watch = watch;
        this.machine = machine;
        this.verifier = world.verifier(config);
        this.era = config.era().number();
        // Those who signed what lies in the journal need not be served now.
        Verifier own = world.hasFounders() ? verifier.ofOwnJournal() : verifier;
        Recovered recovered = Recovery.recover(config, machine.journal(), machine.store(), own, node.name(), rejoin);
        this.ownVotes = new OwnVotes(node.index(), recovered);
        boolean isMember = config.era().members().has(node.index());
        Core core = new WatchedCore(
                isMember ? new Replica(config, recovered) : new Learner(config, recovered), world, node, watch);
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

    /** Whether it keeps a connection with this client, or administrator, that shows this key. */
    boolean serves(NodeId client, PublicKey key) {
        return key.equals(served.get(client.index()));
    }

    ReplicaReport report() {
        return driver.report();
    }

    void handle(Input input) {
        driver.handle(input);
    }

    /** A server does not look at votes that it has no more use for, unless its verifiers are ahead of its core. */
    boolean isSpent(Message message) {
        return driver.spentVotes().has(message);
    }

    /** A verified message, past the server's watch over its own votes. One that is made to lie knows not all that it says. */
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

    /** It ends at once: of what was not durable, chance decides how much is there. */
    void kill() {
        over = true;
        machine.journal().crash();
    }

    /** It ends in order: what was promised is on the disk. */
    void stop() {
        over = true;
        driver.rest();
        machine.journal().finish();
    }

    /** It goes on in the next era: what was promised is on the disk. */
    void leave() {
        machine.journal().finish();
    }

    /** What it says while it runs; the checkers hear what a correct one says. */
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

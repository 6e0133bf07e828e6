package io.pbft.simulator.node;

import io.pbft.client.core.AgreedReply;
import io.pbft.client.core.ClientCore;
import io.pbft.client.core.Config;
import io.pbft.client.core.Effect;
import io.pbft.client.core.Effects;
import io.pbft.client.core.Failure;
import io.pbft.client.core.Input;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
import io.pbft.simulator.check.Probes;
import io.pbft.simulator.world.Fault;
import io.pbft.simulator.world.Parcel;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Hosts a real client core and supplies its key, sessions and network access. It can restart with the same key or a new
 * key. Not thread-safe.
 */
final class ClientProcess {
    /** The application that submits operations and receives their outcomes. */
    interface User {
        void send(int to, Message message);

        void answered(long ticket, AgreedReply answer);

        void read(long ticket, Effect.CompleteRead read);

        void failed(long ticket, Failure failure);

        /** Receives the effects that concern event subscriptions. */
        void told(Effect effect);
    }

    private final World world;
    private final NodeId node;
    private final int index;
    private final String name;
    private Verifier verifier;
    private final Watch watch;
    private final User user;
    private final Effects effects = new Effects();
    private final Map<Long, Signed<Request>> signed = new TreeMap<>();
    private NodeKey key;
    private ClientCore core;
    private long sessions;

    ClientProcess(World world, NodeId node, String name, NodeKey key, Watch watch, User user) {
        this.world = world;
        this.node = node;
        this.index = node.index();
        this.name = name;
        this.verifier = world.verifierOf(node);
        this.watch = watch;
        this.user = user;
        this.key = key;
        this.core = newCore();
    }

    NodeKey key() {
        return key;
    }

    Verifier verifier() {
        return verifier;
    }

    private ClientCore newCore() {
        VerifierContext file = world.eras().told();
        Config config = Config.of(
                index,
                file.era().members(),
                file.era().number(),
                file.parameters(),
                world.options().spreadBytes());
        return new ClientCore(config, newEpoch());
    }

    /** Derives a session epoch from the clock, as a real client does. */
    private long newEpoch() {
        long clock = World.WALL_MILLIS + world.options().clientClockAheadMillis(index, world.now());
        return newEpoch(clock + world.now() / 1_000 + sessions);
    }

    /**
     * Derives a session epoch from a given time, such as the time that the core suggests after a session was rejected.
     */
    private long newEpoch(long millis) {
        sessions++;
        return millis << 20 | (world.keyed().bits(Fault.KEY, ~index, sessions) & 0xfffff);
    }

    /** Opens a session, as a real client does before its first request. */
    void askForSession() {
        step(new Input.SessionBegan(newEpoch(), true));
    }

    /** Restarts with the given key. The outcomes of in-flight operations remain unknown. */
    void restart(NodeKey next) {
        renew(next);
        askForSession();
    }

    /** Replaces the core and the key without opening a session. */
    void renew(NodeKey next) {
        key = next;
        signed.clear();
        verifier = world.verifierOf(node);
        core = newCore();
    }

    void deliver(Parcel parcel) {
        if (verdict(parcel).orElse(null) instanceof Verdict.Accepted accepted) {
            step(new Input.Received(accepted.message()));
        }
    }

    Optional<Verdict> verdict(Parcel parcel) {
        try {
            Verdict verdict = parcel.verdict(verifier);
            if (verdict instanceof Verdict.Rejected rejected) {
                world.probe(Probes.rejected(rejected.reason()));
            }
            return Optional.of(verdict);
        } catch (RuntimeException e) {
            watch.failed(name, e);
            return Optional.empty();
        }
    }

    void step(Input input) {
        try {
            core.step(input, effects);
        } catch (RuntimeException e) {
            watch.failed(name, e);
            return;
        }
        for (Effect effect : effects.drain()) {
            carryOut(effect);
        }
    }

    private Signed<Request> signed(Request request) {
        return signed.computeIfAbsent(
                request.first(), first -> key.sealer().seal(request).message());
    }

    private void carryOut(Effect effect) {
        if (effect instanceof Effect.SendRequest e) {
            Signed<Request> request = signed(e.request());
            e.to().forEach(replica -> user.send(replica, request));
        } else if (effect instanceof Effect.SpreadRequest e) {
            Spread spread = new Spread(signed(e.request()));
            e.to().forEach(replica -> user.send(replica, spread));
        } else if (effect instanceof Effect.ForgetRequest e) {
            signed.remove(e.first());
        } else if (effect instanceof Effect.Send e) {
            user.send(e.to(), e.message());
        } else if (effect instanceof Effect.Complete e) {
            user.answered(e.ticket(), e.answer());
        } else if (effect instanceof Effect.CompleteRead e) {
            user.read(e.ticket(), e);
        } else if (effect instanceof Effect.Fail e) {
            user.failed(e.ticket(), e.failure());
        } else if (effect instanceof Effect.BeginSession e) {
            world.probe("session ended: " + e.reason());
            signed.clear();
            step(new Input.SessionBegan(newEpoch(e.millis())));
        } else {
            user.told(effect);
        }
    }
}

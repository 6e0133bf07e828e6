package io.pbft.benchmarks.attack;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.WrappedCore;
import io.pbft.replica.server.Corruption;
import io.pbft.testing.Lies;
import org.jspecify.annotations.Nullable;

/** Switches a replica between correct and Byzantine behavior at runtime. Thread-safe. */
final class SwitchableCorruption implements Corruption {
    private static final long SEED = 1;

    private @Nullable Config config;
    private @Nullable Sealer sealer;
    private @Nullable Parts correctParts;
    private volatile @Nullable VoteFlood voteFlood;

    /** The most recent vote that the replica broadcast. */
    private volatile @Nullable Vote lastVote;

    /** The currently active core and outbox. */
    private volatile @Nullable Parts activeParts;

    @Override
    public synchronized Parts corrupt(Config ownConfig, Sealer ownSealer, Parts parts) {
        config = ownConfig;
        sealer = ownSealer;
        correctParts = parts;
        activeParts = parts;
        return new Parts(new SwitchingCore(), new SwitchingOutbox());
    }

    /**
     * Starts an attack.
     *
     * @param way {@code storm}, {@code forged-storm}, or a behavior that {@code pbft replica --byzantine} accepts
     */
    synchronized void startAttack(String way) {
        Config own = requireStarted(config);
        Sealer signs = requireStarted(sealer);
        Parts correct = requireStarted(correctParts);
        if (way.endsWith("storm")) {
            voteFlood = new VoteFlood(
                    own, signs, correct.outbox(), way.startsWith("forged"), () -> requireStarted(lastVote));
            voteFlood.start();
        } else {
            activeParts = Lies.of(way, SEED, () -> {}).corrupt(own, signs, correct);
        }
    }

    /** Stops the attack and restores correct behavior. */
    synchronized void stopAttack() {
        activeParts = requireStarted(correctParts);
        if (voteFlood != null) {
            voteFlood.stop();
            voteFlood = null;
        }
    }

    private static <T> T requireStarted(@Nullable T value) {
        if (value == null) {
            throw new IllegalStateException("the replica has not started");
        }
        return value;
    }

    private final class SwitchingCore implements WrappedCore {
        @Override
        public void step(Input input, Effects out) {
            requireStarted(activeParts).core().step(input, out);
            VoteFlood blowing = voteFlood;
            if (blowing != null && input instanceof Input.Tick) {
                blowing.broadcastGenerated();
            }
        }

        @Override
        public Core delegate() {
            return requireStarted(activeParts).core();
        }
    }

    private final class SwitchingOutbox implements Outbox {
        @Override
        public void send(NodeId to, Message message) {
            requireStarted(activeParts).outbox().send(to, message);
        }

        @Override
        public void broadcast(Message message) {
            if (message instanceof Signed<?> signed && signed.statement() instanceof Vote vote) {
                lastVote = vote;
            }
            requireStarted(activeParts).outbox().broadcast(message);
        }
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.adversary.Attack;
import io.pbft.simulator.adversary.FaultyReplica;
import io.pbft.simulator.world.MessageHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeoutException;
import java.util.function.BiPredicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Runs a user's {@link Attack} as a behaviour. The messages of a call are sent after it has returned, so an exception in pbft
 * is never blamed on the attack. Each deviation is a keyed decision, which the minimizer can remove.
 */
final class UserAttack extends Behaviour {
    private static final int SENDS_PER_CALL_MAX = 10_000;

    private record Send(NodeId to, PaperMessage message, long delayMicros) {
        @Override
        public String toString() {
            return message + " to " + to + (delayMicros == 0 ? "" : " after " + delayMicros + " us");
        }
    }

    private record Decision(boolean delivers, List<Send> sends) {
        @Override
        public String toString() {
            return "sent " + sends.stream().limit(4).toList() + (delivers ? "" : " and dropped the message");
        }
    }

    private final BehaviourSpec spec;
    private final ByzantineHost host;
    private final List<Copy> copies;
    private boolean hasFailed;

    UserAttack(BehaviourSpec spec, ByzantineHost host) {
        this.spec = spec;
        this.host = host;
        AttackCode code = AttackCode.named(spec.name());
        this.copies = host.collusionState().attacks.join(host, code).stream()
                .map(loader -> new Copy(code, loader))
                .toList();
    }

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        PaperMessage shown = show(message, NodeId.replica(host.self()));
        List<Send> sends = decide("onSend", context, (attack, replica) -> {
                    attack.onSend(to, shown, replica);
                    return true;
                })
                .sends();
        List<Send> unchanged = host.isPeer(to) ? List.of(new Send(to, shown, 0)) : List.of();
        if (sends.equals(unchanged) || !context.shouldMisbehave(1, to, MessageHash.decisionKey(message))) {
            context.forward(to, message);
            return;
        }
        if (host.isPeer(to) && sends.stream().noneMatch(send -> send.to.equals(to))) {
            context.withhold(to, message);
        }
        boolean isPending = true;
        for (Send send : sends) {
            if (!isPending || !send.to.equals(to) || !send.message.equals(shown)) {
                context.sendForged(send.to, send.message.wire(), send.delayMicros);
                continue;
            }
            isPending = false;
            if (send.delayMicros == 0) {
                context.forward(to, message);
            } else {
                context.delay(to, message, send.delayMicros);
            }
        }
    }

    @Override
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
        PaperMessage shown = show(message, from);
        Decision decision = decide("onReceive", context, (attack, replica) -> attack.onReceive(from, shown, replica));
        sendInvented(decision, context);
        if (decision.delivers || !context.shouldMisbehave(1, from, ~MessageHash.decisionKey(message))) {
            return true;
        }
        context.withhold(from, message);
        return false;
    }

    @Override
    void tick(BehaviourContext context) {
        Decision decision = decide("onTick", context, (attack, replica) -> {
            attack.onTick(replica);
            return true;
        });
        sendInvented(decision, context);
    }

    private static void sendInvented(Decision decision, BehaviourContext context) {
        for (Send send : decision.sends) {
            if (context.shouldMisbehave(1, send.to, MessageHash.decisionKey(send.message.wire()))) {
                context.sendForged(send.to, send.message.wire(), send.delayMicros);
            }
        }
    }

    private PaperMessage show(Message message, NodeId origin) {
        if (message instanceof ProposedBatch proposed) {
            host.collusionState().attacks.observe(proposed.batch());
        }
        return new PaperMessage(message, origin, host);
    }

    /** Calls every copy. A failure goes to the host, because the replica's driver would treat an exception as its own. */
    private Decision decide(String method, BehaviourContext context, BiPredicate<Attack, FaultyReplica> call) {
        try {
            SimulationThread.setRunning(this);
            if (!hasFailed) {
                Decision decision = copies.get(0).decide(method, context, call);
                Decision control = copies.size() == 1 ? decision : copies.get(1).decide(method, context, call);
                if (decision.equals(control)) {
                    return decision;
                }
                throw new AttackException(
                        spec.name() + ": the attack is not deterministic, so a seed would not reproduce its"
                                + " run. Use only FaultyReplica.random and FaultyReplica.elapsed. For the same input, "
                                + method + " "
                                + decision + " in one copy of the attack, but " + control + " in a second copy");
            }
        } catch (AttackException e) {
            hasFailed = true;
            host.onAttackFailed(withReplica(e.getMessage(), e.getCause()));
        } finally {
            SimulationThread.setRunning(null);
        }
        return new Decision(false, List.of());
    }

    /** Returns the error for a run whose thread is stuck in this attack. If that thread ever continues, its run ends. */
    AttackException abandon(Thread simulation) {
        String problem = "has blocked or computed for " + SimulationThread.SECONDS_MAX
                + " seconds of real time. To wait, use onTick or a delay";
        TimeoutException cause = new TimeoutException();
        cause.setStackTrace(simulation.getStackTrace());
        copies.forEach(copy -> copy.loader.stop(problem));
        simulation.interrupt();
        return withReplica(AttackLoader.place(spec.name(), cause) + ": the attack " + problem, cause);
    }

    private AttackException withReplica(@Nullable String message, @Nullable Throwable cause) {
        return new AttackException(
                message + " (replica " + host.self() + " at " + host.nowMicros() / 1_000 + " ms)", cause);
    }

    /** One instance of the attack, and the replica as that instance sees it. */
    private final class Copy implements FaultyReplica {
        private final AttackCode code;
        private final AttackLoader loader;
        private final List<Send> sends = new ArrayList<>();
        private @Nullable Attack attack;
        private @Nullable RandomGenerator random;
        private long view;
        private boolean isInCall;

        /**
         * How many messages of this call are exempt from the run's limit. The first message of {@code onSend} replaces the
         * original. The messages of {@code onTick} cannot multiply, because only the clock causes that call.
         */
        private int exemptCount;

        Copy(AttackCode code, AttackLoader loader) {
            this.code = code;
            this.loader = loader;
        }

        Decision decide(String method, BehaviourContext context, BiPredicate<Attack, FaultyReplica> call) {
            if (attack == null) {
                attack = loader.call(code.name, code.constructor(loader)::newInstance);
                random = new SplittableRandom(context.randomBits(0, 0));
            }
            Attack created = attack;
            view = context.highestSentView();
            sends.clear();
            exemptCount = switch (method) {
                case "onTick" -> SENDS_PER_CALL_MAX;
                case "onSend" -> 1;
                default -> 0;
            };
            isInCall = true;
            try {
                return new Decision(loader.call(code.name, () -> call.test(created, this)), List.copyOf(sends));
            } finally {
                isInCall = false;
            }
        }

        @Override
        public NodeId id() {
            return NodeId.replica(host.self());
        }

        @Override
        public Quorum quorum() {
            return new Quorum(host.replicaCount());
        }

        @Override
        public ProtocolParameters parameters() {
            return host.parameters();
        }

        @Override
        public long view() {
            return view;
        }

        @Override
        public Duration elapsed() {
            return Duration.ofNanos(1_000 * host.nowMicros());
        }

        @Override
        public RandomGenerator random() {
            return Objects.requireNonNull(random);
        }

        @Override
        public String argument() {
            return spec.argument();
        }

        @Override
        public io.pbft.simulator.adversary.Message create(
                io.pbft.simulator.adversary.Message.Type type, long view, long seq) {
            return PaperMessage.create(type, view, seq, host);
        }

        @Override
        public void send(NodeId to, io.pbft.simulator.adversary.Message message, Duration delay) {
            if (!isInCall) {
                throw loader.stop("sent a message through " + id() + " outside a call for that replica."
                        + " Send it from that replica's own call, such as onTick");
            } else if (delay.isNegative() || delay.compareTo(Duration.ofHours(1)) > 0) {
                throw new IllegalArgumentException("the delay must be between zero and an hour, but is " + delay);
            } else if (sends.size() == SENDS_PER_CALL_MAX) {
                throw loader.stop("sent more than " + SENDS_PER_CALL_MAX + " messages in one call");
            } else if (!host.isPeer(to)) {
                host.onMisaddressed(spec);
            } else if (sends.size() >= exemptCount && ++loader.extraMessages > host.extraMessagesMax()) {
                throw loader.stop("sent more than " + host.extraMessagesMax() + " extra messages in this run. If"
                        + " faulty replicas repeat each other's messages, repeat each message only once");
            } else {
                sends.add(new Send(
                        to, (PaperMessage) Objects.requireNonNull(message, "message"), delay.toNanos() / 1_000));
            }
        }
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.FaultCounts;
import io.pbft.simulator.world.MessageHash;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Intercepts the outgoing messages of a Byzantine client, which signs only with its own key. Invented operations have
 * negative numbers. They are reported to the checkers as operations that may execute and whose result is unknown. Not
 * thread-safe.
 */
public final class ByzantineClient {
    private static final int REPLAY_BUFFER_MAX = 64;
    private static final int FLOOD_PER_TICK = 2;

    /** Limits invented operations, because operations without replies slow down the linearizability search. */
    private static final int INVENTED_OPERATIONS_MAX = 24;

    /**
     * Limits a greedy client's extra operations. They read a key that is never written, so their order is irrelevant.
     */
    private static final int GREEDY_REQUESTS_MAX = 3_000;

    private static final int GREEDY_PER_TICK = 300;
    private static final long GREEDY_NUMBER_OFFSET = 1_000_000;

    private static final int REJECTED_PER_TICK = 24;
    private static final int REJECTED_TICKS_MAX = 500;

    /** A large value that consumes result capacity. */
    private static final String LARGE_VALUE = "x".repeat(400);

    private final World world;
    private final ClientNode node;
    private final List<BehaviourSpec> specs;
    private final RunObserver observer;
    private final List<Message> replayBuffer = new ArrayList<>();

    /** Identifies a request by its session and first operation number. */
    private record RequestId(long epoch, long first) {}

    /**
     * The operations that a hoarding client substituted. The session is part of the key, because operations in
     * different sessions are distinct.
     */
    private final Map<RequestId, List<Bytes>> hoardedOperations = new HashMap<>();

    private long inventedCount;
    private long greedyCount;
    private long rejectedTicks;
    private long ticks;

    /** The first recipient of the latest request, which is usually the primary. */
    private int primary;

    private ByzantineClient(World world, ClientNode node, List<BehaviourSpec> specs, RunObserver observer) {
        this.world = world;
        this.node = node;
        this.specs = specs;
        this.observer = observer;
    }

    public static void install(World world, ClientNode node, List<BehaviourSpec> specs, RunObserver watch) {
        ByzantineClient byzantine = new ByzantineClient(world, node, specs, watch);
        node.makeByzantine(byzantine::send, byzantine::tick);
    }

    private boolean isBehaviourActive(String name) {
        return specs.stream().anyMatch(spec -> spec.name().equals(name) && spec.isActive(world.now()));
    }

    /** Returns whether the limit allows more invented operations. Each is unique, so it has one position in the log. */
    private boolean canInvent(Request request) {
        return inventedCount + request.operations().size() <= INVENTED_OPERATIONS_MAX;
    }

    private boolean shouldMisbehave(double probability, long about) {
        return world.keyedRandom()
                .shouldInjectFault(
                        RandomDecisionKind.LIE, probability, SplitMix64.mix(~node.endpoint(), about), 0, world.now());
    }

    private void forward(int to, Message message) {
        world.network().send(node.endpoint(), NodeId.replica(to), message, 0);
    }

    private void sendForged(String name, int to, Message message) {
        sendForged(name, to, message, Optional.empty());
    }

    private void sendForged(String name, int to, Message message, Optional<Message> replacement) {
        world.trace().recordForgery(node.name(), NodeId.replica(to), MessageHash.of(message), name, replacement);
        countAction(name);
        forward(to, message);
    }

    private void withhold(String name, int to, Message message) {
        world.trace().recordEvent("withhold", node.name(), MessageHash.of(message), to, name);
        countAction(name);
    }

    private void countAction(String name) {
        specs.stream()
                .filter(spec -> spec.name().equals(name) && spec.isActive(world.now()))
                .forEach(spec -> world.faultCounts().add(new FaultCounts.NodeBehaviour(node.node(), spec)));
    }

    private void send(int to, Message message) {
        if (message instanceof SpreadRequest spread) {
            sendSpreadRequest(to, spread);
            return;
        }
        if (!(message instanceof Signed<?> signed && signed.statement() instanceof Request request)) {
            forward(to, message);
            return;
        }
        primary = replayBuffer.contains(message) ? primary : to;
        saveForReplay(message);
        long about = SplitMix64.mix(request.firstNumber(), to);
        if (isBehaviourActive("partial-spread")
                && request.operationBytes() > 0
                && shouldMisbehave(0.8, SplitMix64.mix(request.firstNumber(), ticks))) {
            // Suppress the timely retransmission as well.
            withhold("partial-spread", to, message);
        } else if (isBehaviourActive("partial-send")
                && to != request.firstNumber() % world.options().replicas()
                && shouldMisbehave(1, about)) {
            withhold("partial-send", to, message);
        } else if (isBehaviourActive("conflicting-requests") && canInvent(request) && shouldMisbehave(0.5, about)) {
            sendForged(
                    "conflicting-requests",
                    to,
                    conflictingRequest(request, request.firstNumber()),
                    Optional.of(message));
        } else if (isBehaviourActive("hoard") && shouldMisbehave(1, request.firstNumber())) {
            sendHoardingRequest(to, request, message);
        } else if (isBehaviourActive("number-jump")
                && canInvent(request)
                && shouldMisbehave(0.3, request.firstNumber())) {
            long jump = (world.keyedRandom().randomBits(RandomDecisionKind.MUTATE, about, 1) & 1) == 0
                    ? 1_000_000_000L
                    : 40;
            sendForged(
                    "number-jump", to, conflictingRequest(request, request.firstNumber() + jump), Optional.of(message));
        } else if (isBehaviourActive("forge") && shouldMisbehave(0.7, about)) {
            forward(to, message);
            int victim = (int) ((request.client() + 1L) % world.options().clients());
            Request forged = new Request(
                    victim,
                    request.epoch(),
                    request.lowestUnacked(),
                    request.firstNumber(),
                    request.replier(),
                    request.operations());
            sendForged("forge", to, new Signed<>(forged, signed.signature()));
        } else {
            forward(to, message);
        }
    }

    /** Withholds a spread request from some replicas, or sends a different request to each. */
    private void sendSpreadRequest(int to, SpreadRequest spread) {
        Request request = spread.request().statement();
        saveForReplay(spread.request());
        long about = SplitMix64.mix(request.firstNumber(), to);
        if (isBehaviourActive("partial-spread") && shouldMisbehave(0.5, about)) {
            withhold("partial-spread", to, spread);
        } else if (isBehaviourActive("conflicting-requests") && canInvent(request) && shouldMisbehave(0.5, about)) {
            sendForged(
                    "conflicting-requests",
                    to,
                    new SpreadRequest(conflictingRequest(request, request.firstNumber())),
                    Optional.of(spread));
        } else {
            forward(to, spread);
        }
    }

    /** Requests large results and never acknowledges them. */
    private void sendHoardingRequest(int to, Request request, Message replacement) {
        RequestId requestId = new RequestId(request.epoch(), request.firstNumber());
        List<Bytes> operations = hoardedOperations.get(requestId);
        if (operations == null && canInvent(request)) {
            operations = new ArrayList<>();
            for (int i = 0; i < request.operations().size(); i++) {
                operations.add(inventOperation(LARGE_VALUE));
            }
            hoardedOperations.put(requestId, operations);
        }
        Request greedy = new Request(
                request.client(),
                request.epoch(),
                1,
                request.firstNumber(),
                -1,
                operations == null ? request.operations() : operations);
        sendForged("hoard", to, node.sealer().seal(greedy).message(), Optional.of(replacement));
    }

    private void saveForReplay(Message message) {
        if (replayBuffer.size() < REPLAY_BUFFER_MAX) {
            replayBuffer.add(message);
        } else {
            replayBuffer.set((int) (ticks % REPLAY_BUFFER_MAX), message);
        }
    }

    /** Returns a validly signed request in the same session with different operations. */
    private Signed<Request> conflictingRequest(Request request, long first) {
        List<Bytes> operations = new ArrayList<>();
        for (int i = 0; i < request.operations().size(); i++) {
            operations.add(inventOperation(""));
        }
        return node.sealer()
                .seal(new Request(
                        request.client(),
                        request.epoch(),
                        request.lowestUnacked(),
                        first,
                        request.replier(),
                        operations))
                .message();
    }

    private Bytes inventOperation(String more) {
        long number = -1 - inventedCount++ - (long) INVENTED_OPERATIONS_MAX * node.index();
        Call call = new Call(number, "put", "k" + Math.floorMod(number, 5), "lie" + number + more, "");
        Bytes operation = call.encode();
        observer.onCallInvoked(node.index(), false, call, operation, false);
        return operation;
    }

    private void tick() {
        ticks++;
        if (replayBuffer.isEmpty()) {
            return;
        }
        if (isBehaviourActive("replay")) {
            replayOldRequests("replay", 1);
        }
        if (isBehaviourActive("flood")) {
            replayOldRequests("flood", FLOOD_PER_TICK);
        }
        if (isBehaviourActive("greedy")) {
            sendGreedyRequests("greedy", 1);
        }
        if (isBehaviourActive("hidden-backlog")) {
            sendGreedyRequests("hidden-backlog", GREEDY_PER_TICK);
        }
        if (isBehaviourActive("rejected-backlog") && rejectedTicks++ < REJECTED_TICKS_MAX) {
            sendRejectedRequests();
        }
    }

    /** Repeats requests beyond the window. Only the backups receive the one with the highest number. */
    private void sendRejectedRequests() {
        Request old = (Request) ((Signed<?>) replayBuffer.get(0)).statement();
        for (int i = 1; i <= REJECTED_PER_TICK; i++) {
            Request request = new Request(old.client(), old.epoch(), 1, (1L << 32) + i, -1, List.of(Bytes.EMPTY));
            sendBacklog("rejected-backlog", request, i < REJECTED_PER_TICK, i == REJECTED_PER_TICK);
        }
    }

    private void sendBacklog(String name, Request request, boolean toPrimary, boolean toBackups) {
        Message message = node.sealer().seal(request).message();
        for (int to = 0; to < world.options().replicas(); to++) {
            if (to == primary ? toPrimary : toBackups) {
                sendForged(name, to, message);
            }
        }
    }

    /** Sends valid requests in a separate session without waiting for replies. */
    private void sendGreedyRequests(String name, int revealInterval) {
        Request oldRequest = (Request) ((Signed<?>) replayBuffer.get(0)).statement();
        for (int i = 0; i < GREEDY_PER_TICK && greedyCount < GREEDY_REQUESTS_MAX; i++) {
            greedyCount++;
            long number = -GREEDY_NUMBER_OFFSET - greedyCount - (long) GREEDY_REQUESTS_MAX * node.index();
            Call call = new Call(number, "get", "greedy", "", "");
            Bytes operation = call.encode();
            observer.onCallInvoked(node.index(), false, call, operation, false);
            Request request =
                    new Request(oldRequest.client(), oldRequest.epoch() + 1, 1, greedyCount, -1, List.of(operation));
            sendBacklog(name, request, true, greedyCount % revealInterval == 0);
        }
    }

    private void replayOldRequests(String name, int times) {
        for (int i = 0; i < times; i++) {
            long about = SplitMix64.mix(ticks, i);
            long chance = world.keyedRandom().randomBits(RandomDecisionKind.MUTATE, about, node.endpoint());
            int to = (int) Long.remainderUnsigned(chance, world.options().replicas());
            if (shouldMisbehave(0.6, about)) {
                Message message = replayBuffer.get((int) Long.remainderUnsigned(chance >>> 16, replayBuffer.size()));
                Request request = (Request) ((Signed<?>) message).statement();
                if (name.equals("flood") && (chance >>> 60) < 4 && canInvent(request)) {
                    message = conflictingRequest(request, request.firstNumber() + 1 + (chance >>> 20 & 15));
                }
                sendForged(name, to, message);
            }
        }
    }
}

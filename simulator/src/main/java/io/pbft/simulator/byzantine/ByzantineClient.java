package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.BroadcastRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.RunObserver;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.DecisionKind;
import io.pbft.simulator.world.MessageKey;
import io.pbft.simulator.world.Mix;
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
    private static final int RETAINED_MAX = 64;
    private static final int FLOOD_PER_TICK = 2;

    /** Limits invented operations, because operations without replies slow down the linearizability search. */
    private static final int INVENTED_MAX = 24;

    /**
     * Limits a greedy client's extra operations. They read a key that is never written, so their order is irrelevant.
     */
    private static final int GREEDY_MAX = 3_000;

    private static final int GREEDY_PER_TICK = 300;
    private static final long GREEDY_NUMBER_OFFSET = 1_000_000;

    /** A large value that consumes result capacity. */
    private static final String LARGE_VALUE = "x".repeat(400);

    private final World world;
    private final ClientNode node;
    private final List<BehaviourSpec> specs;
    private final RunObserver observer;
    private final List<Message> oldMessages = new ArrayList<>();

    /** Identifies a request by its session and first operation number. */
    private record RequestId(long epoch, long first) {}

    /**
     * The operations that a hoarding client substituted. The session is part of the key, because operations in
     * different sessions are distinct.
     */
    private final Map<RequestId, List<Bytes>> hoardedOperations = new HashMap<>();

    private long inventedCount;
    private long greedyCount;
    private long ticks;

    private ByzantineClient(World world, ClientNode node, List<BehaviourSpec> specs, RunObserver observer) {
        this.world = world;
        this.node = node;
        this.specs = specs;
        this.observer = observer;
    }

    public static void install(World world, ClientNode node, List<BehaviourSpec> specs, RunObserver watch) {
        ByzantineClient liar = new ByzantineClient(world, node, specs, watch);
        node.makeByzantine(liar::send, liar::tick);
    }

    private boolean isActive(String name) {
        return specs.stream().anyMatch(spec -> spec.name().equals(name) && spec.isActive(world.now()));
    }

    /** Returns whether the limit allows more invented operations. Each is unique, so it has one position in the log. */
    private boolean canInvent(Request request) {
        return inventedCount + request.operations().size() <= INVENTED_MAX;
    }

    private boolean shouldMisbehave(double probability, long about) {
        return world.keyedRandom()
                .shouldFire(DecisionKind.LIE, probability, Mix.mix(~node.endpoint(), about), 0, world.now());
    }

    private void forward(int to, Message message) {
        world.network().send(node.endpoint(), NodeId.replica(to), message, 0);
    }

    private void sendForged(String name, int to, Message message) {
        sendForged(name, to, message, Optional.empty());
    }

    private void sendForged(String name, int to, Message message, Optional<Message> instead) {
        world.trace().forgery(node.name(), NodeId.replica(to), MessageKey.of(message), name, instead);
        forward(to, message);
    }

    private void send(int to, Message message) {
        if (message instanceof BroadcastRequest spread) {
            broadcast(to, spread);
            return;
        }
        if (!(message instanceof Signed<?> signed && signed.statement() instanceof Request request)) {
            forward(to, message);
            return;
        }
        retain(message);
        long about = Mix.mix(request.firstNumber(), to);
        if (isActive("partial-spread")
                && request.operationBytes() > 0
                && shouldMisbehave(0.8, Mix.mix(request.firstNumber(), ticks))) {
            // Suppress the timely retransmission as well.
            world.trace().event("withhold", node.name(), MessageKey.of(message), to, "partial-spread");
        } else if (isActive("partial-send")
                && to != request.firstNumber() % world.options().replicas()
                && shouldMisbehave(1, about)) {
            world.trace().event("withhold", node.name(), MessageKey.of(message), to, "partial-send");
        } else if (isActive("conflicting-requests") && canInvent(request) && shouldMisbehave(0.5, about)) {
            sendForged(
                    "conflicting-requests",
                    to,
                    conflictingRequest(request, request.firstNumber()),
                    Optional.of(message));
        } else if (isActive("hoard") && shouldMisbehave(1, request.firstNumber())) {
            hoard(to, request, message);
        } else if (isActive("number-jump") && canInvent(request) && shouldMisbehave(0.3, request.firstNumber())) {
            long jump = (world.keyedRandom().randomBits(DecisionKind.MUTATE, about, 1) & 1) == 0 ? 1_000_000_000L : 40;
            sendForged(
                    "number-jump", to, conflictingRequest(request, request.firstNumber() + jump), Optional.of(message));
        } else if (isActive("forge") && shouldMisbehave(0.7, about)) {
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

    /** Withholds a broadcast request from some replicas, or sends a different request to each. */
    private void broadcast(int to, BroadcastRequest spread) {
        Request request = spread.request().statement();
        retain(spread.request());
        long about = Mix.mix(request.firstNumber(), to);
        if (isActive("partial-spread") && shouldMisbehave(0.5, about)) {
            world.trace().event("withhold", node.name(), MessageKey.of(spread), to, "partial-spread");
        } else if (isActive("conflicting-requests") && canInvent(request) && shouldMisbehave(0.5, about)) {
            sendForged(
                    "conflicting-requests",
                    to,
                    new BroadcastRequest(conflictingRequest(request, request.firstNumber())),
                    Optional.of(spread));
        } else {
            forward(to, spread);
        }
    }

    /** Requests large results and never acknowledges them. */
    private void hoard(int to, Request request, Message instead) {
        RequestId place = new RequestId(request.epoch(), request.firstNumber());
        List<Bytes> operations = hoardedOperations.get(place);
        if (operations == null && canInvent(request)) {
            operations = new ArrayList<>();
            for (int i = 0; i < request.operations().size(); i++) {
                operations.add(inventOperation(LARGE_VALUE));
            }
            hoardedOperations.put(place, operations);
        }
        Request greedy = new Request(
                request.client(),
                request.epoch(),
                1,
                request.firstNumber(),
                -1,
                operations == null ? request.operations() : operations);
        sendForged("hoard", to, node.sealer().seal(greedy).message(), Optional.of(instead));
    }

    private void retain(Message message) {
        if (oldMessages.size() < RETAINED_MAX) {
            oldMessages.add(message);
        } else {
            oldMessages.set((int) (ticks % RETAINED_MAX), message);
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
        long number = -1 - inventedCount++ - (long) INVENTED_MAX * node.index();
        Call call = new Call(number, "put", "k" + Math.floorMod(number, 5), "lie" + number + more, "");
        Bytes operation = call.encode();
        observer.onInvoked(node.index(), false, call, operation, false);
        return operation;
    }

    private void tick() {
        ticks++;
        if (oldMessages.isEmpty()) {
            return;
        }
        if (isActive("replay")) {
            resend("replay", 1);
        }
        if (isActive("flood")) {
            resend("flood", FLOOD_PER_TICK);
        }
        if (isActive("greedy")) {
            sendGreedyRequests();
        }
    }

    /** Sends valid requests in a separate session without waiting for replies. */
    private void sendGreedyRequests() {
        Request own = (Request) ((Signed<?>) oldMessages.get(0)).statement();
        for (int i = 0; i < GREEDY_PER_TICK && greedyCount < GREEDY_MAX; i++) {
            greedyCount++;
            long number = -GREEDY_NUMBER_OFFSET - greedyCount - (long) GREEDY_MAX * node.index();
            Call call = new Call(number, "get", "greedy", "", "");
            Bytes operation = call.encode();
            observer.onInvoked(node.index(), false, call, operation, false);
            Message request = node.sealer()
                    .seal(new Request(own.client(), own.epoch() + 1, 1, greedyCount, -1, List.of(operation)))
                    .message();
            for (int to = 0; to < world.options().replicas(); to++) {
                sendForged("greedy", to, request);
            }
        }
    }

    private void resend(String name, int times) {
        for (int i = 0; i < times; i++) {
            long about = Mix.mix(ticks, i);
            long chance = world.keyedRandom().randomBits(DecisionKind.MUTATE, about, node.endpoint());
            int to = (int) Long.remainderUnsigned(chance, world.options().replicas());
            if (shouldMisbehave(0.6, about)) {
                Message message = oldMessages.get((int) Long.remainderUnsigned(chance >>> 16, oldMessages.size()));
                Request request = (Request) ((Signed<?>) message).statement();
                if (name.equals("flood") && (chance >>> 60) < 4 && canInvent(request)) {
                    message = conflictingRequest(request, request.firstNumber() + 1 + (chance >>> 20 & 15));
                }
                sendForged(name, to, message);
            }
        }
    }
}

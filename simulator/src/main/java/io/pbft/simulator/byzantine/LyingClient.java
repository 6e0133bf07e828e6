package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.Spread;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.Watch;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.Fault;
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
public final class LyingClient {
    private static final int KEPT_MAX = 64;
    private static final int FLOOD_PER_TICK = 2;

    /** Limits invented operations, because operations without replies slow down the linearizability search. */
    private static final int MADE_UP_MAX = 24;

    /**
     * Limits a greedy client's extra operations. They read a key that is never written, so their order is irrelevant.
     */
    private static final int GREEDY_MAX = 3_000;

    private static final int GREEDY_PER_TICK = 300;
    private static final long GREEDY_NUMBERS = 1_000_000;

    /** A large value that consumes result capacity. */
    private static final String BULKY = "x".repeat(400);

    private final World world;
    private final ClientNode node;
    private final List<BehaviourSpec> specs;
    private final Watch watch;
    private final List<Message> kept = new ArrayList<>();

    /** Identifies a request by its session and first operation number. */
    private record Place(long epoch, long first) {}

    /**
     * The operations that a hoarding client substituted. The session is part of the key, because operations in
     * different sessions are distinct.
     */
    private final Map<Place, List<Bytes>> bulky = new HashMap<>();

    private long madeUp;
    private long greedy;
    private long ticks;

    private LyingClient(World world, ClientNode node, List<BehaviourSpec> specs, Watch watch) {
        this.world = world;
        this.node = node;
        this.specs = specs;
        this.watch = watch;
    }

    public static void corrupt(World world, ClientNode node, List<BehaviourSpec> specs, Watch watch) {
        LyingClient liar = new LyingClient(world, node, specs, watch);
        node.corrupt(liar::send, liar::tick);
    }

    private boolean isOn(String name) {
        return specs.stream().anyMatch(spec -> spec.name().equals(name) && spec.isOn(world.now()));
    }

    /** Returns whether the limit allows more invented operations. Each is unique, so it has one position in the log. */
    private boolean canMakeUp(Request request) {
        return madeUp + request.operations().size() <= MADE_UP_MAX;
    }

    private boolean dares(double probability, long about) {
        return world.keyed().fires(Fault.LIE, probability, Mix.mix(~node.endpoint(), about), 0, world.now());
    }

    private void pass(int to, Message message) {
        world.network().send(node.endpoint(), NodeId.replica(to), message, 0);
    }

    private void lie(String name, int to, Message message) {
        lie(name, to, message, Optional.empty());
    }

    private void lie(String name, int to, Message message, Optional<Message> instead) {
        world.trace().lie(node.name(), NodeId.replica(to), MessageKey.of(message), name, instead);
        pass(to, message);
    }

    private void send(int to, Message message) {
        if (message instanceof Spread spread) {
            spread(to, spread);
            return;
        }
        if (!(message instanceof Signed<?> signed && signed.statement() instanceof Request request)) {
            pass(to, message);
            return;
        }
        keep(message);
        long about = Mix.mix(request.first(), to);
        if (isOn("partial-spread") && request.operationBytes() > 0 && dares(0.8, Mix.mix(request.first(), ticks))) {
            // Suppress the timely retransmission as well.
            world.trace().event("withhold", node.name(), MessageKey.of(message), to, "partial-spread");
        } else if (isOn("partial-send")
                && to != request.first() % world.options().replicas()
                && dares(1, about)) {
            world.trace().event("withhold", node.name(), MessageKey.of(message), to, "partial-send");
        } else if (isOn("conflicting-requests") && canMakeUp(request) && dares(0.5, about)) {
            lie("conflicting-requests", to, changed(request, request.first()), Optional.of(message));
        } else if (isOn("hoard") && dares(1, request.first())) {
            hoard(to, request, message);
        } else if (isOn("number-jump") && canMakeUp(request) && dares(0.3, request.first())) {
            long jump = (world.keyed().bits(Fault.MUTATE, about, 1) & 1) == 0 ? 1_000_000_000L : 40;
            lie("number-jump", to, changed(request, request.first() + jump), Optional.of(message));
        } else if (isOn("forge") && dares(0.7, about)) {
            pass(to, message);
            int victim = (int) ((request.client() + 1L) % world.options().clients());
            Request forged = new Request(
                    victim,
                    request.epoch(),
                    request.lowest(),
                    request.first(),
                    request.replier(),
                    request.operations());
            lie("forge", to, new Signed<>(forged, signed.signature()));
        } else {
            pass(to, message);
        }
    }

    /** Withholds a broadcast request from some replicas, or sends a different request to each. */
    private void spread(int to, Spread spread) {
        Request request = spread.request().statement();
        keep(spread.request());
        long about = Mix.mix(request.first(), to);
        if (isOn("partial-spread") && dares(0.5, about)) {
            world.trace().event("withhold", node.name(), MessageKey.of(spread), to, "partial-spread");
        } else if (isOn("conflicting-requests") && canMakeUp(request) && dares(0.5, about)) {
            lie("conflicting-requests", to, new Spread(changed(request, request.first())), Optional.of(spread));
        } else {
            pass(to, spread);
        }
    }

    /** Requests large results and never acknowledges them. */
    private void hoard(int to, Request request, Message instead) {
        Place place = new Place(request.epoch(), request.first());
        List<Bytes> operations = bulky.get(place);
        if (operations == null && canMakeUp(request)) {
            operations = new ArrayList<>();
            for (int i = 0; i < request.operations().size(); i++) {
                operations.add(madeUp(BULKY));
            }
            bulky.put(place, operations);
        }
        Request greedy = new Request(
                request.client(),
                request.epoch(),
                1,
                request.first(),
                -1,
                operations == null ? request.operations() : operations);
        lie("hoard", to, node.sealer().seal(greedy).message(), Optional.of(instead));
    }

    private void keep(Message message) {
        if (kept.size() < KEPT_MAX) {
            kept.add(message);
        } else {
            kept.set((int) (ticks % KEPT_MAX), message);
        }
    }

    /** Returns a validly signed request in the same session with different operations. */
    private Signed<Request> changed(Request request, long first) {
        List<Bytes> operations = new ArrayList<>();
        for (int i = 0; i < request.operations().size(); i++) {
            operations.add(madeUp(""));
        }
        return node.sealer()
                .seal(new Request(
                        request.client(), request.epoch(), request.lowest(), first, request.replier(), operations))
                .message();
    }

    private Bytes madeUp(String more) {
        long number = -1 - madeUp++ - (long) MADE_UP_MAX * node.index();
        Call call = new Call(number, "put", "k" + Math.floorMod(number, 5), "lie" + number + more, "");
        Bytes operation = call.encode();
        watch.invoked(node.index(), false, call, operation, false);
        return operation;
    }

    private void tick() {
        ticks++;
        if (kept.isEmpty()) {
            return;
        }
        if (isOn("replay")) {
            again("replay", 1);
        }
        if (isOn("flood")) {
            again("flood", FLOOD_PER_TICK);
        }
        if (isOn("greedy")) {
            askForMore();
        }
    }

    /** Sends valid requests in a separate session without waiting for replies. */
    private void askForMore() {
        Request own = (Request) ((Signed<?>) kept.get(0)).statement();
        for (int i = 0; i < GREEDY_PER_TICK && greedy < GREEDY_MAX; i++) {
            greedy++;
            long number = -GREEDY_NUMBERS - greedy - (long) GREEDY_MAX * node.index();
            Call call = new Call(number, "get", "greedy", "", "");
            Bytes operation = call.encode();
            watch.invoked(node.index(), false, call, operation, false);
            Message request = node.sealer()
                    .seal(new Request(own.client(), own.epoch() + 1, 1, greedy, -1, List.of(operation)))
                    .message();
            for (int to = 0; to < world.options().replicas(); to++) {
                lie("greedy", to, request);
            }
        }
    }

    private void again(String name, int times) {
        for (int i = 0; i < times; i++) {
            long about = Mix.mix(ticks, i);
            long chance = world.keyed().bits(Fault.MUTATE, about, node.endpoint());
            int to = (int) Long.remainderUnsigned(chance, world.options().replicas());
            if (dares(0.6, about)) {
                Message message = kept.get((int) Long.remainderUnsigned(chance >>> 16, kept.size()));
                Request request = (Request) ((Signed<?>) message).statement();
                if (name.equals("flood") && (chance >>> 60) < 4 && canMakeUp(request)) {
                    message = changed(request, request.first() + 1 + (chance >>> 20 & 15));
                }
                lie(name, to, message);
            }
        }
    }
}

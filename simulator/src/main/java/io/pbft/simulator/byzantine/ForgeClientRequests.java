package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * As primary, proposes forged client requests, signed with invented keys or with leaked former client keys. Batches
 * that carry their own keys make this possible, but the forgeries must have no effect. The strategy is chosen once per
 * run.
 */
final class ForgeClientRequests extends Behaviour {
    private enum Strategy {
        /** Replaces every request of half of the clients with a forgery, so that their real requests never execute. */
        STARVE,
        /** Tries to use up the operation numbers that clients will need next. */
        USE_UP_NUMBERS,
        /** Proposes an earlier forgery again, this time labelled with the client's real key. */
        BORROW_SIGNATURES,
        /** Picks one of the other strategies for each proposal. */
        ANY
    }

    private static final int ALTERED_MAX = 64;
    private static final long NUMBER_OFFSET = 4_000_000_000L;

    /** The altered batches by view and sequence number, so that all receivers get the same batch. */
    private final TreeMap<Long, Batch> alteredBatches = new TreeMap<>();

    private Optional<Forgery> lastForgery = Optional.empty();

    @Override
    void onSend(NodeId to, Message message, BehaviourContext way) {
        Optional<Proposal> own = PrimaryBehaviours.ownProposal(message, way);
        if (own.isEmpty() || own.get().batch().keys().isEmpty()) {
            way.forward(to, message);
            return;
        }
        PrePrepare header = own.get().prePrepare().statement();
        long about = Mix.mix(header.view(), header.seq());
        if (!way.shouldMisbehave(1, NodeId.replica(0), about)) {
            way.forward(to, message);
            return;
        }
        Batch lie = alteredBatches.computeIfAbsent(
                about, first -> alterBatch(own.get().batch(), about, way));
        if (alteredBatches.size() > ALTERED_MAX) {
            alteredBatches.keySet().removeIf(other -> other != about);
        }
        way.sendForged(to, PrimaryBehaviours.propose(header.view(), header.seq(), lie, way));
    }

    private Batch alterBatch(Batch batch, long about, BehaviourContext way) {
        Strategy aim = chooseStrategy(way.randomBits(0, 0));
        if (aim == Strategy.ANY) {
            aim = chooseStrategy(Math.floorMod(about, 3));
        }
        List<Signed<Request>> requests = new ArrayList<>();
        List<PublicKey> keys = new ArrayList<>();
        for (int i = 0; i < batch.requests().size(); i++) {
            Request real = batch.requests().get(i).statement();
            boolean starves = aim == Strategy.STARVE && ((real.client() + way.randomBits(0, 1)) & 1) == 0;
            if (!starves) {
                requests.add(batch.requests().get(i));
                keys.add(batch.keys().get(i));
            }
            long next = real.lastNumber() + 1 + (aim == Strategy.BORROW_SIGNATURES ? Math.floorMod(about, 8) : 0);
            if (starves || aim != Strategy.STARVE) {
                Forgery forgery = forgeRequest(real, starves ? real.firstNumber() : next, Mix.mix(about, i), way);
                if (aim == Strategy.BORROW_SIGNATURES && hasForgeryFor(real)) {
                    forgery = new Forgery(
                            batch.keys().get(i), lastForgery.orElseThrow().request());
                    lastForgery = Optional.empty();
                } else if (aim == Strategy.BORROW_SIGNATURES) {
                    lastForgery = Optional.of(forgery);
                }
                requests.add(forgery.request());
                keys.add(forgery.key());
            }
        }
        return new Batch(batch.timeMillis(), requests, keys);
    }

    private static Strategy chooseStrategy(long chance) {
        return Strategy.values()[(int) (chance & 3)];
    }

    private boolean hasForgeryFor(Request real) {
        return lastForgery
                .filter(forgery -> forgery.request().statement().client() == real.client())
                .isPresent();
    }

    /** Forges a request from the client of {@code real}. It may differ from {@code real} only in its signature. */
    private static Forgery forgeRequest(Request real, long first, long about, BehaviourContext way) {
        long chance = way.randomBits(about, 2);
        List<Bytes> operations = real.operations();
        if (first != real.firstNumber() || (chance & 2) == 0) {
            long number = -NUMBER_OFFSET - (chance >>> 40);
            operations = List.of(new Call(number, "put", "k" + (chance >>> 8 & 3), "forged", "").encode());
        }
        return way.forge(
                new Request(real.client(), real.epoch(), real.lowestUnacked(), first, real.replier(), operations),
                chance);
    }
}

package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.world.SplitMix64;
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
        /** Picks one of the other strategies for each PRE-PREPARE. */
        ANY
    }

    private static final int ALTERED_BATCHES_MAX = 64;
    private static final long OPERATION_NUMBER_OFFSET = 4_000_000_000L;

    /** The altered batches by view and sequence number, so that all receivers get the same batch. */
    private final TreeMap<Long, Batch> alteredBatches = new TreeMap<>();

    private Optional<ForgedRequest> lastForgery = Optional.empty();

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        Optional<ProposedBatch> ownPrePrepare = PrimaryBehaviours.ownPrePrepare(message, context);
        if (ownPrePrepare.isEmpty() || ownPrePrepare.get().batch().keys().isEmpty()) {
            context.forward(to, message);
            return;
        }
        PrePrepare header = ownPrePrepare.get().prePrepare().statement();
        long about = SplitMix64.mix(header.view(), header.seq());
        if (!context.shouldMisbehave(1, NodeId.replica(0), about)) {
            context.forward(to, message);
            return;
        }
        Batch forgedBatch = alteredBatches.computeIfAbsent(
                about, first -> alterBatch(ownPrePrepare.get().batch(), about, context));
        if (alteredBatches.size() > ALTERED_BATCHES_MAX) {
            alteredBatches.keySet().removeIf(other -> other != about);
        }
        context.sendForged(to, PrimaryBehaviours.signedPrePrepare(header.view(), header.seq(), forgedBatch, context));
    }

    private Batch alterBatch(Batch batch, long about, BehaviourContext context) {
        Strategy strategy = chooseStrategy(context.randomBits(0, 0));
        if (strategy == Strategy.ANY) {
            strategy = chooseStrategy(Math.floorMod(about, 3));
        }
        List<Signed<Request>> requests = new ArrayList<>();
        List<PublicKey> keys = new ArrayList<>();
        for (int i = 0; i < batch.requests().size(); i++) {
            Request real = batch.requests().get(i).statement();
            boolean starves = strategy == Strategy.STARVE && ((real.client() + context.randomBits(0, 1)) & 1) == 0;
            if (!starves) {
                requests.add(batch.requests().get(i));
                keys.add(batch.keys().get(i));
            }
            long next = real.lastNumber() + 1 + (strategy == Strategy.BORROW_SIGNATURES ? Math.floorMod(about, 8) : 0);
            if (starves || strategy != Strategy.STARVE) {
                ForgedRequest forgery =
                        forgeRequest(real, starves ? real.firstNumber() : next, SplitMix64.mix(about, i), context);
                if (strategy == Strategy.BORROW_SIGNATURES && hasForgeryFor(real)) {
                    forgery = new ForgedRequest(
                            batch.keys().get(i), lastForgery.orElseThrow().request());
                    lastForgery = Optional.empty();
                } else if (strategy == Strategy.BORROW_SIGNATURES) {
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
    private static ForgedRequest forgeRequest(Request real, long first, long about, BehaviourContext context) {
        long chance = context.randomBits(about, 2);
        List<Bytes> operations = real.operations();
        if (first != real.firstNumber() || (chance & 2) == 0) {
            long number = -OPERATION_NUMBER_OFFSET - (chance >>> 40);
            operations = List.of(new Call(number, "put", "k" + (chance >>> 8 & 3), "forged", "").encode());
        }
        return context.forgeRequest(
                new Request(real.client(), real.epoch(), real.lowestUnacked(), first, real.replier(), operations),
                chance);
    }
}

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
final class OwnKeys extends Behaviour {
    private enum Aim {
        /** Replaces every request of half of the clients with a forgery, so that their real requests never execute. */
        STARVE,
        /** Tries to use up the operation numbers that clients will need next. */
        USE_UP_NUMBERS,
        /** Proposes an earlier forgery again, this time labelled with the client's real key. */
        BORROW_SIGNATURES,
        /** Picks one of the other strategies for each proposal. */
        ANY
    }

    private static final int TOLD_MAX = 64;
    private static final long NUMBERS = 4_000_000_000L;

    /** The altered batches by view and sequence number, so that all receivers get the same batch. */
    private final TreeMap<Long, Batch> told = new TreeMap<>();

    private Optional<Forgery> before = Optional.empty();

    @Override
    void outgoing(NodeId to, Message message, Way way) {
        Optional<Proposal> own = PrimaryLies.ownProposal(message, way);
        if (own.isEmpty() || own.get().batch().keys().isEmpty()) {
            way.pass(to, message);
            return;
        }
        PrePrepare header = own.get().prePrepare().statement();
        long about = Mix.mix(header.view(), header.seq());
        if (!way.dares(1, NodeId.replica(0), about)) {
            way.pass(to, message);
            return;
        }
        Batch lie = told.computeIfAbsent(about, first -> altered(own.get().batch(), about, way));
        if (told.size() > TOLD_MAX) {
            told.keySet().removeIf(other -> other != about);
        }
        way.lie(to, PrimaryLies.propose(header.view(), header.seq(), lie, way));
    }

    private Batch altered(Batch batch, long about, Way way) {
        Aim aim = aim(way.chance(0, 0));
        if (aim == Aim.ANY) {
            aim = aim(Math.floorMod(about, 3));
        }
        List<Signed<Request>> requests = new ArrayList<>();
        List<PublicKey> keys = new ArrayList<>();
        for (int i = 0; i < batch.requests().size(); i++) {
            Request real = batch.requests().get(i).statement();
            boolean starves = aim == Aim.STARVE && ((real.client() + way.chance(0, 1)) & 1) == 0;
            if (!starves) {
                requests.add(batch.requests().get(i));
                keys.add(batch.keys().get(i));
            }
            long next = real.last() + 1 + (aim == Aim.BORROW_SIGNATURES ? Math.floorMod(about, 8) : 0);
            if (starves || aim != Aim.STARVE) {
                Forgery forgery = forged(real, starves ? real.first() : next, Mix.mix(about, i), way);
                if (aim == Aim.BORROW_SIGNATURES && isOf(real)) {
                    forgery = new Forgery(
                            batch.keys().get(i), before.orElseThrow().request());
                    before = Optional.empty();
                } else if (aim == Aim.BORROW_SIGNATURES) {
                    before = Optional.of(forgery);
                }
                requests.add(forgery.request());
                keys.add(forgery.key());
            }
        }
        return new Batch(batch.timeMillis(), requests, keys);
    }

    private static Aim aim(long chance) {
        return Aim.values()[(int) (chance & 3)];
    }

    private boolean isOf(Request real) {
        return before.filter(forgery -> forgery.request().statement().client() == real.client())
                .isPresent();
    }

    /** Forges a request from the client of {@code real}. It may differ from {@code real} only in its signature. */
    private static Forgery forged(Request real, long first, long about, Way way) {
        long chance = way.chance(about, 2);
        List<Bytes> operations = real.operations();
        if (first != real.first() || (chance & 2) == 0) {
            long number = -NUMBERS - (chance >>> 40);
            operations = List.of(new Call(number, "put", "k" + (chance >>> 8 & 3), "forged", "").encode());
        }
        return way.forge(
                new Request(real.client(), real.epoch(), real.lowest(), first, real.replier(), operations), chance);
    }
}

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
 * As primary orders requests in the names of clients that have not signed them: with keys of its own, and with such as clients
 * had once. That is possible where batches name the keys, and nothing may come of it. It chooses once what it is after.
 */
final class OwnKeys extends Behaviour {
    private enum Aim {
        /** One client in two gets a twin in the place of each of its requests, and never what it asked for. */
        STARVE,
        /** The numbers that clients come to next are to be taken when they do. */
        USE_UP_NUMBERS,
        /** What was ordered under the key that signed it comes again, under the key that its client has. */
        BORROW_SIGNATURES,
        /** One of these each time. */
        ANY
    }

    /** A request in somebody's name. */
    record Forgery(PublicKey key, Signed<Request> request) {}

    private static final int TOLD_MAX = 64;
    private static final long NUMBERS = 4_000_000_000L;

    /** What was made of a proposal, by its view and sequence number: all receivers are told the same. */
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

    /** In the name of the client of {@code real}; a twin may be the very same but for the signature. */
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

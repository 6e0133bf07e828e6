package io.pbft.replica.core.ordering;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Held;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * When a request that was spread joins the primary's queue: once the backups hold it (rule: spread requests). It waits before the
 * queue, and not in a batch, so a client that sends to some only delays nobody but itself. NOT thread-safe.
 */
public final class Spreading {
    /** The longest wait is this part of the request timeout: half of the time after which a client asks again. */
    public static final int PATIENCE_DIVISOR = 4;

    private final ReplicaState state;
    private final BiConsumer<Verified<?>, Effects> queue;
    private final TreeMap<Digest, Wait> waits = new TreeMap<>();

    private record Wait(long sinceTick, long dueTick) {}

    /** @param queue takes a request as if it had come now, and to this replica alone */
    public Spreading(ReplicaState state, BiConsumer<Verified<?>, Effects> queue) {
        this.state = state;
        this.queue = queue;
    }

    /** This replica holds {@code request} from now on. */
    public void holds(Digest request, Effects out) {
        if (state.isPrimary()) {
            long patience = Math.max(1, state.ticks(state.parameters.requestTimeoutMillis()) / PATIENCE_DIVISOR);
            waits.put(request, new Wait(state.tick, state.tick + patience));
            consider(request, out);
        } else if (state.primary() != state.self) {
            out.add(new Effect.Send(ReplicaState.to(state.primary()), new Held(request)));
        }
    }

    public void onHeld(int backup, Digest request, Effects out) {
        state.holders.add(backup, request);
        consider(request, out);
    }

    public void tick(Effects out) {
        state.held.tick();
        for (Digest request : List.copyOf(waits.keySet())) {
            consider(request, out);
        }
    }

    private void consider(Digest request, Effects out) {
        Wait wait = waits.get(request);
        if (wait == null) {
            return;
        }
        int holding = 0;
        int lacking = 0;
        for (int backup : state.members.ids()) {
            if (state.holders.holds(backup, request)) {
                holding++;
            } else if (backup != state.self && state.isConnected(backup)) {
                lacking++;
            }
        }
        if (lacking == 0
                || state.tick >= wait.dueTick()
                || !state.isPrimary()
                || state.held.request(request).isEmpty()) {
            waits.remove(request);
            state.held.take(request).ifPresent(spread -> queue.accept(spread, out));
        } else if (holding >= state.quorum.prepares()) {
            // The others may be faulty. They get as long again as these took.
            long dueTick = Math.min(wait.dueTick(), 2 * state.tick - wait.sinceTick() + 1);
            waits.put(request, new Wait(wait.sinceTick(), dueTick));
        }
    }
}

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
 * Delays a request that its client spread until the backups report that they have it, and then adds it to the
 * primary's queue (rule: spread requests). The request waits outside the queue and outside any batch, so a client that
 * sends to only some replicas delays only itself. Not thread-safe.
 */
public final class SpreadWaiter {
    /**
     * The maximum delay is the request timeout divided by this value. A client resends its request after half the
     * request timeout, so the wait ends well before that.
     */
    public static final int TIMEOUT_DIVISOR = 4;

    private final ReplicaState state;
    private final BiConsumer<Verified<?>, Effects> requestHandler;
    private final TreeMap<Digest, Wait> waitsByRequest = new TreeMap<>();

    private record Wait(long sinceTick, long dueTick) {}

    /**
     * Creates the component for one replica.
     *
     * @param requestHandler handles a request as if it had just been sent to this replica only
     */
    public SpreadWaiter(ReplicaState state, BiConsumer<Verified<?>, Effects> requestHandler) {
        this.state = state;
        this.requestHandler = requestHandler;
    }

    /**
     * Handles a newly stored spread request. A backup notifies the primary, and the primary starts to wait for the
     * backups.
     */
    public void onRequestStored(Digest request, Effects out) {
        if (state.isPrimary()) {
            long timeoutTicks = Math.max(1, state.toTicks(state.parameters.requestTimeoutMillis()) / TIMEOUT_DIVISOR);
            waitsByRequest.put(request, new Wait(state.currentTick(), state.currentTick() + timeoutTicks));
            enqueueIfReady(request, out);
        } else if (state.primary() != state.self) {
            out.add(new Effect.Send(ReplicaState.replicaNode(state.primary()), new Held(request)));
        }
    }

    public void onHeld(int backup, Digest request, Effects out) {
        state.heldReports.add(backup, request);
        enqueueIfReady(request, out);
    }

    public void tick(Effects out) {
        state.spreadRequests.tick();
        for (Digest request : List.copyOf(waitsByRequest.keySet())) {
            enqueueIfReady(request, out);
        }
    }

    private void enqueueIfReady(Digest request, Effects out) {
        Wait wait = waitsByRequest.get(request);
        if (wait == null) {
            return;
        }
        int holding = 0;
        int missingCount = 0;
        for (int backup : state.members.ids()) {
            if (state.heldReports.hasRequest(backup, request)) {
                holding++;
            } else if (backup != state.self && state.connections.isOpen(backup)) {
                missingCount++;
            }
        }
        if (missingCount == 0
                || state.currentTick() >= wait.dueTick()
                || !state.isPrimary()
                || state.spreadRequests.find(request).isEmpty()) {
            waitsByRequest.remove(request);
            state.spreadRequests.take(request).ifPresent(broadcast -> requestHandler.accept(broadcast, out));
        } else if (holding >= state.quorum.prepares()) {
            // The remaining backups may be faulty, so give them only as much additional time as the first ones took.
            long dueTick = Math.min(wait.dueTick(), 2 * state.currentTick() - wait.sinceTick() + 1);
            waitsByRequest.put(request, new Wait(wait.sinceTick(), dueTick));
        }
    }
}

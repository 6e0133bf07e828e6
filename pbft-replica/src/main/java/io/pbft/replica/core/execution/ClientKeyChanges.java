package io.pbft.replica.core.execution;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Map;

/**
 * Propagates changes of the client keys in the registry. It drops queued requests that were verified with an old key,
 * and publishes the current keys to the verifier and the transport. Not thread-safe.
 */
final class ClientKeyChanges {
    private final ReplicaState state;
    private final Registry registry;

    /** Whether the verifier and the transport need an updated set of client keys. */
    private boolean hasUnpublishedChanges = true;

    ClientKeyChanges(ReplicaState state, Registry registry) {
        this.state = state;
        this.registry = registry;
    }

    /** Publishes the keys if they have changed since the last call. */
    void publishIfChanged(Effects out) {
        if (hasUnpublishedChanges && registry.hasAdministrators()) {
            Map<Integer, PublicKey> keys = registry.activeKeys();
            List<Integer> observers = keys.keySet().stream()
                    .filter(client -> registry.permissions(client).equals(Rights.OBSERVER))
                    .toList();
            out.add(new Effect.PublishClientKeys(keys, registry.adminKeySuccessions(), observers));
        }
        hasUnpublishedChanges = false;
    }

    /**
     * Handles a client's key change. Its queued requests were verified with the old key and must not be proposed under
     * the new one. Revocation is permanent, so a revoked client's cached replies are discarded too.
     */
    void onClientChanged(int client) {
        hasUnpublishedChanges = true;
        state.queue.removeClient(client);
        if (!registry.maySendRequests(client)) {
            state.clientTable.evictClient(client);
        }
    }

    /**
     * Drops the queued requests of each learner whose key has changed or was removed. Unlike a revoked client, a
     * learner keeps its sessions. The current batch may contain further operations of that learner, and caching their
     * replies would fail if the session were gone.
     */
    void onLearnersChanged(Map<Integer, PublicKey> before) {
        dropRequestsOfChangedKeys(before, registry.learnerKeys());
    }

    /** Handles any change of a registration, because the observer permission can change although the key does not. */
    void onRegistrationChanged() {
        hasUnpublishedChanges |= state.parameters.hasLedger();
    }

    /** Handles key changes that arrived with an installed state. */
    void onRegistryReplaced(Map<Integer, PublicKey> before) {
        dropRequestsOfChangedKeys(before, registry.activeKeys());
        // The observers may have changed although no key has.
        hasUnpublishedChanges |=
                state.parameters.hasLedger() || !registry.adminKeySuccessions().isEmpty();
    }

    private void dropRequestsOfChangedKeys(Map<Integer, PublicKey> before, Map<Integer, PublicKey> after) {
        if (!after.equals(before)) {
            hasUnpublishedChanges = true;
            before.forEach((client, key) -> {
                if (!key.equals(after.get(client))) {
                    state.queue.removeClient(client);
                }
            });
        }
    }
}

package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import java.util.List;
import java.util.Map;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The restrictions of the clients that were added under a {@link Grant}, at one sequence number. Immutable.
 *
 * @param quotaClients the {@link GrantStatus#quotaClient} of each such client, including the revoked ones
 * @param services the prefixes of each grant's services, by its quota client. The unnamed service has the empty prefix
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record GrantedClients(Map<Integer, Integer> quotaClients, Map<Integer, List<Bytes>> services) {
    public static final GrantedClients NONE = new GrantedClients(Map.of(), Map.of());

    /** Bounds the cost of unpacking nested bundles and timers. It affects replicated results. */
    private static final int NESTING_MAX = 4;

    public boolean contains(int client) {
        return quotaClients.containsKey(client);
    }

    /** Returns the client whose quota is charged for this client's writes. */
    public int quotaClient(int client) {
        return quotaClients.getOrDefault(client, client);
    }

    /** Returns whether the client may use the service to which an operation or a key with this start belongs. */
    public boolean mayUse(int client, Bytes start) {
        return !contains(client)
                || services.getOrDefault(quotaClient(client), List.of()).stream()
                        .anyMatch(prefix -> prefix.isEmpty() ? isUnnamed(start) : start.startsWith(prefix));
    }

    private static boolean isUnnamed(Bytes start) {
        return start.isEmpty() || start.get(0) != Service.NAMED;
    }

    /** Fails an operation that can reach the unnamed service, unless the client may use that service. */
    public void checkUnnamedService(int client, Bytes payload) {
        if (!mayUse(client, Bytes.EMPTY) && reachesUnnamed(payload)) {
            requireService(client, Bytes.EMPTY);
        }
    }

    /** Returns whether an operation, a part of it or the operation that it schedules names no service. */
    public static boolean reachesUnnamed(Bytes payload) {
        return reachesUnnamed(payload, 0);
    }

    private static boolean reachesUnnamed(Bytes payload, int depth) {
        if (depth < NESTING_MAX && Bundle.is(payload)) {
            return Bundle.operations(payload).stream().anyMatch(part -> reachesUnnamed(part, depth + 1));
        }
        if (depth < NESTING_MAX && Timer.is(payload)) {
            return Timer.SERVICE.operations().decode(payload) instanceof Timer.Set set
                    && reachesUnnamed(set.operation(), depth + 1);
        }
        return isUnnamed(payload);
    }

    /** Fails an operation for a service outside the grant. The message is a replicated result, so it must not change. */
    public void requireService(int client, Bytes payload) {
        if (!mayUse(client, payload)) {
            throw new IllegalStateException("client " + client
                    + " may not use this service, because its organization's grant does not include it");
        }
    }
}

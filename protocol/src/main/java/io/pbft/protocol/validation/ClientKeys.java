package io.pbft.protocol.validation;

import io.pbft.crypto.PublicKey;
import java.util.List;

/**
 * Looks up the public keys of clients. A client normally has one key, but its previous key may also be accepted in a
 * batch of protocol version 1. Implementations are thread-safe, and results may change over time.
 */
@FunctionalInterface
public interface ClientKeys {
    /** Returns the keys of a client, or an empty list if the client is unknown. */
    List<PublicKey> of(int client);

    /** Returns a lookup in which each client's ID is its index in {@code keys}. */
    static ClientKeys fromList(List<PublicKey> keys) {
        List<List<PublicKey>> known = keys.stream().map(List::of).toList();
        return client -> client >= 0 && client < known.size() ? known.get(client) : List.of();
    }
}

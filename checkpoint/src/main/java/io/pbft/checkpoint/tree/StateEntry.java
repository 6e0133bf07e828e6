package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;

/**
 * An entry in one of the state's two keyspaces.
 *
 * @param system whether it is a system entry, such as the client table, the registrations or the agreed time
 */
public record StateEntry(boolean system, Bytes key, Bytes value) {
    public static StateEntry of(Bytes placed, Bytes value) {
        return new StateEntry(placed.get(0) == StateTree.SYSTEM_KEYSPACE, StateTree.stripKeyspace(placed), value);
    }

    /** Returns the key with its keyspace prefix. */
    Bytes prefixedKey() {
        return StateTree.prefixedKey(system ? StateTree.SYSTEM_KEYSPACE : StateTree.APPLICATION_KEYSPACE, key);
    }
}

package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;

/**
 * An entry of the whole state, which has two keyspaces under one root.
 *
 * @param system whether it is the system's: the client table, who is registered, the agreed time
 */
public record StateEntry(boolean system, Bytes key, Bytes value) {
    public static StateEntry of(Bytes placed, Bytes value) {
        return new StateEntry(placed.get(0) == StateTree.SYSTEM, StateTree.bare(placed), value);
    }

    /** The key as the tree has it. */
    Bytes placed() {
        return StateTree.key(system ? StateTree.SYSTEM : StateTree.APPLICATION, key);
    }

    /** What the tree orders it by. */
    Bytes place() {
        return Digest.of(placed()).toBytes();
    }
}

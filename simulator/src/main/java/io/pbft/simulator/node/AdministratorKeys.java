package io.pbft.simulator.node;

import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;

/** Stores the current and the retired keys of the administrators. Not thread-safe. */
final class AdministratorKeys {
    private final World world;

    /** The last key of each administrator that is known to be registered. */
    private final List<NodeKey> keys = new ArrayList<>();

    private final List<Signer> retiredKeys = new ArrayList<>();

    AdministratorKeys(World world) {
        this.world = world;
        for (int i = 0; i < world.options().administratorCount(); i++) {
            keys.add(world.takeKey(NodeId.client(Administrators.FIRST_ID + i)));
        }
    }

    NodeKey first() {
        return keys.get(0);
    }

    /** Records a completed rotation, and leaks the old key. */
    void replace(int administrator, NodeKey key) {
        NodeKey before = keys.set(administrator, key);
        retiredKeys.add(before.signer());
        world.leakKey(NodeId.client(Administrators.FIRST_ID + administrator), before);
    }

    /** Occasionally includes a retired key. That attempt must be rejected, and the change is retried. */
    List<Signer> chooseSigners(int needed, int about, long ticket) {
        long chance = world.keyedRandom().randomBits(RandomDecisionKind.KEY, SplitMix64.mix(5, about), ticket);
        List<Signer> signers = new ArrayList<>();
        if (!retiredKeys.isEmpty() && (chance & 3) == 0) {
            signers.add(retiredKeys.get((int) Long.remainderUnsigned(chance >>> 2, retiredKeys.size())));
        }
        // Under a charter, the operator alone signs a query.
        for (int i = 0; signers.size() < Math.min(needed, keys.size()); i++) {
            signers.add(keys.get((int) ((ticket + i) % keys.size())).signer());
        }
        return signers;
    }
}

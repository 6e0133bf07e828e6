package io.pbft.simulator.node;

import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Sealer;

/** A node's signing key. Any holder can act as the node for as long as the key is registered. */
public record NodeKey(Signer signer, Sealer sealer) {
    public PublicKey publicKey() {
        return signer.publicKey();
    }
}

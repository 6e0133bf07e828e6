/** Digests, signatures, Merkle trees and key files. */
@SuppressWarnings("module") // The targets of qualified exports are built later.
module io.pbft.crypto {
    requires org.bouncycastle.provider;
    requires org.bouncycastle.util;
    requires static org.jetbrains.annotations;
    requires static transitive org.jspecify;

    exports io.pbft.crypto;
    exports io.pbft.crypto.internal to
            io.pbft.protocol;
    exports io.pbft.crypto.io to
            io.pbft.audit,
            io.pbft.checkpoint,
            io.pbft.cli,
            io.pbft.gateway,
            io.pbft.protocol,
            io.pbft.replica,
            io.pbft.simulator;
}

/** Digests, signatures, Merkle trees and key files. */
module io.pbft.crypto {
    requires org.bouncycastle.provider;
    requires static transitive org.jspecify;

    exports io.pbft.crypto;
}

package io.pbft.audit.history;

import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.LedgerReader;

/**
 * Finds the eras of ascending sequence numbers. Every configuration that it returns is verified. The search is not, so a
 * dishonest copy can make it return a different era, which can only leave names and changes unexplained.
 */
public final class EraCursor {
    private final LedgerReader reader;
    private final SignatureScheme scheme;
    private final ClusterConfig newest;
    private ClusterConfig current;

    /** The last sequence number of the current era, or 0 before the first search. */
    private long lastSeq;

    public EraCursor(LedgerReader reader, SignatureScheme scheme, ClusterConfig genesis, ClusterConfig newest) {
        this.reader = reader;
        this.scheme = scheme;
        this.current = genesis;
        this.newest = newest;
    }

    public ClusterConfig at(long seq) {
        if (seq > newest.era().base().seq()) {
            return newest;
        } else if (seq <= lastSeq) {
            return current;
        }
        long low = current.era().number();
        long high = newest.era().number();
        lastSeq = newest.era().base().seq();
        while (high - low > 1) {
            long middle = (low + high) >>> 1;
            long base = LedgerReader.await(reader.era(middle)).proofs().stream()
                    .mapToLong(proof -> proof.border().seq())
                    .findFirst()
                    .orElse(0);
            if (base < seq) {
                low = middle;
            } else {
                high = middle;
                lastSeq = base;
            }
        }
        current = LedgerReader.await(reader.newestEra(current, scheme, low));
        return current;
    }
}

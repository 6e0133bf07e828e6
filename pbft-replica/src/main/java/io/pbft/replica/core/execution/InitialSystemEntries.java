package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Builds the system entries for a cluster that starts from an existing application state. They contain the
 * registrations and the agreed time, which continues from its previous value, but no client sessions. Stateless and
 * thread-safe.
 */
public final class InitialSystemEntries {
    private InitialSystemEntries() {}

    /** Returns the entries in the form that {@link io.pbft.replica.core.Effect.TakeSnapshot} uses. */
    public static Map<Bytes, Optional<Bytes>> entries(GenesisRegistry founders, Bytes agreedTime) {
        Map<Bytes, Optional<Bytes>> entries = new TreeMap<>();
        // The initial registrations do not depend on the rest of the configuration.
        ProtocolParameters any = ProtocolParameters.DEFAULT;
        Config config = new Config(0, new Quorum(4), 0, any, List.of(ExecutionParameters.of(0, 0, any)), founders);
        new Registry(config).drainChanges(founders.activeAfterSeq() + 1, entries);
        entries.put(SystemEntry.AGREED_TIME.key(), Optional.of(agreedTime));
        return entries;
    }

    /**
     * Returns whether {@code key} names the system entry for the agreed time (8 bytes, milliseconds since the Unix
     * epoch).
     */
    public static boolean isAgreedTimeKey(Bytes key) {
        return SystemEntry.AGREED_TIME.matches(key);
    }
}

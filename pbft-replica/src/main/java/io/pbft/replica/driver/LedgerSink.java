package io.pbft.replica.driver;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.Effect;
import java.util.function.IntSupplier;

/** Receives a replica's ledger entries and heads from the driver. Methods run on the driver's thread and never block. */
public interface LedgerSink {
    /** The sink of a replica without a ledger. */
    LedgerSink NONE = new LedgerSink() {};

    /** Provides thread-safe access to the active feature level, which selects the format of the files. */
    default void useFeatureLevel(IntSupplier level) {}

    default void append(Effect.AppendLedger entry) {}

    /** Arranges that all entries so far are durable before the next checkpoint of {@code store} is. */
    default void flushBeforeNextCheckpoint(StateStore store) {}

    /** Reports a stable checkpoint whose state is durable on this replica. */
    default void certify(CheckpointCertificate head) {}

    /** Reports the observers, and the administrators' key changes that transition proofs may depend on. */
    default void onClientsChanged(Effect.PublishClientKeys clients) {}
}

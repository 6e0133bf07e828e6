package io.pbft.cli.governance;

import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.repair.KeptState;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.replica.server.ReplicaFolder;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Reads the checkpoints and the ledger in a replica's data directory. */
record LocalStateReader(ReplicaFolder folder, boolean isRunning) implements ReplicaHistory.StateReader {
    @Override
    public Optional<KeptState> changes(Checkpoint vote, CheckpointCertificate base) {
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        Map<Bytes, Optional<Bytes>> application = new TreeMap<>();
        return StateSnapshot.open(folder.path(), isRunning, vote.seq(), vote.state())
                .flatMap(opened -> {
                    try (StateSnapshot snapshot = opened) {
                        boolean found = snapshot.changesSince(
                                base.seq(),
                                base.state(),
                                (entry, present) -> (entry.system() ? system : application)
                                        .put(
                                                entry.key(),
                                                Optional.of(entry.value()).filter(any -> present)));
                        return Optional.of(new KeptState(vote.seq(), vote.state(), system, application))
                                .filter(any -> found);
                    }
                });
    }

    @Override
    public Optional<Bytes> systemEntry(CheckpointCertificate checkpoint, Bytes key) {
        return StateSnapshot.open(folder.path(), isRunning, checkpoint.seq(), checkpoint.state())
                .flatMap(opened -> {
                    try (StateSnapshot snapshot = opened) {
                        return snapshot.systemEntry(key);
                    }
                });
    }

    @Override
    public LedgerFiles ledger() {
        return new DiskLedgerFiles(folder.ledger());
    }
}

package io.pbft.replica.ledger.replay;

import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.GenesisCheck;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.server.disk.BackupFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.function.Consumer;

/** Replays a copy of the ledger up to its newest head, and leaves the resulting state in a directory. */
public final class CompleteReplay {
    private final SignatureScheme scheme = Ed25519.accelerated();
    private final LedgerSource source;
    private final ClusterConfig genesis;
    private final Path directory;
    private final LedgerReader reader;
    private final LedgerReader.VerifiedHead head;

    /** @throws io.pbft.replica.ledger.LedgerException if the copy has no valid head */
    public CompleteReplay(LedgerSource source, ClusterConfig genesis, Path directory) {
        this.source = source;
        this.genesis = genesis;
        this.directory = directory;
        this.reader = new LedgerReader(source);
        this.head = GenesisCheck.verifiedHead(reader, genesis, scheme);
    }

    public LedgerReader.VerifiedHead head() {
        return head;
    }

    /** @throws BackupFile.InvalidBackupException unless the ledger's replicas certified the backup, before the head */
    public void startFrom(InputStream backup) throws IOException {
        ReplayBackup.load(backup, directory, header -> {
            BackupFile.requireSameCluster(header, genesis);
            if (header.checkpoint().seq() > head.certificate().seq()) {
                throw new BackupFile.InvalidBackupException("it is newer than this copy of the ledger");
            }
            long era = header.cluster().era().number();
            BackupFile.requireCertified(header, LedgerReader.await(reader.newestEra(genesis, scheme, era)));
        });
    }

    /** Returns the number of replayed entries, or fails like {@link LedgerReplay#advanceTo}. */
    public long run(StateMachine machine, Consumer<IndexRecord> progress) {
        try (LedgerReplay replay = new LedgerReplay(source, genesis, scheme, machine, directory)) {
            long first = replay.nextEntry();
            long size = HeadFrames.tree(head.certificate()).size();
            replay.advanceTo(head.certificate(), progress);
            return size - first;
        }
    }
}

package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.LedgerException.Cause;
import java.util.List;
import java.util.Optional;

/**
 * Recognizes that an auditor may have passed the wrong file as the genesis, so that an honest copy is not called forged.
 * It consults the copy's untrusted {@code genesis.json}, but only to explain a check that has already failed.
 */
public final class GenesisCheck {
    private static final String OPTION = "--genesis";
    private static final int CONFIG_BYTES_MAX = 4 << 20;

    private GenesisCheck() {}

    /** Like {@link LedgerReader#verifiedHead}, but blocks, and explains a failure that the genesis may have caused. */
    public static LedgerReader.VerifiedHead verifiedHead(
            LedgerReader reader, ClusterConfig genesis, SignatureScheme scheme) {
        try {
            return LedgerReader.await(reader.verifiedHead(genesis, scheme));
        } catch (LedgerException e) {
            if (e.problem().cause() != Cause.ALTERED) {
                throw e;
            }
            CheckpointCertificate head = LedgerReader.await(reader.head());
            if (HeadFrames.era(head) < genesis.era().number()) {
                throw laterEra(genesis);
            }
            Optional<ClusterConfig> claimed = claimed(reader, scheme);
            long era = genesis.era().number();
            String firstFile = HeadFrames.era(head) == era ? LedgerLayout.HEAD : LedgerLayout.eraFile(era + 1);
            // A valid transition confirms the cluster, but only a later one may need the keys of the administrators.
            if (claimed.filter(other -> other.clusterId().equals(genesis.clusterId()))
                    .map(other -> hasSameSigners(genesis, other))
                    .orElse(!e.problem().file().equals(firstFile))) {
                throw e;
            }
            throw e.because(
                    Cause.WRONG_GENESIS,
                    claimed.map(other -> difference(genesis, other))
                                    .orElse("The copy has no genesis.json that shows its cluster")
                            + ". If --genesis is the right file, this is not a valid ledger of that cluster");
        }
    }

    /** Compares the genesis with the copy's own after a replay has failed, and describes any difference. */
    public static Optional<String> differenceForReplay(
            LedgerReader reader, ClusterConfig genesis, SignatureScheme scheme) {
        return claimed(reader, scheme)
                .filter(other -> !hasSameSigners(genesis, other)
                        || genesis.era().number() != other.era().number()
                        || !genesis.clients().equals(other.clients())
                        || !genesis.parameters().equals(other.parameters()))
                .map(other -> difference(genesis, other));
    }

    public static LedgerException laterEra(ClusterConfig genesis) {
        return new LedgerException(
                        OPTION,
                        "the file describes era " + genesis.era().number()
                                + ", so it cannot verify the earlier eras of this copy")
                .because(Cause.WRONG_GENESIS);
    }

    private static boolean hasSameSigners(ClusterConfig genesis, ClusterConfig other) {
        return genesis.clusterId().equals(other.clusterId())
                && (genesis.era().number() != other.era().number()
                        || signers(genesis).equals(signers(other)));
    }

    private static List<Object> signers(ClusterConfig config) {
        return List.of(
                config.replicas().stream()
                        .map(ClusterConfig.ReplicaInfo::publicKey)
                        .toList(),
                config.administrators(),
                config.charter());
    }

    private static String difference(ClusterConfig genesis, ClusterConfig other) {
        if (!genesis.clusterId().equals(other.clusterId())) {
            return "--genesis describes the cluster " + genesis.clusterId().toHex()
                    + ", but the copy claims to belong to " + other.clusterId().toHex();
        }
        return genesis.era().number() != other.era().number()
                ? "--genesis describes era " + genesis.era().number() + ", but the copy claims to start from era "
                        + other.era().number()
                : "--genesis lists other keys, clients or parameters than the copy's own genesis.json";
    }

    private static Optional<ClusterConfig> claimed(LedgerReader reader, SignatureScheme scheme) {
        Bytes json = LedgerReader.await(reader.file(LedgerLayout.GENESIS, CONFIG_BYTES_MAX));
        try {
            return Optional.of(ClusterConfig.parse(LedgerLayout.GENESIS, json.toByteArray(), scheme));
        } catch (ConfigException e) {
            return Optional.empty();
        }
    }
}

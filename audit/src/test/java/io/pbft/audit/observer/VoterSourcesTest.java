package io.pbft.audit.observer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.NewCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VoterSourcesTest {
    @Test
    void searchRequestsTheKeyChangesThatAnEarlierSourceMayHaveOmitted(@TempDir Path dir) throws IOException {
        ClusterConfig genesis = NewCluster.local(4).in(dir);
        Bytes key = Digest.ZERO.toBytes();
        Era first = genesis.era();
        ClusterConfig proven = new ClusterConfig(
                genesis.clusterId(),
                genesis.replicas(),
                genesis.clients(),
                genesis.parameters(),
                new Administrators(1, List.of(new Ed25519().signer(key).publicKey()), 7),
                new Era(3, Digest.ZERO, first.base(), first.members(), 0));

        try (VoterSources voters = new VoterSources(genesis, 0, key)) {
            voters.moveTo(proven);

            assertThat(EraProofChain.decodeRequest(EraProofChain.encodeRequest(voters.searchStart())))
                    .contains(new EraProofChain.KnownEra(
                            3, genesis.administrators().configuration()));
        }
    }
}

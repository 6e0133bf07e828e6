package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.config.Greeting;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class GreetingAddressTest {
    private static PublicKey key(int seed) {
        return new Ed25519()
                .signer(Digest.of(Bytes.utf8("key " + seed)).toBytes())
                .publicKey();
    }

    /** During a rolling upgrade, a different spelling would be reported as a different configuration. */
    @Test
    void greetingSpellsIpv6AddressesAsReleasedVersionsDo() {
        ClusterConfig cluster = new ClusterConfig(
                Digest.of(Bytes.utf8("cluster")),
                IntStream.range(0, 4)
                        .mapToObj(id -> new ClusterConfig.ReplicaInfo(id, "::1", 7000 + id, key(id)))
                        .toList(),
                List.of(new ClusterConfig.ClientInfo(0, key(4))),
                ProtocolParameters.DEFAULT);
        Greeting greeting =
                Greeting.of(cluster, ExecutionParameters.of(0, 1, cluster.parameters()), GenesisRegistry.NONE);
        assertThat(greeting.encode().toUtf8()).contains("\nreplica.0=::1:7000\n");
    }
}

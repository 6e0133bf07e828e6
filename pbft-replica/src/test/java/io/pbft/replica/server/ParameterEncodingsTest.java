package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.codec.ClusterConfigJson;
import io.pbft.protocol.membership.Plan;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.config.Greeting;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the three encodings of the parameters with the bytes that release 0.8.0 wrote. A cluster that does not set a
 * new parameter must keep these bytes, so never regenerate the files. See "A parameter" in docs/contributing/adding.md.
 */
class ParameterEncodingsTest {
    /** Each parameter of 0.8.0 differs from its default and from all others, so that a change of their order shows. */
    private static final ProtocolParameters CHANGED = ProtocolParameters.builder()
            .checkpointInterval(32)
            .window(128)
            .pipelineDepth(4)
            .batchOperationsMax(500)
            .batchBytesMax(1 << 19)
            .tickMillis(20)
            .requestTimeoutMillis(2_000)
            .disconnectedTimeoutMillis(300)
            .fairnessTimeoutMillis(8_000)
            .viewChangeTimeoutMillis(3_000)
            .viewChangeTimeoutMaxMillis(90_000)
            .statusIntervalMillis(400)
            .clockSkewMillis(5_000)
            .sessionWindow(1_024)
            .sessionsPerClient(8)
            .resultBytesMax(32 << 20)
            .eventBytesMax(1 << 20)
            .ledger(1)
            .preferredPrimary(2)
            .build();

    @ParameterizedTest
    @ValueSource(strings = {"default", "changed"})
    void clusterFileEqualsThatOfRelease(String values) throws IOException {
        // Jackson ends lines with the platform's separator.
        assertThat(ClusterConfigJson.write(cluster(values))).isEqualToNormalizingNewlines(released(values + ".json"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "changed"})
    void greetingEqualsThatOfRelease(String values) throws IOException {
        ClusterConfig cluster = cluster(values);
        Greeting greeting =
                Greeting.of(cluster, ExecutionParameters.of(0, 1, cluster.parameters()), GenesisRegistry.NONE);

        // The recorded cluster had no registry, so its greeting lists the clients instead.
        // A peer ignores a key that it lacks, such as the announcement of certified reads.
        assertThat(greeting.encode().toUtf8().replaceAll("founders=.*\n", ""))
                .isEqualTo(
                        "certifies=reads\n" + released(values + "-greeting.txt").replaceAll("(?m)^clients.*\n", ""));
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "changed"})
    void planEqualsThatOfRelease(String values) throws IOException {
        ClusterConfig cluster = cluster(values);
        Plan plan = new Plan(1, cluster.replicas(), cluster.parameters(), 0, 0);
        Bytes released = Bytes.fromHex(released(values + "-plan.txt").replace("\n", ""));

        assertThat(new Plan.Approved(plan, List.of()).encode()).isEqualTo(released);
        assertThat(Plan.Approved.decode(released).plan()).isEqualTo(plan);
    }

    private static String released(String name) throws IOException {
        return Files.readString(Path.of("src", "test", "resources", "parameters-0.8.0", name));
    }

    private static ClusterConfig cluster(String values) {
        return new ClusterConfig(
                Digest.of(Bytes.utf8("cluster")),
                IntStream.range(0, 4)
                        .mapToObj(id -> new ClusterConfig.ReplicaInfo(id, "127.0.0.1", 7000 + id, key(id)))
                        .toList(),
                List.of(new ClusterConfig.ClientInfo(0, key(4))),
                values.equals("default") ? ProtocolParameters.DEFAULT : CHANGED);
    }

    private static PublicKey key(int seed) {
        return new Ed25519()
                .signer(Digest.of(Bytes.utf8("key " + seed)).toBytes())
                .publicKey();
    }
}

package io.pbft.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Passphrase;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.testing.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.Banner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;

class PbftPropertiesTest {
    /** Both "." and "io" also name directories on the class path. */
    @ParameterizedTest
    @CsvSource({"., .", "io, io", "cluster, cluster", "/srv/my cluster, /srv/my cluster", "file:/srv/pbft, /srv/pbft"})
    void directoryIsAPathInTheFileSystem(String property, String path) {
        try (ConfigurableApplicationContext context = SpringApplication.run(
                PbftAutoConfiguration.class,
                "--pbft.directory=" + property,
                "--pbft.deadline=5s",
                "--spring.main.banner-mode=off")) {
            assertThat(context.getBean(PbftProperties.class))
                    .isEqualTo(new PbftProperties(Path.of(path), 0, Duration.ofSeconds(5), null, null, null));
        }
    }

    @Test
    void passphraseFileOpensTheKeysOfTheClientAndTheReplica(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("passphrase"), "correct horse\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        try (TestCluster cluster = TestCluster.start(KvStateMachine::new)) {
            cluster.stop(3);
            for (String node : List.of("client-0", "replica-3")) {
                Path key = cluster.directory().resolve(node).resolve("key.pem");
                Files.writeString(
                        key, KeyFiles.storedPem(KeyFiles.readPrivate(key), Optional.of(Passphrase.read(file)), node));
            }
            try (ConfigurableApplicationContext context = new SpringApplicationBuilder(PbftAutoConfiguration.class)
                    .initializers((GenericApplicationContext beans) ->
                            beans.registerBean(KvStateMachine.class, () -> new KvStateMachine()))
                    .bannerMode(Banner.Mode.OFF)
                    .run(
                            "--pbft.directory=" + cluster.directory(),
                            "--pbft.replica=3",
                            "--pbft.passphrase-file=" + file)) {
                assertThat(context.getBean(ReplicaServer.class).adminPort()).isPositive();
                assertThat(new KvClient(context.getBean(PbftClient.class)).increment(Bytes.utf8("count"), 1))
                        .isEqualTo(1);
            }
        } finally {
            Passphrase.setDefault(null);
        }
    }
}

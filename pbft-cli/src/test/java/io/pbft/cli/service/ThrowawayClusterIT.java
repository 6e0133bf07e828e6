package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code pbft up --byzantine} with a service jar. */
@Tag("slow")
class ThrowawayClusterIT {
    @Test
    void byzantineClusterRunsAServiceAndDeletesOnlyItsOwnDirectory(@TempDir Path temp) throws Exception {
        Path real = Files.createDirectory(temp.resolve("real"));
        Path jar = TestJars.pinned(temp, 1, "one");
        Object[] command = {"up", "--byzantine", "0=equivocate", "--byzantine", "0=lie-reply", "--service", jar};
        try (PbftProcess up = PbftProcess.startAfter("export PBFT_DIR='" + real + "'", command)) {
            String ready = up.awaitErr(line -> line.contains("4 replicas are up"));
            Path dir = Path.of(ready.replaceFirst(".* --dir (.*) greeting hello", "$1"));
            try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
                assertThat(client.call(TestJars.CALL).result().toUtf8()).isEqualTo("one");
            }
            up.handle().destroy();
            PbftProcess.Result result = up.result();
            assertThat(result.exit()).as(result.err()).isZero();
            assertThat(result.err())
                    .containsOnlyOnce("is Byzantine on purpose")
                    .contains("replica 0 is Byzantine on purpose: equivocate,lie-reply");
            assertThat(dir).doesNotExist();
            assertThat(real).isEmptyDirectory();
        }
    }
}

package io.pbft.trials.etcd;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import java.net.URI;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class UnaryGrpcClientTest {
    @Test
    void concurrentPutsTakeEffectAndAnErrorFailsItsCall(@TempDir Path directory) throws Exception {
        EmbeddedCluster.withFrontEnd(new Steps(directory), url -> {
            try (UnaryGrpcClient client = new UnaryGrpcClient(URI.create(url).getPort(), "/etcdserverpb.KV/Put")) {
                CompletableFuture.allOf(IntStream.range(0, 100)
                                .mapToObj(i -> client.call(utf8("k"), utf8("v")))
                                .toArray(CompletableFuture<?>[]::new))
                        .join();
                assertThatThrownBy(client.call(Bytes.EMPTY)::join).hasMessageContaining("without a response");
            }
            assertThat(Http.post(url + "/v3/kv/range", "{\"key\": \"aw==\"}")
                            .at("/kvs/0/version")
                            .asText())
                    .isEqualTo("100");
        });
    }
}

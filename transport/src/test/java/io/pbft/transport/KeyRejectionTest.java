package io.pbft.transport;

import static io.pbft.transport.Net.C0;
import static io.pbft.transport.Net.R0;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.NodeId;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class KeyRejectionTest {
    @Test
    void clientLearnsThatItsKeyIsNoLongerAccepted() throws Exception {
        CompletableFuture<NodeId> rejectedBy = new CompletableFuture<>();
        Recorder client = new Recorder() {
            @Override
            public void onKeyRejected(NodeId peer) {
                rejectedBy.complete(peer);
            }
        };
        try (Net net = new Net()) {
            Transport replica = net.start(R0, new Recorder());
            net.start(C0, client);
            client.awaitUp(R0);
            assertThat(rejectedBy).isNotDone();
            replica.serve(Map.of());
            assertThat(rejectedBy.get(Recorder.PATIENCE_SECONDS, TimeUnit.SECONDS))
                    .isEqualTo(R0);
        }
    }
}

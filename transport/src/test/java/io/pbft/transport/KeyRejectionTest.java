package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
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
        RecordingHandler client = new RecordingHandler() {
            @Override
            public void onKeyRejected(NodeId peer) {
                rejectedBy.complete(peer);
            }
        };
        try (TransportFixture net = new TransportFixture()) {
            Transport replica = net.start(R0, new RecordingHandler());
            net.start(C0, client);
            client.awaitUp(R0);
            assertThat(rejectedBy).isNotDone();
            replica.setClients(Map.of());
            assertThat(rejectedBy.get(RecordingHandler.PATIENCE_SECONDS, TimeUnit.SECONDS))
                    .isEqualTo(R0);
        }
    }
}

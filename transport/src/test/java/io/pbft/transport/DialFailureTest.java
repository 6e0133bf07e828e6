package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests that a node can explain why its handshakes fail. */
class DialFailureTest {
    private final TransportFixture net = new TransportFixture();
    private final RecordingHandler events = new RecordingHandler();

    @AfterEach
    void close() {
        net.close();
    }

    private static void awaitFailure(Transport client, String... texts) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(RecordingHandler.PATIENCE_SECONDS);
        String failure = "";
        while (!failure.contains(texts[0]) && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            failure = client.dialFailure(R0).orElse("");
        }
        assertThat(failure).contains(texts).doesNotContain("Exception");
    }

    @Test
    void differentClusterIsNamed() {
        net.start(R0, new RecordingHandler());
        net.keys.put(R0, TransportFixture.publicKey(Bytes.wrap(new byte[32])));

        awaitFailure(net.start(C0, events), "different cluster", "Correct the address");
    }

    @Test
    void rejectedCertificateIsNamedUntilTheReplicaAcceptsIt() throws Exception {
        Transport replica = net.start(R0, new RecordingHandler());
        replica.setClients(Map.of());
        Transport client = net.start(C0, events);

        awaitFailure(client, "rejected the TLS certificate (certificate_unknown)", "key is registered");

        replica.setClients(Map.of(C0, net.keys.get(C0)));
        events.awaitUp(R0);
        assertThat(client.dialFailure(R0)).isEmpty();
    }
}

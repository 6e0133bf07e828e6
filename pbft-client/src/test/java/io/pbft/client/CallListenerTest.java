package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class CallListenerTest {
    private static final Bytes OP = Bytes.utf8("operation");

    private final TestCluster cluster = new TestCluster(4);
    private final FakeNetwork network = new FakeNetwork(cluster);
    private final List<String> heard = new CopyOnWriteArrayList<>();
    private final ClientConfig config = ClientConfig.of(cluster.config(), 0, TestCluster.clientKey(0))
            .withListener(asked -> {
                heard.add("begins " + asked.mode() + " of " + asked.operationBytes());
                return new CallListener.Ongoing() {
                    @Override
                    public void answered(Reply reply) {
                        heard.add("answered " + reply.result().toUtf8());
                    }

                    @Override
                    public void failed(Throwable why) {
                        heard.add("failed " + why.getClass().getSimpleName());
                    }
                };
            });

    @Test
    void blockingCallReturnsAfterTheListenerHasRun() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            assertThat(heard).containsExactly("begins ORDERED of 9", "answered noitarepo");
        }
    }

    @Test
    void cancellationIsReportedAsAFailure() {
        try (PbftClient client = PbftClient.connect(config, network)) {
            client.call(OP);
            heard.clear();
            network.executing(false);
            CompletableFuture<Reply> future = client.submit(OP);
            ClientStatus status = client.status().join();
            assertThat(status.waiting() + status.outstanding()).isEqualTo(1);
            assertThat(future.cancel(true)).isTrue();
            assertThat(heard).containsExactly("begins ORDERED of 9", "failed CancellationException");
        }
    }

    @Test
    void rejectedCallIsReportedAsAFailure() {
        PbftClient client = PbftClient.connect(config, network);
        client.close();
        assertThatThrownBy(() -> client.call(OP)).isInstanceOf(ClosedException.class);
        assertThat(heard).containsExactly("begins ORDERED of 9", "failed ClosedException");
    }

    @Test
    void listenerExceptionDoesNotAffectTheReply() {
        ClientConfig broken = config.withListener(asked -> new CallListener.Ongoing() {
            @Override
            public void answered(Reply reply) {
                throw new IllegalStateException("no measurement");
            }
        });
        try (PbftClient client = PbftClient.connect(broken, network)) {
            assertThat(client.call(OP).result().toUtf8()).isEqualTo("noitarepo");
        }
    }
}

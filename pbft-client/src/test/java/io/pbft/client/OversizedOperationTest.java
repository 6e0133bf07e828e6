package io.pbft.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.service.ServiceClient;
import io.pbft.client.service.TypedClient;
import io.pbft.client.testing.TestCluster;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import java.lang.management.ManagementFactory;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests that the typed clients refuse an operation of 10 MB before they copy it. */
class OversizedOperationTest {
    private static final int SIZE = 10_000_000;

    public record Text(String value) implements Command<String> {}

    public record Blob(Bytes value) implements Command<String> {}

    public record Numbers(List<Integer> value) implements Command<String> {}

    public record Index(Map<Bytes, String> value) implements Command<String> {}

    private final TestCluster cluster = new TestCluster(4);
    private final PbftClient client = PbftClient.connect(
            ClientConfig.of(cluster.config(), 0, TestCluster.clientKey(0)), new FakeNetwork(cluster));
    private final Bytes large = Bytes.wrap(new byte[SIZE]);

    @AfterEach
    void close() {
        client.close();
    }

    @Test
    void typedOperationIsRefusedBeforeItIsCopied() {
        TypedClient typed = new TypedClient(client, "store");
        Text text = new Text("\n".repeat(SIZE));
        Text part = new Text("x".repeat(SIZE / 100));

        assertRefusedWithoutACopy(() -> typed.call(text));
        assertRefusedWithoutACopy(() -> typed.call(new Blob(large)));
        assertRefusedWithoutACopy(() -> typed.call(new Numbers(Collections.nCopies(SIZE, 1))));
        assertRefusedWithoutACopy(() -> typed.call(new Index(Map.of(large, ""))));
        assertRefusedWithoutACopy(() -> typed.callAll(Collections.nCopies(100, part)));
    }

    @Test
    void serviceOperationIsRefusedBeforeItIsCopied() {
        var raw = new ServiceClient<>(
                client, Service.of(Format.bytes(), Format.bytes()).named("store"));
        var json = new ServiceClient<>(client, Service.of(Format.exactJson(Blob.class), Format.bytes()));

        assertRefusedWithoutACopy(() -> raw.call(large));
        assertRefusedWithoutACopy(() -> raw.callAll(List.of(large)));
        assertRefusedWithoutACopy(() -> json.call(new Blob(large)));
    }

    @Test
    void operationOfTheLargestSizeIsSent() {
        var json = new ServiceClient<>(client, Service.of(Format.exactJson(Text.class), Format.bytes()));
        String value = "x".repeat(Limits.OPERATION_BYTES_MAX - "{\"value\":\"\"}".length());

        assertThat(json.call(new Text(value)).size()).isEqualTo(Limits.OPERATION_BYTES_MAX);
        assertRefusedWithoutACopy(() -> json.call(new Text(value + "x")));
    }

    private static void assertRefusedWithoutACopy(ThrowingCallable call) {
        // The first call also allocates for loading classes and building the format.
        assertThatThrownBy(call).isInstanceOf(IllegalArgumentException.class).hasMessageContaining("262144 bytes");
        var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        assertThatThrownBy(call).isInstanceOf(IllegalArgumentException.class);
        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(SIZE / 2);
    }
}

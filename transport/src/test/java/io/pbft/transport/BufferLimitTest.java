package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BufferLimitTest {
    @Test
    void fullestConnectionIsClosedBeforeTheEventLoopRunsAFurtherTask() {
        BufferLimit limit = new BufferLimit(100);
        List<String> closed = new ArrayList<>();
        limit.openAccount(new EmbeddedChannel(), () -> closed.add("large")).add(80);
        limit.openAccount(new EmbeddedChannel(), () -> closed.add("small")).add(30);

        assertThat(closed).containsExactly("large");
        assertThat(limit.totalBytes()).isEqualTo(30);
    }
}

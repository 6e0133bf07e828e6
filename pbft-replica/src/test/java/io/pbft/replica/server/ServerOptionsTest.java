package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerOptionsTest {
    @ParameterizedTest
    @CsvSource({"1,0,1,1", "2,0,1,1", "3,2,1,1", "8,4,2,1", "16,8,4,2", "1024,64,64,64"})
    void threadCountsFollowTheCpus(int cpus, int verifiers, int network, int replies) {
        ServerOptions options = ServerOptions.DEFAULT.withThreadsFor(cpus).withRejoin(true);
        assertThat(List.of(options.verifierThreads(), options.networkThreads(), options.replyThreads()))
                .containsExactly(verifiers, network, replies);
    }

    @Test
    void replicaUsesTheWholeHeapUnlessItsApplicationSetsAPart() {
        assertThat(ServerOptions.DEFAULT.heapBytes())
                .isEqualTo(Runtime.getRuntime().maxMemory());
        assertThat(ServerOptions.DEFAULT.withHeapBytes(1 << 28).withRejoin(true).heapBytes())
                .isEqualTo(1 << 28);
        assertThatThrownBy(() -> ServerOptions.DEFAULT.withHeapBytes(0))
                .hasMessage("heapBytes: expected a positive size, found 0");
    }

    @Test
    void threadCountsOutOfRangeAreRejected() {
        assertThatThrownBy(() -> ServerOptions.DEFAULT.withNetworkThreads(0))
                .hasMessage("networkThreads: expected 1 to 64, found 0");
        assertThatThrownBy(() -> ServerOptions.DEFAULT.withReplyThreads(65))
                .hasMessage("replyThreads: expected 1 to 64, found 65");
    }
}

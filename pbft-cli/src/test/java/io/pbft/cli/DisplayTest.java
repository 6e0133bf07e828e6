package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.HostPort;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.ReplicaFolder;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How addresses and view numbers are shown to people. */
class DisplayTest {
    @TempDir
    private Path dir;

    @ParameterizedTest
    @CsvSource({"::1, [::1]:7000", "[::1], [::1]:7000", "127.0.0.1, 127.0.0.1:7000", "localhost, localhost:7000"})
    void onlyIpv6AddressesHaveBrackets(String host, String shown) {
        assertThat(Addresses.format(host, 7000)).isEqualTo(shown);
    }

    @Test
    void replicaAddressCanBePassedBackAsAnOption() {
        String shown = new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("::1", List.of(7000, 7001, 7002, 7003), 1))
                .replicas()
                .get(0)
                .address();
        assertThat(HostPort.parse("--replica", shown, 1)).isEqualTo(InetSocketAddress.createUnresolved("::1", 7000));
    }

    @ParameterizedTest
    @ValueSource(strings = {"[::1]:7000", "::1:7000"})
    void joiningAddressIsReadWithOrWithoutBrackets(String stored) {
        ReplicaFolder folder = new ReplicaFolder(dir);
        folder.markJoining(stored);
        assertThat(folder.joinsAt()).contains(InetSocketAddress.createUnresolved("::1", 7000));
    }

    @ParameterizedTest
    @EnumSource(names = {"LEFT_ALONE", "SLOW"})
    void concernShowsTheViewWithinItsEra(Concern.Kind kind) {
        assertThat(new Concern(kind, 2, 1_099_511_627_777L).text()).endsWith("view 1 of era 1");
    }
}

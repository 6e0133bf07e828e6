package io.pbft.etcd.server;

import io.netty.channel.Channel;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.rpc.Call;
import io.pbft.etcd.rpc.Methods;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.frontend.HostHeader;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The state that all connections of a server share.
 *
 * @param streamsRequiringLeader the streams to end when the cluster becomes unavailable
 */
record ServerContext(ClusterEtcd etcd, Methods methods, ListenOptions options, Set<Call> streamsRequiringLeader) {
    /** With TLS, a web page whose name was rebound to a loopback address cannot match the certificate. */
    boolean acceptsHost(@Nullable String header) {
        return options.tls() != null
                || !options.address().getAddress().isLoopbackAddress()
                || HostHeader.isOwn(
                        header,
                        options.address(),
                        Stream.concat(Stream.ofNullable(options.advertisedUrl()), options.members().stream())
                                .map(URI::getHost)
                                .toList());
    }

    String clientUrl(Channel channel) {
        if (options.advertisedUrl() != null) {
            return options.advertisedUrl().toString();
        }
        InetSocketAddress local = (InetSocketAddress) channel.localAddress();
        return (options.tls() == null ? "http://" : "https://")
                + Addresses.format(local.getAddress().getHostAddress(), local.getPort());
    }
}

package io.pbft.etcd.server;

import io.netty.channel.Channel;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.rpc.Call;
import io.pbft.etcd.rpc.Methods;
import io.pbft.protocol.wire.Addresses;
import java.net.InetSocketAddress;
import java.util.Set;

/**
 * The state that all connections of a server share.
 *
 * @param streamsRequiringLeader the streams to end when the cluster becomes unavailable
 */
record ServerContext(ClusterEtcd etcd, Methods methods, ListenOptions options, Set<Call> streamsRequiringLeader) {
    String clientUrl(Channel channel) {
        if (options.advertisedUrl() != null) {
            return options.advertisedUrl().toString();
        }
        InetSocketAddress local = (InetSocketAddress) channel.localAddress();
        return (options.tls() == null ? "http://" : "https://")
                + Addresses.format(local.getAddress().getHostAddress(), local.getPort());
    }
}

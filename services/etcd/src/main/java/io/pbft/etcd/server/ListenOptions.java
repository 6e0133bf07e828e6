package io.pbft.etcd.server;

import io.pbft.protocol.wire.Addresses;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where and how an {@link EtcdServer} accepts connections. Every client that can connect can read and write all keys.
 *
 * @param address a resolved address; port 0 selects a free port
 * @param tls the files for TLS, or null for plaintext
 * @param insecure whether to allow plaintext on an address other than loopback
 * @param advertisedUrl the URL in the member list, or null for the address that the client connected to
 * @param members the URLs in the member list, including this server's, or none to list only this server
 */
public record ListenOptions(
        InetSocketAddress address,
        @Nullable Tls tls,
        boolean insecure,
        @Nullable URI advertisedUrl,
        List<URI> members) {
    /**
     * The PEM files for TLS. Clients must present a certificate.
     *
     * @param certificate the server's certificate, followed by any intermediate certificates
     * @param key the server's private key, which the default {@link io.pbft.crypto.Passphrase} opens if it is encrypted
     * @param clientAuthorities the certificates of the authorities that issue client certificates
     */
    public record Tls(Path certificate, Path key, Path clientAuthorities) {}

    /** Rejects an address that would expose the data to other machines by accident. */
    public ListenOptions {
        if (address.isUnresolved()) {
            throw new IllegalArgumentException("cannot resolve the host " + address.getHostString());
        }
        if (tls == null && !insecure && !address.getAddress().isLoopbackAddress()) {
            throw new IllegalArgumentException(address.getHostString()
                    + " is not a loopback address, so other machines could read and write all keys without TLS");
        }
        members = List.copyOf(members);
    }

    /** Creates the options for a server that is the only one in its member list. */
    public ListenOptions(InetSocketAddress address, @Nullable Tls tls, boolean insecure, @Nullable URI advertisedUrl) {
        this(address, tls, insecure, advertisedUrl, List.of());
    }

    /** Returns the URL that identifies this server among the {@link #members}. */
    public URI ownUrl() {
        return advertisedUrl != null
                ? advertisedUrl
                : URI.create((tls == null ? "http://" : "https://")
                        + Addresses.format(address.getHostString(), address.getPort()));
    }

    /** Returns the options for plaintext connections on a loopback address. */
    public static ListenOptions loopback(InetSocketAddress address) {
        return new ListenOptions(address, null, false, null);
    }
}

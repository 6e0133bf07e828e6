package io.pbft.etcd.server;

import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Where and how an {@link EtcdServer} accepts connections. Every client that can connect can read and write all keys.
 *
 * @param address a resolved address; port 0 selects a free port
 * @param tls the files for TLS, or null for plaintext
 * @param insecure whether to allow plaintext on an address other than loopback
 * @param advertisedUrl the URL in the member list, or null for the address that the client connected to
 */
public record ListenOptions(
        InetSocketAddress address,
        @Nullable Tls tls,
        boolean insecure,
        @Nullable URI advertisedUrl) {
    /**
     * The PEM files for TLS. Clients must present a certificate.
     *
     * @param certificate the server's certificate, followed by any intermediate certificates
     * @param key the server's unencrypted private key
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
    }

    /** Returns the options for plaintext connections on a loopback address. */
    public static ListenOptions loopback(InetSocketAddress address) {
        return new ListenOptions(address, null, false, null);
    }
}

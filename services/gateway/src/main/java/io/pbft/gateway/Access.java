package io.pbft.gateway;

import io.netty.handler.codec.http.HttpHeaders;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.net.InetSocketAddress;
import java.security.MessageDigest;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * Decides where the gateway may listen and whose requests it accepts. Every accepted caller acts with its client key.
 *
 * @param token the digest of the bearer token, if one is required
 * @param allowedHosts further names that the Host header may have, with any port
 */
public record Access(
        InetSocketAddress address, Optional<SSLContext> tls, Optional<Digest> token, List<String> allowedHosts) {
    private static final String BEARER = "Bearer ";

    public Access {
        if (address.isUnresolved()) {
            throw new IllegalArgumentException("cannot resolve the host " + address.getHostString());
        }
        if (!address.getAddress().isLoopbackAddress() && (tls.isEmpty() || token.isEmpty())) {
            throw new IllegalArgumentException(address.getHostString() + " is not a loopback address, so it requires"
                    + " TLS (--cert-file and --key-file) and a token (--token-file or PBFT_GATEWAY_TOKEN)");
        }
    }

    /** @throws RequestException if a browser has marked the request as coming from a web page */
    static void refuseWebPages(HttpHeaders headers) {
        // A browser omits Origin from some GET requests, but marks all that the user did not type.
        String site = Objects.toString(headers.get("Sec-Fetch-Site"), "none");
        if (headers.contains("Origin") || !site.equals("none")) {
            throw new RequestException(403, "requests from web pages are not allowed");
        }
    }

    /** @throws RequestException if the request may come from a web page, or lacks the token */
    void check(HttpHeaders headers) {
        refuseWebPages(headers);
        // A page whose name was rebound to this address can neither match the certificate nor know the token.
        if ((tls.isEmpty() || token.isEmpty()) && !isOwnHost(Objects.toString(headers.get("Host"), ""))) {
            throw new RequestException(
                    403,
                    "the Host header must be 127.0.0.1, localhost, [::1] or a name that the gateway"
                            + " allows with --allow-host");
        }
        if (token.isPresent() && !hasToken(Objects.toString(headers.get("Authorization"), ""), token.get())) {
            throw new RequestException(401, "send the gateway's token in the header Authorization: Bearer TOKEN");
        }
    }

    private boolean isOwnHost(String host) {
        return AdminEndpoint.isLoopbackHost(host.toLowerCase(Locale.ROOT))
                || host.equalsIgnoreCase(Addresses.format(address.getHostString(), address.getPort()))
                || allowedHosts.stream().anyMatch(host.replaceFirst(":[0-9]+$", "")::equalsIgnoreCase);
    }

    /** Compares digests in constant time, so that the duration reveals neither the token's content nor its length. */
    private static boolean hasToken(String authorization, Digest expected) {
        if (!authorization.regionMatches(true, 0, BEARER, 0, BEARER.length())) {
            return false;
        }
        Digest found =
                Digest.of(Bytes.utf8(authorization.substring(BEARER.length()).strip()));
        return MessageDigest.isEqual(
                found.toBytes().toByteArray(), expected.toBytes().toByteArray());
    }
}

package io.pbft.gateway;

import io.netty.handler.codec.http.HttpHeaders;
import io.pbft.replica.frontend.HostHeader;
import io.pbft.replica.server.admin.BearerToken;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/**
 * Decides where the gateway may listen and whose requests it accepts. Every accepted caller acts with its client key.
 *
 * @param allowedHosts further names that the Host header may have, with any port
 * @param isPublic whether the gateway serves only certified queries, for which callers need no token
 */
public record Access(
        InetSocketAddress address,
        Optional<SSLContext> tls,
        BearerToken token,
        List<String> allowedHosts,
        boolean isPublic) {
    public Access {
        if (address.isUnresolved()) {
            throw new IllegalArgumentException("cannot resolve the host " + address.getHostString());
        }
        if (!address.getAddress().isLoopbackAddress() && tls.isEmpty()) {
            throw new IllegalArgumentException(address.getHostString() + " is not a loopback address, so it requires"
                    + " TLS (--cert-file and --key-file)");
        }
    }

    public Access(InetSocketAddress address, Optional<SSLContext> tls, BearerToken token, List<String> allowedHosts) {
        this(address, tls, token, allowedHosts, false);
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
        // A page whose name was rebound to this address cannot match the certificate.
        if (tls.isEmpty()) {
            checkHost(headers);
        }
        if (!token.isIn(headers.get("Authorization"))) {
            throw new RequestException(
                    401,
                    "send the gateway's token in the header Authorization: Bearer TOKEN. By default, it is in the"
                            + " file client-J/gateway/token of the gateway's directory");
        }
    }

    /** Lets every web page read the response. The Host header is still checked, because the gateway may be on an intranet. */
    void admitAnyOrigin(Exchange exchange) {
        checkHost(exchange.request.headers());
        exchange.responseHeaders()
                .set("Access-Control-Allow-Origin", "*")
                .set("Access-Control-Expose-Headers", "Retry-After")
                .set("Cross-Origin-Resource-Policy", "cross-origin");
    }

    private void checkHost(HttpHeaders headers) {
        if (!HostHeader.isOwn(headers.get("Host"), address, allowedHosts)) {
            throw new RequestException(
                    403,
                    "the Host header must be 127.0.0.1, localhost, [::1] or a name that the gateway"
                            + " allows with --allow-host");
        }
    }
}

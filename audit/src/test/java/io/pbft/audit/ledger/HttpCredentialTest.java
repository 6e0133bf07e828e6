package io.pbft.audit.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.location.HttpCredential;
import io.pbft.replica.ledger.location.LedgerLocation;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests credentials against a bucket that has only a head, forbids listing, and repeats each request that it denies. */
class HttpCredentialTest {
    private static final String QUERY = "sp=r&sig=hunter2%2Fhunter2%3D&k=pin42";

    private volatile Predicate<HttpExchange> isAuthorized = exchange -> true;
    private volatile HttpCredential credential = HttpCredential.NONE;
    private HttpServer server;
    private String url;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                URI uri = exchange.getRequestURI();
                boolean found = isAuthorized.test(exchange) && uri.getPath().equals("/ledger/head");
                String echo = uri + " " + uri.getQuery() + " "
                        + exchange.getRequestHeaders().getFirst("x-amz-security-token");
                exchange.sendResponseHeaders(found ? 200 : 403, 0);
                exchange.getResponseBody()
                        .write(Bytes.utf8(found ? "done" : echo).toByteArray());
            }
        });
        server.start();
        url = "http://127.0.0.1:" + server.getAddress().getPort() + "/ledger";
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private String read(String location, String file) {
        return LedgerReader.await(
                        LedgerLocation.open(location, base -> () -> credential).read(file, 0, 100))
                .toUtf8();
    }

    @Test
    void bearerTokenHasTheVersionThatAzureNeeds() {
        credential = new HttpCredential.Bearer("token");
        isAuthorized = exchange ->
                exchange.getRequestHeaders().getFirst("Authorization").equals("Bearer token")
                        && String.valueOf(exchange.getRequestHeaders().getFirst("x-ms-version"))
                                .matches("202.-..-..");
        assertThat(read(url, "head")).isEqualTo("done");
    }

    @Test
    void signedQueryIsSentUnchangedAndAlone() {
        credential = new HttpCredential.Bearer("token");
        isAuthorized = exchange -> exchange.getRequestURI().getRawQuery().equals(QUERY)
                && !exchange.getRequestHeaders().containsKey("Authorization");
        assertThat(read(url + "?" + QUERY, "head")).isEqualTo("done");
        assertThat(read(url + "/?" + QUERY, "head")).isEqualTo("done");
        assertThat(new HttpCredential.SignedQuery(QUERY).address(URI.create(url + "/key?hex=00")))
                .hasToString(url + "/key?hex=00&" + QUERY);
    }

    @Test
    void namesAndErrorsContainNoSecret() {
        assertThat(LedgerLocation.open(url + "?" + QUERY)).hasToString(url + "/");
        assertThatThrownBy(() -> read(url + "?" + QUERY, "index/0/0"))
                .hasMessageContainingAll("/ledger/index/0/0?", "permission to list")
                .hasMessageNotContainingAny("hunter2", "pin42");
        for (String location : List.of(
                url + "?sig=hunter2%",
                url + "/head?X-Amz-Signature=hunter2",
                "htps://127.0.0.1/?user=a@b&sig=hunter2",
                "127.0.0.1/?hunter2")) {
            assertThatThrownBy(() -> LedgerLocation.open(location))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageNotContaining("hunter2")
                    .hasNoCause();
        }
        credential = new S3Credential("auto", "ID", "key", "hunter2");
        assertThatThrownBy(() -> read(url, "index/0/0")).hasMessageContaining("null ***");
    }

    @Test
    void expiredCredentialIsNotMistakenForAMissingFile() {
        assertThat(read(url, "heads/0/0")).isEmpty();
        isAuthorized = exchange -> false;
        assertThatThrownBy(() -> read(url, "heads/0/0")).hasMessageContaining("HTTP status 403");
    }

    @Test
    void requestIsRepeatedIfItsTokenWasRenewedMeanwhile() {
        credential = new HttpCredential.Bearer("old");
        isAuthorized = exchange -> {
            credential = new HttpCredential.Bearer("new");
            return exchange.getRequestHeaders().getFirst("Authorization").equals("Bearer new");
        };
        assertThat(read(url, "head")).isEqualTo("done");
    }

    /** The key and the signature are those of the example "GET Object" in Amazon's reference. Nothing is sent. */
    @Test
    void s3SignatureMatchesThePublishedExample() {
        S3Credential key =
                new S3Credential("us-east-1", "AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "");
        for (String port : List.of("", ":443")) {
            URI address = key.address(URI.create("https://examplebucket.s3.amazonaws.com" + port + "/test.txt"));
            assertThat(key.headers(address, "bytes=0-9", Instant.parse("2013-05-24T00:00:00.5Z"))
                            .get("Authorization"))
                    .endsWith("Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
        }
    }
}

package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.pbft.client.ClientConfig;
import io.pbft.gateway.testing.Caller;
import io.pbft.replica.server.NewCluster;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the gateway's answers, its monitoring and its refusal of unknown callers. */
class RoutesTest extends GatewayFixture {
    @Test
    void answersDistinguishResultsFailuresAndInvalidRequests() throws IOException {
        start(PATIENT);
        String exact = "{\"n\":0.10000000000000000001}";
        assertThat(post("echo/operations", exact))
                .startsWith("200 {\"outcome\":\"executed\",\"result\":" + exact + ",\"seq\":");
        assertThat(post("echo/queries", "7")).startsWith("200 {\"outcome\":\"executed\",\"result\":7,");
        assertThat(post("echo/queries?encoding=hex", "7")).contains("\"resultHex\":\"37\"");
        assertThat(post("echo/operations", "1}", "Content-Type", BINARY)).contains("\"resultText\":\"1}\"");
        assertThat(post("echo/operations", "false"))
                .startsWith("422 {\"outcome\":\"failed\",\"error\":\"that is not true\"");
        assertThat(post("echo/queries", "false")).startsWith("422 ");
        assertThat(post("echo/queries?receipt=true", "{\"type\":\"Suspended\"}", KEY, "suspended"))
                .startsWith("503 ")
                .contains("\"code\":\"SUSPENDED_BY_REPAIR\"");
        assertThat(post("absent/operations", "1")).startsWith("422 ").contains("no service");

        assertThat(post("echo/operations", "{")).startsWith("400 {\"outcome\":\"rejected\"");
        assertThat(post("echo/operations?reciept=true", "1")).startsWith("400 ").contains("reciept");
        assertThat(post("echo/operations?receipt=yes", "1")).startsWith("400 ");
        assertThat(post("echo/operations", "1", KEY, "k".repeat(256))).startsWith("400 ");
        assertThat(post("Echo/operations", "1")).startsWith("404 ");
        assertThat(post("echo/events", "1")).startsWith("405 ");
        String largest = "1".repeat(Payloads.bytesMax(Payloads.prefix("echo")));
        assertThat(post("echo/queries", largest)).startsWith("200 ");
        assertThat(post("echo/operations", largest + "1", KEY, "large")).startsWith("413 ");
    }

    @Test
    void readinessAndMetricsFollowTheClusterAndTheRequests(@TempDir Path stopped) throws IOException {
        start(PATIENT);
        await("the gateway is ready", () -> get("/health/ready", "Host: any").startsWith("HTTP/1.1 200"));
        post("echo/operations", "false", KEY, "a");
        assertThat(get("/metrics", LOCAL_CALLER))
                .contains(
                        "pbft_gateway_responses_total{status=\"422\"} 1.0",
                        "pbft_gateway_keys 1.0",
                        "pbft_gateway_dropped_log_lines_total 0.0",
                        "pbft_gateway_pending_keys 0.0");

        NewCluster.local(4).in(stopped);
        data = stopped;
        start(ClientConfig.fromDirectory(stopped, 0).withDeadline(IMPATIENT), PATIENT);
        assertThat(get("/health/ready", "Host: any")).startsWith("HTTP/1.1 503");
        assertThat(get("/health/live", "Host: any")).startsWith("HTTP/1.1 200");
        assertThat(statusOfStream(LOCAL_CALLER)).isEqualTo("503");
        assertReconnectingEventSourceIsToldToRetry();
    }

    @Test
    void webPagesAndCallersWithoutTheTokenAreRefused() throws IOException {
        start(client(), PATIENT);
        String token = "Authorization: bearer " + Caller.TOKEN;
        assertThat(statusOfStream("Host: localhost", token)).isEqualTo("410");
        assertThat(statusOfStream("Host: localhost")).isEqualTo("401");
        assertThat(statusOfStream("Host: localhost", token + "s")).isEqualTo("401");
        assertThat(statusOfStream("Host: rebound.example", token)).isEqualTo("403");
        assertThat(statusOfStream("Host: Shop.example:443", token)).isEqualTo("410");
        assertThat(statusOfStream("Host: shop.example")).isEqualTo("401");
        assertThat(statusOfStream("Host: shop.example.rebound.example", token)).isEqualTo("403");
        assertThat(get("/metrics", "Host: localhost"))
                .startsWith("HTTP/1.1 401")
                .contains("WWW-Authenticate: Bearer");
        assertThat(get("/health/live", "Host: 10.0.0.5")).startsWith("HTTP/1.1 200");
        assertThat(get("/health/live", "Host: any\r\nOrigin: null")).startsWith("HTTP/1.1 403");
        assertThat(statusOfStream("Host: localhost", token, "Origin: null")).isEqualTo("403");
        assertThat(statusOfStream("Host: localhost", token, "Sec-Fetch-Site: same-site"))
                .isEqualTo("403");
        assertThat(post("count/operations", "\"form\"", "Authorization", BEARER, "Content-Type", "text/plain"))
                .startsWith("415 ");
        assertThat(count("\"form\"")).isEqualTo("0");

        InetSocketAddress everywhere = new InetSocketAddress(0);
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new Access(everywhere, Optional.empty(), TOKEN, List.of()));
    }
}

package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.testing.Caller;
import io.pbft.protocol.Place;
import io.pbft.testing.TestCluster;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks the streams of events. */
class EventStreamTest extends GatewayFixture {
    @Test
    void streamOfAMissingServiceIsRefused() throws IOException {
        start(PATIENT);
        for (String target : List.of("ehco/events", "ehco/events?after=now&prefix=a", "count/events")) {
            try (Socket socket = open("GET /v1/services/" + target, LOCAL_CALLER)) {
                assertThat(status(socket)).as(target).isEqualTo(target.startsWith("count") ? "200" : "404");
            }
        }
    }

    @Test
    void streamOutsideThePermissionsIsRefusedBeforeItStarts() throws IOException {
        start(cluster.clientConfig(1), PATIENT);
        List<String> statuses = new ArrayList<>();
        for (String target : List.of("echo/events?prefix=a", "ehco/events?prefix=a", "echo/events", "ehco/events")) {
            try (Socket socket = open("GET /v1/services/" + target, LOCAL_CALLER)) {
                statuses.add(status(socket));
            }
        }
        assertThat(statuses).containsExactly("200", "404", "403", "403");
    }

    @Test
    void closedStreamFreesItsSlotForTheNextRequest() throws IOException {
        start(PATIENT);
        long seq = json(post("echo/operations", "1")).get("seq").asLong();
        assertThat(Routes.STREAMS_MAX).isEqualTo(1_000);
        // The gateway's client must release its subscriptions too.
        for (int round = 0; round < 2; round++) {
            List<Socket> readers = new ArrayList<>();
            try {
                while (readers.size() < Routes.STREAMS_MAX) {
                    readers.add(open("GET /v1/services/echo/events?after=" + (seq - 1), LOCAL_CALLER));
                }
                for (Socket reader : readers) {
                    assertThat(status(reader)).as("round " + round).isEqualTo("200");
                }
                assertThat(statusOfStream(LOCAL_CALLER)).isEqualTo("503");
                assertReconnectingEventSourceIsToldToRetry();
            } finally {
                for (Socket reader : readers) {
                    reader.close();
                }
            }
        }
    }

    private Stream<String> events(String query, String... headers) {
        HttpRequest.Builder request = Caller.request(gateway.port(), "echo/events" + query);
        HttpResponse<Stream<String>> response = Caller.send(
                        headers.length == 0 ? request : request.headers(headers), HttpResponse.BodyHandlers.ofLines())
                .join();
        assertThat(response.statusCode()).isEqualTo(200);
        return response.body();
    }

    private static List<JsonNode> firstEvents(Stream<String> lines, int count) {
        try (lines) {
            return lines.filter(line -> line.startsWith("data: "))
                    .limit(count)
                    .map(GatewayFixture::json)
                    .toList();
        }
    }

    @Test
    void eventStreamResumesAfterTheLastEventId() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?prefix=%5B1");
        long seq = json(post("echo/operations", "[1,\n\n1]")).get("seq").asLong();
        post("echo/operations", "[2]");
        post("echo/operations", "[1\n\ndata: 3", "Content-Type", BINARY);
        List<JsonNode> events = firstEvents(live, 2);
        assertThat(events.get(0).get("place").asText()).isEqualTo(seq + ".0");
        assertThat(events.get(0).get("key").asText()).isEqualTo("[1,\n");
        assertThat(events.get(0).get("body")).hasToString("[1,1]");
        assertThat(events.get(1).get("bodyText").asText()).isEqualTo("[1\n\ndata: 3");

        assertThat(firstEvents(events("?after=0", "Last-Event-ID", seq + ".0"), 1)
                        .get(0)
                        .get("body"))
                .hasToString("[2]");
    }

    @Test
    void eventStreamMarksTheEventsOfTimers() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?prefix=%22lat");
        post("echo/operations", "\"later\"");

        assertThat(firstEvents(live, 2))
                .extracting(event -> event.path("timer").asText())
                .containsExactly("", "true");
    }

    @Test
    void readerThatFallsBehindIsToldAboutTheGap() throws IOException {
        start(PATIENT);
        try (Socket paused = open("GET /v1/services/echo/events", LOCAL_CALLER)) {
            assertThat(status(paused)).isEqualTo("200");
            flood();
            Iterator<String> end = new BufferedReader(
                            new InputStreamReader(paused.getInputStream(), StandardCharsets.UTF_8))
                    .lines()
                    .dropWhile(line -> !line.matches("event: (gap|end)") && !line.endsWith("true}"))
                    .iterator();
            assertThat(end.next()).isEqualTo("event: gap");
            String resumeAfter = json(end.next()).get("resumeAfter").asText();
            assertThat(Place.parse(resumeAfter)).isGreaterThan(Place.START);
        }
    }

    @Test
    void migrationEndsTheStreamsOfItsServiceWithAGap() throws IOException {
        start(PATIENT);
        long seq = json(post("notes/operations", "1")).get("seq").asLong();
        Stream<String> other = events("?prefix=%22mig");
        try (Socket live = open("GET /v1/services/notes/events?after=" + seq, LOCAL_CALLER)) {
            assertThat(status(live)).isEqualTo("200");
            cluster.activate("notes", 2);
            assertThat(new BufferedReader(new InputStreamReader(live.getInputStream(), StandardCharsets.UTF_8))
                            .lines()
                            .filter(line -> line.matches("event: (gap|end)"))
                            .findFirst())
                    .contains("event: gap");
        }
        try (Socket late = open("GET /v1/services/notes/events?after=" + seq, LOCAL_CALLER)) {
            assertThat(status(late)).isEqualTo("410");
        }
        post("echo/operations", "\"migrated\"");
        assertThat(firstEvents(other, 1).getFirst().get("body").asText()).isEqualTo("migrated");
    }

    /** The stalled streams stop at different events, which together exceed the client's budget of 1 MiB. */
    @Test
    @Tag("long")
    @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void stalledStreamsBlockNoOtherStreamAndContinueWithoutAGap() throws IOException {
        List<Socket> stalled = new ArrayList<>();
        try (TestCluster retaining = TestCluster.of(SERVICES::create).start()) {
            start(retaining.clientConfig(0).withReceiveBytesMax(ClientConfig.RECEIVE_BYTES_MIN), PATIENT);
            List<String> ids = new ArrayList<>();
            for (int i = 0; i < 24; i++) {
                // JSON needs six bytes for each zero.
                Bytes operation = Payloads.prefix("echo").concat(Bytes.wrap(new byte[200_000]));
                ids.add("id: " + retaining.client(0).call(operation).seq() + ".0");
            }
            for (int i = 0; i < 12; i += 2) {
                String after = ids.get(i).substring("id: ".length());
                stalled.add(open("GET /v1/services/echo/events?after=" + after, LOCAL_CALLER));
                assertThat(status(stalled.getLast())).isEqualTo("200");
            }

            try (Socket healthy = open("GET /v1/services/echo/events?after=0", LOCAL_CALLER)) {
                assertThat(eventIds(healthy, ids.size())).isEqualTo(ids);
                assertThat(get("/metrics", LOCAL_CALLER)).containsPattern("streams 7\\b");
            }
            assertThat(eventIds(stalled.getFirst(), ids.size() - 1)).isEqualTo(ids.subList(1, ids.size()));
        } finally {
            for (Socket reader : stalled) {
                reader.close();
            }
        }
    }

    /** Skips the IDs that only advance the position. */
    private static List<String> eventIds(Socket reader, int count) throws IOException {
        Iterator<String> lines = new BufferedReader(
                        new InputStreamReader(reader.getInputStream(), StandardCharsets.UTF_8))
                .lines()
                .iterator();
        List<String> ids = new ArrayList<>();
        while (ids.size() < count) {
            String line = lines.next();
            if (line.startsWith("id: ") && lines.next().startsWith("data: ")) {
                ids.add(line);
            }
        }
        return ids;
    }

    @Test
    void quotedNumbersAppearInResultsAndEvents() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?numbers=string");
        String answer = post("echo/operations?numbers=string&receipt=true", "[{\"$number\":\"1.10\"},\"2\"]");
        assertThat(answer).contains("\"result\":[\"1.10\",\"2\"]");
        assertThat(firstEvents(live, 1).get(0).get("body")).hasToString("[\"1.10\",\"2\"]");
        assertThat(post("echo/operations?numbers=string", "{\"$number\":\"1,2\"}"))
                .startsWith("400 ");
        assertThat(post("echo/queries", "{\"$number\":\"1\"}")).contains("\"result\":{\"$number\":\"1\"}");
    }
}

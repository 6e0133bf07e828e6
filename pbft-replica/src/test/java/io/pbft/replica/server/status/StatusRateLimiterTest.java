package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.DiskStatus;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.RecordingClientConnection;
import io.pbft.replica.server.ReplicaStatus;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests concurrent requests from processes that share a client key. */
class StatusRateLimiterTest {
    private static ReplicaStatus status() {
        DiskStatus disk = new DiskStatus(0, 0, 0, List.of());
        return new ReplicaStatus(
                0,
                1,
                "backup",
                "NORMAL",
                2,
                64,
                0,
                "00",
                0,
                0,
                0,
                0,
                List.of(),
                1,
                Map.of(),
                Map.of(),
                Map.of(),
                disk,
                null,
                Map.of(),
                null,
                List.of(),
                0,
                null,
                ServiceReport.NONE,
                null);
    }

    private long nanosPerAnswer;
    private boolean outOfMemory;
    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final List<Long> pauses = new ArrayList<>();
    private final List<String> answered = new ArrayList<>();
    private final List<RecordingClientConnection> connections =
            Stream.generate(RecordingClientConnection::new).limit(100).toList();
    private final StatusRateLimiter<String> turns = new StatusRateLimiter<>(
            (nanos, task) -> {
                if (outOfMemory) {
                    throw new OutOfMemoryError("injected");
                }
                pauses.add(nanos);
                tasks.add(task);
            },
            () -> answered.size() * nanosPerAnswer,
            (from, question) -> answered.add(connections.indexOf(from) + " " + question));

    @Test
    void nodeIsServedAgainAfterATaskCouldNotBeScheduled() {
        turns.submit(connections.get(0), "a");
        outOfMemory = true;
        assertThatThrownBy(tasks.remove()::run).isInstanceOf(OutOfMemoryError.class);
        assertThatThrownBy(() -> turns.submit(connections.get(0), "b")).isInstanceOf(OutOfMemoryError.class);
        outOfMemory = false;
        turns.submit(connections.get(0), "c");
        tasks.remove().run();
        assertThat(answered).containsExactly("0 a", "0 c");
    }

    @Test
    void expensiveResponseLengthensThePause() {
        nanosPerAnswer = StatusRateLimiter.PAUSE_NANOS;
        turns.submit(connections.get(0), "a");
        tasks.remove().run();
        assertThat(pauses).containsExactly(0L, StatusRateLimiter.PAUSE_FACTOR * nanosPerAnswer);
    }

    @Test
    void latestRequestPerConnectionIsServedAfterAPause() {
        turns.submit(connections.get(0), "a");
        tasks.remove().run();
        turns.submit(connections.get(0), "b");
        turns.submit(connections.get(1), "c");
        turns.submit(connections.get(0), "d");
        assertThat(tasks).as("the pause").hasSize(1);
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
        assertThat(answered).containsExactly("0 a", "0 d", "1 c");
        assertThat(pauses)
                .containsExactly(
                        0L,
                        StatusRateLimiter.PAUSE_NANOS,
                        StatusRateLimiter.PAUSE_NANOS,
                        StatusRateLimiter.PAUSE_NANOS);
    }

    @Test
    void additionalConnectionsDoNotIncreaseTheResponseRate() {
        for (int round = 0; round < 10; round++) {
            for (RecordingClientConnection connection : connections) {
                turns.submit(connection, "in round " + round);
            }
            assertThat(tasks).hasSize(1);
            tasks.remove().run();
            assertThat(answered).as("one response per pause").hasSize(round + 1);
        }
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
        assertThat(answered).as("all responses").hasSize(10 + StatusRateLimiter.QUEUED_MAX - 1);
    }

    @Test
    void failedResponseDoesNotBlockLaterOnes() {
        StatusRateLimiter<Runnable> failing =
                new StatusRateLimiter<>((nanos, task) -> tasks.add(task), (from, question) -> question.run());
        failing.submit(connections.get(0), () -> {
            throw new IllegalStateException("no answer");
        });
        failing.submit(connections.get(1), () -> answered.add("the other"));
        assertThatThrownBy(tasks.remove()::run).hasMessage("no answer");
        tasks.remove().run();
        assertThat(answered).containsExactly("the other");
    }

    @Test
    void everyConnectionReceivesTheStatus(@TempDir Path folder) throws Exception {
        List<RecordingClientConnection> processes =
                Stream.generate(RecordingClientConnection::new).limit(20).toList();
        try (ClusterMonitor watch = new ClusterMonitor(
                0,
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder),
                (to, lane, frame) -> true,
                StatusRateLimiterTest::status,
                folder,
                () -> 0)) {
            for (int i = 0; i < processes.size(); i++) {
                assertThat(watch.tryHandleFrame(processes.get(i), StatusCodec.encodeRequest(i)))
                        .isTrue();
            }
            for (int i = 0; i < processes.size(); i++) {
                StatusCodec.Response answer =
                        StatusCodec.decodeResponse(processes.get(i).respond()).orElseThrow();
                assertThat(answer.nonce()).as("the question of process %s", i).isEqualTo(i);
                assertThat(answer.report().status()).isEqualTo(status());
            }
        }
    }
}

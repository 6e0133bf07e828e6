package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/**
 * Pauses replica processes for three seconds under load, like a long garbage collection. A resumed replica must not
 * suspect the primary because of the time that it missed (rule: a pause is one tick).
 */
@EnabledOnOs(OS.LINUX)
@Tag("long")
class PauseIT extends ClusterUnderLoad {
    private static final ObjectMapper JSON = new ObjectMapper();

    private ReplicaStatus status(int replica) throws IOException {
        int port = AdminEndpoint.readAddress(dir.resolve("replica-" + replica).resolve("admin.json"))
                .port();
        HttpURLConnection connection = (HttpURLConnection)
                URI.create("http://127.0.0.1:" + port + "/status").toURL().openConnection();
        connection.setReadTimeout((int) TimeUnit.SECONDS.toMillis(PbftProcess.TIMEOUT_SECONDS));
        try (InputStream in = connection.getInputStream()) {
            return JSON.readValue(in, ReplicaStatus.class);
        } finally {
            connection.disconnect();
        }
    }

    /** Waits until {@code replica} is 100 sequence numbers past the highest position that any replica has now. */
    private void awaitProgress(int replica) throws IOException {
        long wanted = 100;
        for (int other = 0; other < 4; other++) {
            wanted = Math.max(wanted, status(other).lastExecuted() + 100);
        }
        while (status(replica).lastExecuted() < wanted) {
            assertThat(up.handle().isAlive()).as(up.err()).isTrue();
            assertThat(load.handle().isAlive()).as(load.err()).isTrue();
        }
    }

    /** Suspends a replica for three seconds with SIGSTOP and SIGCONT. */
    private void pause(int replica) throws Exception {
        long pid = status(replica).pid();
        Process pause = new ProcessBuilder("sh", "-c", "kill -STOP " + pid + " && sleep 3; kill -CONT " + pid).start();
        assertThat(pause.waitFor()).isZero();
    }

    private static long accusations(ReplicaStatus status) {
        return status.events().getOrDefault("REQUEST_TIMED_OUT", 0L);
    }

    @Test
    void pausedReplicaDoesNotTimeOutAndPausedPrimaryIsReplaced() throws Exception {
        awaitProgress(0);
        long view = status(0).view();
        int primary = (int) (view % 4);
        int backup = (primary + 2) % 4;
        pause(backup);
        awaitProgress(backup);
        for (int replica = 0; replica < 4; replica++) {
            ReplicaStatus after = status(replica);
            assertThat(after.view())
                    .as("replica %d: %s", replica, after.events())
                    .isEqualTo(view);
            assertThat(accusations(after)).isZero();
        }

        pause(primary);
        awaitProgress(primary);
        assertThat(accusations(status(primary))).isZero();
        List<Long> views = IntStream.range(0, 4).mapToObj(this::viewOf).toList();
        assertThat(views).allMatch(entered -> entered == view + 1);
    }

    private long viewOf(int replica) {
        try {
            return status(replica).view();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}

package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Checks how servers react to a log that is not read, and to SIGHUP. */
@EnabledOnOs(OS.LINUX)
@Tag("slow")
class ServerProcessIT {
    /** A build under nohup would pass on an ignored SIGHUP, which the JVM cannot handle. */
    private static final String DELIVER_HANGUP = "set -- env --default-signal=HUP \"$@\"";

    @TempDir
    Path temp;

    private static void hangUp(PbftProcess process) throws Exception {
        try (PbftProcess shell =
                PbftProcess.shell("kill -HUP " + process.handle().pid())) {
            PbftProcess.Result result = shell.result();
            assertThat(result.exit()).as(result.err()).isZero();
        }
    }

    /** Opening a named pipe for reading and writing does not wait for a reader. dd ends when the pipe is full. */
    private PbftProcess startWithBlockedLog(Path dir, int id) throws Exception {
        String pipe = "'" + temp.resolve("log-" + id) + "'";
        String block = "mkfifo " + pipe + "; exec 2<>" + pipe + "; dd if=/dev/zero of=" + pipe
                + " bs=4096 oflag=nonblock 2>/dev/null";
        return PbftProcess.startAfter(block, "replica", "--dir", dir, "--id", id);
    }

    /** Runs three of four replicas, so that each of them must vote. */
    @Test
    void replicaVotesAndStopsWithABlockedLogAndSurvivesAHangup() throws Exception {
        try (ReplicaProcesses cluster = new ReplicaProcesses(temp.resolve("cluster"));
                PbftProcess hungUp =
                        PbftProcess.startAfter(DELIVER_HANGUP, "replica", "--dir", cluster.dir, "--id", 0);
                PbftProcess neverRead = startWithBlockedLog(cluster.dir, 1);
                PbftProcess readLate = startWithBlockedLog(cluster.dir, 2)) {
            hungUp.awaitErr(line -> line.contains("replica 0 serves"));
            hangUp(hungUp);
            hungUp.awaitErr(line -> line.contains("Ignoring SIGHUP"));

            try (PbftClient client = cluster.client(0)) {
                assertThat(new KvClient(client).increment(Bytes.utf8("counter"), 1))
                        .isEqualTo(1);
            }

            neverRead.handle().destroy();
            try (PbftProcess reader = PbftProcess.shell("cat '" + temp.resolve("log-2") + "' >&2")) {
                reader.awaitErr(line -> line.contains("replica 2 serves"));
                readLate.handle().destroy();
                assertThat(readLate.result().exit()).isZero();
                assertThat(reader.result().err()).contains("replica 2 is closed");
            }
            assertThat(neverRead.result().exit()).isZero();
        }
    }

    @Test
    @Tag("long")
    void upStopsItsReplicasOnAHangup() throws Exception {
        try (ReplicaProcesses cluster = new ReplicaProcesses(temp.resolve("cluster"));
                PbftProcess up = PbftProcess.startAfter(DELIVER_HANGUP, "up", "--dir", cluster.dir)) {
            up.awaitErr(line -> line.contains("4 replicas are up"));
            List<ProcessHandle> replicas = up.handle().children().toList();
            hangUp(up);

            assertThat(up.result().exit()).as(up.err()).isZero();
            assertThat(up.err()).contains("stopping 4 replicas");
            assertThat(replicas).hasSize(4).noneMatch(ProcessHandle::isAlive);
        }
    }
}

package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks traces of real processes against the model while replicas are killed, restarted and replaced under load. */
class TraceIT {
    @TempDir
    private Path temp;

    private Path dir;
    private ReplicaProcesses cluster;

    private void start(int... ids) throws Exception {
        cluster.start(id -> new String[] {"--trace", trace(id).toString()}, ids);
    }

    private Path trace(int id) {
        return temp.resolve("trace-" + id);
    }

    private void load() throws Exception {
        PbftProcess.Result bench = PbftProcess.run(
                "bench", "--dir", dir, "--clients", 2, "--outstanding", 4, "--size", 32, "--seconds", 2, "--json");
        assertThat(bench.exit()).as(bench.err()).isZero();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private static PbftProcess.Result check(Path... traces) throws Exception {
        Object[] words = new Object[traces.length + 1];
        words[0] = "trace";
        System.arraycopy(traces, 0, words, 1, traces.length);
        return PbftProcess.run(words);
    }

    @Test
    @Tag("long")
    void killedAndReplacedReplicasConformToTheModel() throws Exception {
        dir = temp.resolve("cluster");
        cluster = new ReplicaProcesses(dir, UnaryOperator.identity());
        start(0, 1, 2, 3);
        load();
        for (int id : new int[] {0, 2}) {
            cluster.kill(id);
            load();
            start(id);
        }
        int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        PbftProcess.Result replaced = PbftProcess.run("member", "replace", "--dir", dir, 3, "--port", port);
        assertThat(replaced.exit()).as(replaced.err()).isZero();
        start(4);
        load();
        cluster.process(4).awaitErr(line -> line.contains("NORMAL"));
        cluster.close();

        PbftProcess.Result checked = check(trace(0), trace(1), trace(2), trace(3), trace(4));
        assertThat(checked.out()).startsWith("the model allows all ");
        assertThat(checked.exit()).isZero();
        assertThat(Files.readString(trace(1))).contains("\"step\":\"VIEW-CHANGE\"", "\"step\":\"CHECKPOINT\"");
        assertThat(Files.readString(trace(4))).contains("\"step\":\"era\"");

        Files.writeString(
                trace(3),
                "{\"step\":\"COMMIT\",\"by\":3,\"view\":0,\"seq\":1,\"batch\":\"00\"}\n",
                StandardOpenOption.APPEND);
        PbftProcess.Result wrong = check(trace(0), trace(1), trace(2), trace(3), trace(4));
        assertThat(wrong.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(wrong.out()).contains("replica 3, step ").contains("sent a COMMIT for sequence number 1 in view 0");
    }
}

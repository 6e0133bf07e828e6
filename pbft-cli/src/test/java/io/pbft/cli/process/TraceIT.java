package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.support.Exit;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks traces of real processes against the model while replicas are killed, restarted and replaced under load. */
class TraceIT {
    @TempDir
    private Path temp;

    private Path dir;
    private final List<PbftProcess> replicas = new ArrayList<>();

    private PbftProcess launch(int id) throws Exception {
        return PbftProcess.start("replica", "--dir", dir, "--id", id, "--trace", trace(id));
    }

    private PbftProcess start(int id) throws Exception {
        return awaitServing(launch(id), id);
    }

    private static PbftProcess awaitServing(PbftProcess replica, int id) throws Exception {
        replica.awaitErr(line -> line.contains("replica " + id + " serves"));
        return replica;
    }

    private Path trace(int id) {
        return temp.resolve("trace-" + id);
    }

    private void load() throws Exception {
        PbftProcess.Result bench = PbftProcess.run(
                "bench", "--dir", dir, "--clients", 2, "--outstanding", 4, "--size", 32, "--seconds", 2, "--json");
        assertThat(bench.exit()).as(bench.err()).isZero();
    }

    private static void kill(PbftProcess replica) throws Exception {
        replica.handle().destroyForcibly();
        replica.handle().onExit().get();
    }

    @AfterEach
    void stop() {
        replicas.forEach(PbftProcess::close);
    }

    private static PbftProcess.Result check(Path... traces) throws Exception {
        Object[] words = new Object[traces.length + 1];
        words[0] = "trace";
        System.arraycopy(traces, 0, words, 1, traces.length);
        return PbftProcess.run(words);
    }

    @Test
    void killedAndReplacedReplicasConformToTheModel() throws Exception {
        dir = temp.resolve("cluster");
        new ClusterFolder(dir).create(new ClusterFolder.Plan("127.0.0.1", FreePorts.on("127.0.0.1", 4), 2));
        for (int id = 0; id < 4; id++) {
            replicas.add(launch(id));
        }
        for (int id = 0; id < 4; id++) {
            awaitServing(replicas.get(id), id);
        }
        load();
        for (int id : new int[] {0, 2}) {
            kill(replicas.get(id));
            load();
            replicas.set(id, start(id));
        }
        int port = FreePorts.on("127.0.0.1", 1).get(0);
        PbftProcess.Result replaced = PbftProcess.run("member", "replace", "--dir", dir, 3, "--port", port);
        assertThat(replaced.exit()).as(replaced.err()).isZero();
        replicas.add(start(4));
        load();
        replicas.get(4).awaitErr(line -> line.contains("NORMAL"));
        replicas.forEach(PbftProcess::close);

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
        assertThat(wrong.exit()).isEqualTo(Exit.DOES_NOT_HOLD);
        assertThat(wrong.out()).contains("replica 3, step ").contains("Commit[by=3, view=0, seq=1, batch=00]");
    }
}

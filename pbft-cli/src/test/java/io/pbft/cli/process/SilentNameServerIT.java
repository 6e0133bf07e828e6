package io.pbft.cli.process;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs processes in which the lookup of a host name never returns. Their JVMs read names from a hosts file instead of DNS,
 * and that file is a pipe without a writer.
 */
@Tag("long")
class SilentNameServerIT {
    private final List<PbftProcess> processes = new ArrayList<>();

    @TempDir
    private Path temp;

    private Path dir;

    @BeforeEach
    void createPipe() throws Exception {
        dir = temp.resolve("cluster");
        Process mkfifo = new ProcessBuilder("mkfifo", temp.resolve("hosts").toString()).start();
        assertThat(mkfifo.waitFor()).isZero();
    }

    @AfterEach
    void killProcesses() {
        processes.forEach(PbftProcess::close);
    }

    private PbftProcess start(Object... words) throws IOException {
        String option = "-Djdk.net.hosts.file=" + temp.resolve("hosts");
        PbftProcess process = PbftProcess.startAfter("export JDK_JAVA_OPTIONS='\"" + option + "\"'", words);
        processes.add(process);
        return process;
    }

    private List<PbftProcess> startReplicas(int... ids) throws Exception {
        List<PbftProcess> replicas = new ArrayList<>();
        for (int id : ids) {
            replicas.add(start("replica", "--dir", dir, "--id", id));
        }
        for (PbftProcess replica : replicas) {
            replica.awaitErr(line -> line.contains(" serves"));
        }
        return replicas;
    }

    private static String succeed(PbftProcess process) throws Exception {
        PbftProcess.Result result = process.result();
        assertThat(result.exit()).as(result.out() + result.err()).isEqualTo(Exit.OK);
        return result.out();
    }

    private static void stop(PbftProcess process) throws Exception {
        process.handle().destroy();
        succeed(process);
    }

    @Test
    void threeReplicasServeCommandsAndChangeEras() throws Exception {
        List<Object> init = new ArrayList<>(List.of("init", "--accept-risks", "--dir", dir));
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 4);
        for (int id = 0; id < 4; id++) {
            init.addAll(List.of("--replica", (id == 1 ? "silent.test:" : "127.0.0.1:") + ports.get(id)));
        }
        run(init.toArray());
        List<PbftProcess> replicas = startReplicas(0, 2, 3);

        succeed(start("put", "--dir", dir, "k", "v"));
        succeed(start("params", "set", "--dir", dir, "checkpointInterval=4", "window=16"));
        PbftProcess get = start("get", "--dir", dir, "k");
        PbftProcess doctor = start("doctor", "--dir", dir, "--json");

        assertThat(succeed(get)).contains("v");
        assertThat(doctor.result().out())
                .contains("NO_FAULT_MARGIN", "silent.test:" + ports.get(1) + ": " + ProbeResult.LOOKUP_TIMED_OUT);
        for (PbftProcess replica : replicas) {
            replica.awaitErr(line -> line.contains("entered era 1"));
        }
        for (PbftProcess replica : replicas) {
            stop(replica);
        }
    }

    @Test
    void replicaStopsWhileItResolvesItsNewAddress() throws Exception {
        ClusterFixture.create(dir, 1);
        List<PbftProcess> replicas = startReplicas(0, 1, 2, 3);

        start("member", "move", "--dir", dir, 3, "--host", "silent.test");
        for (PbftProcess replica : replicas.subList(0, 3)) {
            replica.awaitErr(line -> line.contains("entered era 1"));
        }

        stop(replicas.get(3));
    }

    @Test
    void ledgerCommandReportsTheSilentNameOfItsSource() throws Exception {
        run("init", "--dir", dir, "--ledger");

        PbftProcess.Result result = start(
                        "ledger", "verify", "http://silent.test/", "--genesis", dir.resolve("cluster.json"))
                .result();

        assertThat(result.out() + result.err()).contains("the name server does not respond");
    }
}

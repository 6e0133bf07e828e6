package io.pbft.simulator;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how a replica and its cluster handle a failing, corrupt or slow disk. */
class DiskFaultsTest {
    private static SimResult run(String line) {
        return Simulation.run(SimOptions.parse(List.of(line.split(" "))), true);
    }

    private static void ok(SimResult result) {
        assertExercised(result);
        assertThat(result.replyCount()).isEqualTo(result.options().operationCount());
    }

    private static List<String> lines(SimResult result, String... parts) {
        return result.trace()
                .lines()
                .filter(line -> List.of(parts).stream().allMatch(line::contains))
                .toList();
    }

    private static long time(String line) {
        return Long.parseLong(line.replaceAll("\\{\"t\":([0-9]+),.*", "$1"));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2})
    void replicaHaltsOnDiskErrorAndRestartsAfterwards(int replica) {
        SimResult result = run("--seed 21 --fail-disk " + replica + "@60..400");
        ok(result);
        String at = "\"at\":\"r" + replica + "\"";
        List<String> halts = lines(result, "\"e\":\"halt\"", at, "StorageFailure");
        assertThat(halts).hasSize(1);
        long halted = time(halts.get(0));
        assertThat(lines(result, "\"e\":\"send\"", "\"from\":\"r" + replica + "\""))
                .noneMatch(line -> time(line) > halted && time(line) < 400_000);
        assertThat(lines(result, "\"e\":\"start\"", at)).hasSize(2);
        // A failing disk keeps its durable data, so the replica does not count as faulty.
        assertThat(result.options().faultyReplicas()).isEmpty();
    }

    @Test
    void clusterRecoversAfterAllDisksFailTogether() {
        SimResult result = run("--seed 22 --fail-disk 0@100..450 --fail-disk 1@100..500 --fail-disk 2@100..450"
                + " --fail-disk 3@110..470");
        ok(result);
        assertThat(lines(result, "\"e\":\"halt\"", "StorageFailure")).hasSize(4);
    }

    @Test
    void slowDiskDelaysOnlyItsOwnReplica() {
        SimResult result = run("--seed 23 --slow-disk 2@0..5000 --disk-latency 500us..1ms");
        ok(result);
        assertThat(result.highestView()).isZero();
        long executed = time(
                lines(result, "\"e\":\"execute\"", "\"at\":\"r1\"", "\"a\":5,").get(0));
        // Only the COMMIT waits for the disk, because an earlier reservation covers the PREPARE.
        String commit = "\"m\":\"COMMIT\",\"view\":0,\"seq\":5,";
        assertThat(time(lines(result, "\"e\":\"send\"", "\"from\":\"r2\"", commit)
                        .get(0)))
                .isGreaterThan(executed);
    }

    /** The load would fill the window within the first second of the stall. */
    @ParameterizedTest
    @ValueSource(strings = {"0 1 2 3", "1 2", "0 3", "3"})
    void stalledCheckpointsCauseNoViewChange(String replicas) {
        String stalls = replicas.replaceAll("(\\d)", "--stall-state $1@0..8s");
        SimResult result = run(
                "--seed 25 --gst 0ms --clients 1 --ops 300 --think 0ms --parameters checkpointInterval=64,window=256,"
                        + "requestTimeoutMillis=1000,fairnessTimeoutMillis=4000,batchOperationsMax=1 " + stalls);
        ok(result);
        assertThat(lines(result, "REQUEST_TIMED_OUT")).isEmpty();
    }

    @Test
    void diskCorruptionPreventsStartup() {
        SimResult result = run("--seed 24 --corrupt-disk 1@50 --crash 1@200 --restart 1@300");
        ok(result);
        assertThat(lines(result, "\"e\":\"halt\"", "\"at\":\"r1\"", "is damaged"))
                .hasSize(1);
        assertThat(result.options().faultyReplicas()).containsExactly(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {25, 26, 28})
    void misdirectedWritesPreventStartup(int seed) {
        SimResult result = run("--seed " + seed + " --misdirect-disk 1@50 --crash 1@200 --restart 1@300");
        ok(result);
        assertThat(result.firedFaults())
                .anyMatch(decision -> decision.kind().name().equals("MISDIRECT"));
        assertThat(lines(result, "\"e\":\"halt\"", "\"at\":\"r1\"", "is damaged"))
                .hasSize(1);
        assertThat(result.options().faultyReplicas()).containsExactly(1);
    }

    @Test
    void messagesCorruptedInTransitAreDiscarded() {
        SimResult result = run("--seed 28 --flip 0.05 --drop 0.01 --gst 500");
        ok(result);
        assertThat(lines(result, "\"e\":\"spoilt\"")).isNotEmpty();
        // No corrupted message is delivered, even if it still decodes.
        List<String> ids = lines(result, "\"e\":\"spoilt\"").stream()
                .map(line -> line.replaceAll(".*(\"id\":[0-9]+)}", "$1}"))
                .toList();
        assertThat(lines(result, "\"e\":\"deliver\""))
                .noneMatch(line -> ids.stream().anyMatch(line::endsWith));
    }

    @Test
    void diskOptionsRoundTrip() {
        String line = "--seed 1 --gst 0ms --misdirect-disk 1@50ms --fail-disk 0@1ms..2ms --slow-disk 3@5ms..7ms";
        assertThat(SimOptions.parse(List.of(line.split(" "))).toCommandLine())
                .isEqualTo("--seed 1 --gst 0ms --misdirect-disk 1@50ms --fail-disk 0@1ms..2ms --slow-disk 3@5ms..7ms");
    }
}

package io.pbft.benchmarks.attack;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.compare.PbftService;
import io.pbft.benchmarks.compare.Services;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.compare.WorkloadCell;
import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.cli.load.ProcessUsage;
import io.pbft.cli.run.JavaCommand;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Measures attacks on a cluster of four processes with correct clients. Each attack is switched on and off repeatedly,
 * so that every measurement has a baseline from the same processes a few seconds earlier and later.
 */
final class AttackTrial implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final int REPLICAS = 4;
    private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();
    private static final int BYZANTINE_BACKUP = REPLICAS - 1;
    private static final int HONEST_CLIENTS = 10;
    private static final int IN_FLIGHT_OPERATIONS = 100;
    private static final int VALUE_BYTES = 100;

    /** The fixed request rate as a fraction of peak throughput. It is low enough to leave CPU time for the attacker. */
    private static final double FIXED_RATE_SHARE = 0.25;

    /** The warm-up time after each change of load. */
    private static final int WARM_UP_SECONDS = 1;

    /** The number of off/on cycles per attack. Several cycles average out variations in machine speed. */
    private static final int ON_OFF_CYCLES = 8;

    /**
     * An attack exercises new code paths and so triggers JIT compilation. Measurement starts once the JIT compilers use
     * less than this fraction of all CPUs, or after {@link #WARM_UP_ROUNDS_MAX} warm-up measurements.
     */
    private static final double JIT_IDLE_SHARE = 0.05;

    private static final int WARM_UP_ROUNDS_MAX = 25;

    /** The delay of a slow primary as a fraction of the request timeout. */
    private static final double SLOW_PRIMARY_DELAY_SHARE = 0.9;

    private static final double PATIENT_DELAY_SHARE = 1 / 3.0;

    /** If the primary is not replaced within this time, the attack is measured with it still in place. */
    private static final int VIEW_CHANGE_WAIT_SECONDS = 40;

    private final Path directory;
    private final int seconds;
    private final List<Subprocess> replicas = new ArrayList<>();
    private final Subprocess loadProcess;
    private final double fixedRate;

    AttackTrial(Path directory, int seconds, int warmUpSeconds) throws IOException {
        this.directory = directory;
        this.seconds = seconds;
        Services.initCluster(directory, REPLICAS, HONEST_CLIENTS + Attack.values().length);
        for (int id = 0; id < REPLICAS; id++) {
            List<String> arguments =
                    List.of("trial-replica", "--dir", directory.toString(), "--id", Integer.toString(id));
            replicas.add(Subprocess.startPiped(
                    Subprocess.javaCommand(JavaCommand.replicaJvmOptions(), arguments), logFile("replica-" + id)));
        }
        for (Subprocess replica : replicas) {
            replica.awaitLine("READY");
        }
        List<String> arguments = List.of(
                "load",
                "--service",
                "pbft",
                "--dir",
                directory.toString(),
                "--clients",
                Integer.toString(HONEST_CLIENTS));
        loadProcess = Subprocess.startPiped(Subprocess.javaCommand(List.of("-Xmx512m"), arguments), logFile("load"));
        loadProcess.awaitLine("READY");
        fixedRate = Math.floor(FIXED_RATE_SHARE
                * measure(0, warmUpSeconds, () -> {}).get("perSecond").asDouble());
    }

    /**
     * The result of one attack.
     *
     * @param calm the mean operations per second without the attack, with {@value #IN_FLIGHT_OPERATIONS} outstanding
     * @param during the mean operations per second during the attack
     * @param costCalm a correct replica's CPU microseconds per operation at a fixed rate, without the attack
     * @param costDuring the same during the attack; the difference is the work that the attacker causes
     * @param compilersCalm the fraction of all CPUs that the replicas' JIT compilers used without the attack
     * @param compilersDuring the same during the attack, which can trigger further compilation
     * @param appetite the fraction of all CPUs that the attackers used
     * @param attacked the latencies at a fixed rate during the attack
     * @param spared the latencies at a fixed rate after the attack
     * @param views the number of view changes
     * @param office the tenure of a Byzantine primary; the other values are measured afterwards, while that replica
     *     continues as a backup
     * @param failed the number of failed operations of correct clients
     * @param named the findings that {@code pbft doctor} reported during the attack but not before it
     */
    record Outcome(
            Attack attack,
            double calm,
            double during,
            double costCalm,
            double costDuring,
            double compilersCalm,
            double compilersDuring,
            double appetite,
            Latencies attacked,
            Latencies spared,
            long views,
            PrimaryTenure office,
            long failed,
            List<String> named) {
        Outcome {
            named = List.copyOf(named);
        }
    }

    /**
     * The period until a Byzantine primary was replaced.
     *
     * @param seconds the time until the end of the measurement during which it was replaced
     * @param perSecond the operations per second in the first measurement
     */
    record PrimaryTenure(double seconds, double perSecond) {
        static final PrimaryTenure NONE = new PrimaryTenure(0, 0);
    }

    /** Latencies at a fixed request rate. */
    record Latencies(double p50Millis, double p99Millis, double maxMillis) {
        static Latencies of(JsonNode measured) {
            return new Latencies(
                    measured.get("p50Millis").asDouble(),
                    measured.get("p99Millis").asDouble(),
                    measured.get("maxMillis").asDouble());
        }
    }

    Outcome run(Attack attack) throws IOException, InterruptedException {
        List<Measurement> spared = new ArrayList<>();
        List<Measurement> attacked = new ArrayList<>();
        long view = view();
        // An attack by the primary may cause a view change, which ends the attack.
        boolean lasts = attack.attackerRole() != Attack.AttackerRole.PRIMARY;
        int liar = lasts ? BYZANTINE_BACKUP : (int) (view % REPLICAS);
        List<Subprocess> outsiders = new ArrayList<>();
        Measurement atRate;
        List<String> namedBefore = doctorFindings();
        List<String> named;
        PrimaryTenure office = PrimaryTenure.NONE;
        if (!lasts) {
            spared.addAll(measurePeaks());
        }
        try {
            for (String way : attack.outsiderBehaviors()) {
                outsiders.add(startOutsider(
                        way, HONEST_CLIENTS + List.of(Attack.values()).indexOf(attack)));
            }
            resumeAttack(attack, liar, outsiders);
            if (lasts) {
                warmUpAttack(outsiders);
                for (int turn = 0; turn < ON_OFF_CYCLES; turn++) {
                    suspendAttack(liar, outsiders);
                    spared.add(measurePeak(List.of(), WARM_UP_SECONDS));
                    resumeAttack(attack, liar, outsiders);
                    attacked.add(measurePeak(outsiders, WARM_UP_SECONDS));
                }
            } else {
                office = awaitViewChange(view);
                attacked.addAll(measurePeaks());
            }
            atRate = measureWithCpu(fixedRate, List.of(), WARM_UP_SECONDS);
            named = doctorFindings().stream()
                    .filter(said -> !namedBefore.contains(said))
                    .toList();
        } finally {
            outsiders.forEach(Subprocess::close);
            sendCommand(liar, "relent");
        }
        long views = view() - view;
        Measurement calm = measureWithCpu(fixedRate, List.of(), WARM_UP_SECONDS);
        spared.add(measurePeak(List.of(), WARM_UP_SECONDS));
        boolean byReplica = attack.attackerRole() != Attack.AttackerRole.OUTSIDER;
        double taken = mean(attacked, load -> load.cpuShareOf(liar)) - mean(spared, load -> load.cpuShareOf(liar));
        return new Outcome(
                attack,
                mean(spared, Measurement::perSecond),
                mean(attacked, Measurement::perSecond),
                calm.cpuMicrosPerOperation(liar),
                atRate.cpuMicrosPerOperation(liar),
                mean(spared, Measurement::jitCpuShare),
                mean(attacked, Measurement::jitCpuShare),
                mean(attacked, Measurement::outsiderCpuShare) + (byReplica ? Math.max(0, taken) : 0),
                Latencies.of(atRate.clientResult()),
                Latencies.of(calm.clientResult()),
                views,
                office,
                atRate.failedCount()
                        + attacked.stream().mapToLong(Measurement::failedCount).sum(),
                named);
    }

    private List<Measurement> measurePeaks() throws IOException {
        List<Measurement> loads = new ArrayList<>();
        while (loads.size() < ON_OFF_CYCLES / 2) {
            loads.add(measurePeak(List.of(), WARM_UP_SECONDS));
        }
        return loads;
    }

    /** Applies load until {@code view} ends or the time limit expires. */
    private PrimaryTenure awaitViewChange(long view) throws IOException {
        long begun = System.nanoTime();
        double perSecond = measurePeak(List.of(), WARM_UP_SECONDS).perSecond();
        while (view() == view && (System.nanoTime() - begun) / 1e9 < VIEW_CHANGE_WAIT_SECONDS) {
            measurePeak(List.of(), 0);
        }
        return new PrimaryTenure((System.nanoTime() - begun) / 1e9, perSecond);
    }

    private void warmUpAttack(List<Subprocess> outsiders) throws IOException {
        for (int i = 0; i < WARM_UP_ROUNDS_MAX && measurePeak(outsiders, 0).jitCpuShare() > JIT_IDLE_SHARE; i++) {
            // Each measurement lets the JIT compilers make progress.
        }
    }

    private static double mean(List<Measurement> loads, ToDoubleFunction<Measurement> of) {
        return loads.stream().mapToDouble(of).average().orElseThrow();
    }

    /** Starts or resumes the attack. External attackers continue from the point of suspension. */
    private void resumeAttack(Attack attack, int liar, List<Subprocess> outsiders)
            throws IOException, InterruptedException {
        if (attack.attackerRole() != Attack.AttackerRole.OUTSIDER) {
            sendCommand(liar, "attack " + attackSpec(attack));
        }
        for (Subprocess outsider : outsiders) {
            outsider.signal("CONT");
        }
    }

    private void suspendAttack(int liar, List<Subprocess> outsiders) throws IOException, InterruptedException {
        sendCommand(liar, "relent");
        for (Subprocess outsider : outsiders) {
            outsider.signal("STOP");
        }
    }

    /**
     * The clients' measurements and the corresponding CPU use.
     *
     * @param replicaCpus the number of CPUs that each replica kept busy
     * @param replicaCpusWithoutJit the same, excluding JIT compiler threads
     * @param outsiderCpuShare the fraction of all CPUs that external attackers used
     */
    private record Measurement(
            JsonNode clientResult,
            List<Double> replicaCpus,
            List<Double> replicaCpusWithoutJit,
            double outsiderCpuShare) {
        double perSecond() {
            return clientResult.get("perSecond").asDouble();
        }

        long failedCount() {
            long sum = 0;
            for (JsonNode kind : clientResult.get("errors")) {
                sum += kind.asLong();
            }
            return sum;
        }

        /** Returns the fraction of all CPUs that the replicas' JIT compilers used. */
        double jitCpuShare() {
            double all = replicaCpus.stream().mapToDouble(Double::doubleValue).sum();
            return (all
                            - replicaCpusWithoutJit.stream()
                                    .mapToDouble(Double::doubleValue)
                                    .sum())
                    / PROCESSORS;
        }

        /** Returns the mean CPU time per operation and replica, excluding replica {@code without}. */
        double cpuMicrosPerOperation(int without) {
            double sum = replicaCpusWithoutJit.stream()
                            .mapToDouble(Double::doubleValue)
                            .sum()
                    - replicaCpusWithoutJit.get(without);
            return 1e6 * sum / (replicaCpusWithoutJit.size() - 1) / perSecond();
        }

        /** Returns the fraction of all CPUs that {@code replica} used. */
        double cpuShareOf(int replica) {
            return replicaCpus.get(replica) / PROCESSORS;
        }
    }

    /** Measures peak throughput in a closed loop. */
    private Measurement measurePeak(List<Subprocess> outsiders, int warmUp) throws IOException {
        return measureWithCpu(0, outsiders, warmUp);
    }

    private Measurement measureWithCpu(double atRate, List<Subprocess> outsiders, int warmUp) throws IOException {
        List<Long> nanos = new ArrayList<>();
        List<List<Double>> used = new ArrayList<>();
        List<List<Double>> worked = new ArrayList<>();
        JsonNode measured = measure(atRate, warmUp, () -> {
            nanos.add(System.nanoTime());
            used.add(Stream.concat(replicas.stream(), outsiders.stream())
                    .map(child -> ProcessUsage.of(child.pid()).cpuSeconds())
                    .toList());
            worked.add(replicas.stream()
                    .map(child -> JvmCpuTime.seconds(child.pid()))
                    .toList());
        });
        double took = (nanos.get(1) - nanos.get(0)) / 1e9;
        List<Double> busy = growthPerSecond(used, took);
        double byOutsiders =
                busy.stream().skip(REPLICAS).mapToDouble(Double::doubleValue).sum();
        return new Measurement(
                measured, busy.subList(0, REPLICAS), growthPerSecond(worked, took), byOutsiders / PROCESSORS);
    }

    /** Returns the rate at which each value grew from the first list to the second. */
    private static List<Double> growthPerSecond(List<List<Double>> ends, double seconds) {
        List<Double> grown = new ArrayList<>();
        for (int i = 0; i < ends.get(0).size(); i++) {
            grown.add((ends.get(1).get(i) - ends.get(0).get(i)) / seconds);
        }
        return List.copyOf(grown);
    }

    private String attackSpec(Attack attack) {
        if (attack.attackerRole() != Attack.AttackerRole.PRIMARY) {
            return attack.replicaBehavior();
        }
        int timeout = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519())
                .parameters()
                .requestTimeoutMillis();
        double share = attack == Attack.PATIENT_PRIMARY ? PATIENT_DELAY_SHARE : SLOW_PRIMARY_DELAY_SHARE;
        return attack.replicaBehavior() + ":" + (int) (share * timeout) + "ms";
    }

    /**
     * Measures at the given rate, or in a closed loop if the rate is 0. Calls {@code atEnds} at the start and the end.
     */
    private JsonNode measure(double atRate, int warmUp, Runnable atEnds) throws IOException {
        WorkloadCell cell =
                new WorkloadCell(WorkloadCell.Operation.PUT, VALUE_BYTES, HONEST_CLIENTS, IN_FLIGHT_OPERATIONS, atRate);
        loadProcess.sendLine(warmUp + " " + warmUp + " " + seconds + " " + cell.encode());
        loadProcess.awaitLine("STEADY");
        atEnds.run();
        loadProcess.sendLine("go");
        loadProcess.awaitLine("END");
        atEnds.run();
        return JSON.readTree(loadProcess.awaitLine("RESULT"));
    }

    private void sendCommand(int replica, String what) throws IOException {
        replicas.get(replica).sendLine(what);
        replicas.get(replica).awaitLine("DONE");
    }

    /** @param client a different client for each attack, so that findings can be attributed to the attack */
    private Subprocess startOutsider(String way, int client) throws IOException {
        List<String> arguments =
                List.of("rogue", "--dir", directory.toString(), "--client", Integer.toString(client), "--way", way);
        Subprocess rogue =
                Subprocess.startPiped(Subprocess.javaCommand(List.of("-Xmx256m"), arguments), logFile("rogue-" + way));
        rogue.awaitLine("READY");
        return rogue;
    }

    private long view() {
        return replicas.stream()
                .map(replica -> PbftService.status(directory, replicas.indexOf(replica)))
                .flatMap(Optional::stream)
                .mapToLong(ReplicaStatus::view)
                .max()
                .orElse(0);
    }

    private List<String> doctorFindings() throws IOException, InterruptedException {
        Process process = new ProcessBuilder(
                        Subprocess.launcherPath(), "doctor", "--json", "--dir", directory.toString())
                .redirectError(logFile("doctor").toFile())
                .start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        process.waitFor();
        TreeSet<String> sentences = new TreeSet<>();
        JSON.readTree(said)
                .path("findings")
                .forEach(finding -> sentences.add(finding.path("what").asText()));
        return List.copyOf(sentences);
    }

    private Path logFile(String name) {
        return directory.resolve(name + ".log");
    }

    @Override
    public void close() {
        loadProcess.kill();
        replicas.forEach(Subprocess::kill);
    }
}

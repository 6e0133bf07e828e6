package io.pbft.benchmarks.attack;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.compare.Cell;
import io.pbft.benchmarks.compare.Child;
import io.pbft.benchmarks.compare.PbftService;
import io.pbft.benchmarks.compare.Services;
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
    private static final int OUTSTANDING = 100;
    private static final int VALUE_BYTES = 100;

    /** The fixed request rate as a fraction of peak throughput. It is low enough to leave CPU time for the attacker. */
    private static final double RATE_SHARE = 0.25;

    /** The warm-up time after each change of load. */
    private static final int WARM_UP_SECONDS = 1;

    /** The number of off/on cycles per attack. Several cycles average out variations in machine speed. */
    private static final int CYCLES = 8;

    /**
     * An attack exercises new code paths and so triggers JIT compilation. Measurement starts once the JIT compilers use
     * less than this fraction of all CPUs, or after {@link #WARM_UP_ROUNDS_MAX} warm-up measurements.
     */
    private static final double JIT_IDLE_SHARE = 0.05;

    private static final int WARM_UP_ROUNDS_MAX = 25;

    /** The delay of a slow primary as a fraction of the request timeout. */
    private static final double DELAY_SHARE = 0.9;

    private static final double PATIENT_DELAY_SHARE = 1 / 3.0;

    /** If the primary is not replaced within this time, the attack is measured with it still in place. */
    private static final int TENURE_SECONDS_MAX = 40;

    private final Path directory;
    private final int seconds;
    private final List<Child> replicas = new ArrayList<>();
    private final Child load;
    private final double rate;

    AttackTrial(Path directory, int seconds, int warmUpSeconds) throws IOException {
        this.directory = directory;
        this.seconds = seconds;
        Services.initCluster(directory, REPLICAS, HONEST_CLIENTS + Attack.values().length);
        for (int id = 0; id < REPLICAS; id++) {
            List<String> arguments =
                    List.of("trial-replica", "--dir", directory.toString(), "--id", Integer.toString(id));
            replicas.add(Child.client(Child.java(JavaCommand.replicaOptions(), arguments), log("replica-" + id)));
        }
        for (Child replica : replicas) {
            replica.await("READY");
        }
        List<String> arguments = List.of(
                "load",
                "--service",
                "pbft",
                "--dir",
                directory.toString(),
                "--clients",
                Integer.toString(HONEST_CLIENTS));
        load = Child.client(Child.java(List.of("-Xmx512m"), arguments), log("load"));
        load.await("READY");
        rate = Math.floor(RATE_SHARE
                * measure(0, warmUpSeconds, () -> {}).get("perSecond").asDouble());
    }

    /**
     * The result of one attack.
     *
     * @param calm the mean operations per second without the attack, with {@value #OUTSTANDING} outstanding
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
        List<Load> spared = new ArrayList<>();
        List<Load> attacked = new ArrayList<>();
        long view = view();
        // An attack by the primary may cause a view change, which ends the attack.
        boolean lasts = attack.attacker() != Attack.Attacker.PRIMARY;
        int liar = lasts ? BYZANTINE_BACKUP : (int) (view % REPLICAS);
        List<Child> outsiders = new ArrayList<>();
        Load atRate;
        List<String> namedBefore = doctor();
        List<String> named;
        PrimaryTenure office = PrimaryTenure.NONE;
        if (!lasts) {
            spared.addAll(peaks());
        }
        try {
            for (String way : attack.outsiders()) {
                outsiders.add(
                        outsider(way, HONEST_CLIENTS + List.of(Attack.values()).indexOf(attack)));
            }
            begin(attack, liar, outsiders);
            if (lasts) {
                warmUpAttack(outsiders);
                for (int turn = 0; turn < CYCLES; turn++) {
                    end(liar, outsiders);
                    spared.add(peak(List.of(), WARM_UP_SECONDS));
                    begin(attack, liar, outsiders);
                    attacked.add(peak(outsiders, WARM_UP_SECONDS));
                }
            } else {
                office = awaitViewChange(view);
                attacked.addAll(peaks());
            }
            atRate = observe(rate, List.of(), WARM_UP_SECONDS);
            named = doctor().stream()
                    .filter(said -> !namedBefore.contains(said))
                    .toList();
        } finally {
            outsiders.forEach(Child::close);
            sendCommand(liar, "relent");
        }
        long views = view() - view;
        Load calm = observe(rate, List.of(), WARM_UP_SECONDS);
        spared.add(peak(List.of(), WARM_UP_SECONDS));
        boolean byReplica = attack.attacker() != Attack.Attacker.OUTSIDER;
        double taken = mean(attacked, load -> load.of(liar)) - mean(spared, load -> load.of(liar));
        return new Outcome(
                attack,
                mean(spared, Load::perSecond),
                mean(attacked, Load::perSecond),
                calm.costMicros(liar),
                atRate.costMicros(liar),
                mean(spared, Load::compilers),
                mean(attacked, Load::compilers),
                mean(attacked, Load::outsiders) + (byReplica ? Math.max(0, taken) : 0),
                Latencies.of(atRate.measured()),
                Latencies.of(calm.measured()),
                views,
                office,
                atRate.failed() + attacked.stream().mapToLong(Load::failed).sum(),
                named);
    }

    private List<Load> peaks() throws IOException {
        List<Load> loads = new ArrayList<>();
        while (loads.size() < CYCLES / 2) {
            loads.add(peak(List.of(), WARM_UP_SECONDS));
        }
        return loads;
    }

    /** Applies load until {@code view} ends or the time limit expires. */
    private PrimaryTenure awaitViewChange(long view) throws IOException {
        long begun = System.nanoTime();
        double perSecond = peak(List.of(), WARM_UP_SECONDS).perSecond();
        while (view() == view && (System.nanoTime() - begun) / 1e9 < TENURE_SECONDS_MAX) {
            peak(List.of(), 0);
        }
        return new PrimaryTenure((System.nanoTime() - begun) / 1e9, perSecond);
    }

    private void warmUpAttack(List<Child> outsiders) throws IOException {
        for (int i = 0; i < WARM_UP_ROUNDS_MAX && peak(outsiders, 0).compilers() > JIT_IDLE_SHARE; i++) {
            // Each measurement lets the JIT compilers make progress.
        }
    }

    private static double mean(List<Load> loads, ToDoubleFunction<Load> of) {
        return loads.stream().mapToDouble(of).average().orElseThrow();
    }

    /** Starts or resumes the attack. External attackers continue from the point of suspension. */
    private void begin(Attack attack, int liar, List<Child> outsiders) throws IOException, InterruptedException {
        if (attack.attacker() != Attack.Attacker.OUTSIDER) {
            sendCommand(liar, "attack " + attackSpec(attack));
        }
        for (Child outsider : outsiders) {
            outsider.signal("CONT");
        }
    }

    private void end(int liar, List<Child> outsiders) throws IOException, InterruptedException {
        sendCommand(liar, "relent");
        for (Child outsider : outsiders) {
            outsider.signal("STOP");
        }
    }

    /**
     * The clients' measurements and the corresponding CPU use.
     *
     * @param replicas the number of CPUs that each replica kept busy
     * @param work the same, excluding JIT compiler threads
     * @param outsiders the fraction of all CPUs that external attackers used
     */
    private record Load(JsonNode measured, List<Double> replicas, List<Double> work, double outsiders) {
        double perSecond() {
            return measured.get("perSecond").asDouble();
        }

        long failed() {
            long sum = 0;
            for (JsonNode kind : measured.get("errors")) {
                sum += kind.asLong();
            }
            return sum;
        }

        /** Returns the fraction of all CPUs that the replicas' JIT compilers used. */
        double compilers() {
            double all = replicas.stream().mapToDouble(Double::doubleValue).sum();
            return (all - work.stream().mapToDouble(Double::doubleValue).sum()) / PROCESSORS;
        }

        /** Returns the mean CPU time per operation and replica, excluding replica {@code without}. */
        double costMicros(int without) {
            double sum = work.stream().mapToDouble(Double::doubleValue).sum() - work.get(without);
            return 1e6 * sum / (work.size() - 1) / perSecond();
        }

        /** Returns the fraction of all CPUs that {@code replica} used. */
        double of(int replica) {
            return replicas.get(replica) / PROCESSORS;
        }
    }

    /** Measures peak throughput in a closed loop. */
    private Load peak(List<Child> outsiders, int warmUp) throws IOException {
        return observe(0, outsiders, warmUp);
    }

    private Load observe(double atRate, List<Child> outsiders, int warmUp) throws IOException {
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
        List<Double> busy = perSecond(used, took);
        double byOutsiders =
                busy.stream().skip(REPLICAS).mapToDouble(Double::doubleValue).sum();
        return new Load(measured, busy.subList(0, REPLICAS), perSecond(worked, took), byOutsiders / PROCESSORS);
    }

    /** Returns the rate at which each value grew from the first list to the second. */
    private static List<Double> perSecond(List<List<Double>> ends, double seconds) {
        List<Double> grown = new ArrayList<>();
        for (int i = 0; i < ends.get(0).size(); i++) {
            grown.add((ends.get(1).get(i) - ends.get(0).get(i)) / seconds);
        }
        return List.copyOf(grown);
    }

    private String attackSpec(Attack attack) {
        if (attack.attacker() != Attack.Attacker.PRIMARY) {
            return attack.ofReplica();
        }
        int timeout = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519())
                .parameters()
                .requestTimeoutMillis();
        double share = attack == Attack.PATIENT_PRIMARY ? PATIENT_DELAY_SHARE : DELAY_SHARE;
        return attack.ofReplica() + ":" + (int) (share * timeout) + "ms";
    }

    /**
     * Measures at the given rate, or in a closed loop if the rate is 0. Calls {@code atEnds} at the start and the end.
     */
    private JsonNode measure(double atRate, int warmUp, Runnable atEnds) throws IOException {
        Cell cell = new Cell(Cell.Operation.PUT, VALUE_BYTES, HONEST_CLIENTS, OUTSTANDING, atRate);
        load.sendLine(warmUp + " " + warmUp + " " + seconds + " " + cell.encode());
        load.await("STEADY");
        atEnds.run();
        load.sendLine("go");
        load.await("END");
        atEnds.run();
        return JSON.readTree(load.await("RESULT"));
    }

    private void sendCommand(int replica, String what) throws IOException {
        replicas.get(replica).sendLine(what);
        replicas.get(replica).await("DONE");
    }

    /** @param client a different client for each attack, so that findings can be attributed to the attack */
    private Child outsider(String way, int client) throws IOException {
        List<String> arguments =
                List.of("rogue", "--dir", directory.toString(), "--client", Integer.toString(client), "--way", way);
        Child rogue = Child.client(Child.java(List.of("-Xmx256m"), arguments), log("rogue-" + way));
        rogue.await("READY");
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

    private List<String> doctor() throws IOException, InterruptedException {
        Process process = new ProcessBuilder(Child.launcher(), "doctor", "--json", "--dir", directory.toString())
                .redirectError(log("doctor").toFile())
                .start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        process.waitFor();
        TreeSet<String> sentences = new TreeSet<>();
        JSON.readTree(said)
                .path("findings")
                .forEach(finding -> sentences.add(finding.path("what").asText()));
        return List.copyOf(sentences);
    }

    private Path log(String name) {
        return directory.resolve(name + ".log");
    }

    @Override
    public void close() {
        load.kill();
        replicas.forEach(Child::kill);
    }
}

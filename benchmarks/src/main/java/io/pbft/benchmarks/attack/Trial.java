package io.pbft.benchmarks.attack;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.compare.Cell;
import io.pbft.benchmarks.compare.Child;
import io.pbft.benchmarks.compare.PbftService;
import io.pbft.benchmarks.compare.Services;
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
 * A cluster of four processes and its honest clients. An attack is switched on and off again and again, and they are measured
 * each time: so each is compared with the same processes on the same machine a few seconds earlier and later.
 */
final class Trial implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final int REPLICAS = 4;
    private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();
    private static final int BYZANTINE_BACKUP = REPLICAS - 1;
    private static final int HONEST_CLIENTS = 10;
    private static final int OUTSTANDING = 100;
    private static final int VALUE_BYTES = 100;

    /** The fixed rate, as a share of the throughput when nobody attacks: so that there is something left to attack with. */
    private static final double RATE_SHARE = 0.25;

    /** After each change of the load. */
    private static final int WARM_UP_SECONDS = 1;

    /** How often an attack is switched off and on: the machine is faster in some seconds than in others. */
    private static final int TURNS = 8;

    /**
     * An attack that goes on for as long as somebody likes brings what is new to a replica, and its compilers something to do.
     * What it costs afterwards is measured once they take less than this part of the processors, or after so many measurements.
     */
    private static final double COMPILERS_CALM = 0.05;

    private static final int USED_TO_IT_MAX = 25;

    /** A primary is given this share of the time after which it would be replaced. */
    private static final double DELAY_SHARE = 0.9;

    private static final double PATIENT_DELAY_SHARE = 1 / 3.0;

    /** A primary that is not replaced within this time is measured in office. */
    private static final int OFFICE_SECONDS_MAX = 40;

    private final Path directory;
    private final int seconds;
    private final List<Child> replicas = new ArrayList<>();
    private final Child load;
    private final double rate;

    Trial(Path directory, int seconds, int warmUpSeconds) throws IOException {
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
     * What came of one attack.
     *
     * @param calm operations a second with {@value #OUTSTANDING} outstanding, the mean of the times when nobody attacked
     * @param during the same while somebody did
     * @param costCalm microseconds that a correct replica works for an operation at a fixed rate when nobody attacks
     * @param costDuring the same while it lasts: the difference is what an attacker can draw from it
     * @param compilersCalm the part of all processors that the replicas' compilers took when nobody attacked: what is new to a
     *     cluster, an attack too, keeps them busy for a while
     * @param compilersDuring the same while it lasts
     * @param appetite the part of all processors that the attackers took themselves
     * @param attacked latencies at a fixed rate, while it lasts
     * @param spared the same after it
     * @param views how often the primary was replaced
     * @param office of a primary that attacks; all else is measured after it, while the liar goes on as a backup
     * @param failed operations of honest clients that ended with an error
     * @param named what {@code pbft doctor} says meanwhile, and did not say before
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
            Office office,
            long failed,
            List<String> named) {
        Outcome {
            named = List.copyOf(named);
        }
    }

    /**
     * Until a primary was replaced.
     *
     * @param seconds to the end of the measurement in which it was
     * @param perSecond operations, in the first measurement
     */
    record Office(double seconds, double perSecond) {
        static final Office NONE = new Office(0, 0);
    }

    /** At a fixed rate. */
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
        // A primary may be replaced for what it does, and then the attack is over.
        boolean lasts = attack.who() != Attack.Who.PRIMARY;
        int liar = lasts ? BYZANTINE_BACKUP : (int) (view % REPLICAS);
        List<Child> outsiders = new ArrayList<>();
        Load atRate;
        List<String> namedBefore = doctor();
        List<String> named;
        Office office = Office.NONE;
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
                getUsedTo(outsiders);
                for (int turn = 0; turn < TURNS; turn++) {
                    end(liar, outsiders);
                    spared.add(peak(List.of(), WARM_UP_SECONDS));
                    begin(attack, liar, outsiders);
                    attacked.add(peak(outsiders, WARM_UP_SECONDS));
                }
            } else {
                office = sitOut(view);
                attacked.addAll(peaks());
            }
            atRate = observe(rate, List.of(), WARM_UP_SECONDS);
            named = doctor().stream()
                    .filter(said -> !namedBefore.contains(said))
                    .toList();
        } finally {
            outsiders.forEach(Child::close);
            tell(liar, "relent");
        }
        long views = view() - view;
        Load calm = observe(rate, List.of(), WARM_UP_SECONDS);
        spared.add(peak(List.of(), WARM_UP_SECONDS));
        boolean byReplica = attack.who() != Attack.Who.OUTSIDER;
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
        while (loads.size() < TURNS / 2) {
            loads.add(peak(List.of(), WARM_UP_SECONDS));
        }
        return loads;
    }

    /** Keeps up the load until {@code view} has ended. */
    private Office sitOut(long view) throws IOException {
        long begun = System.nanoTime();
        double perSecond = peak(List.of(), WARM_UP_SECONDS).perSecond();
        while (view() == view && (System.nanoTime() - begun) / 1e9 < OFFICE_SECONDS_MAX) {
            peak(List.of(), 0);
        }
        return new Office((System.nanoTime() - begun) / 1e9, perSecond);
    }

    private void getUsedTo(List<Child> outsiders) throws IOException {
        for (int i = 0; i < USED_TO_IT_MAX && peak(outsiders, 0).compilers() > COMPILERS_CALM; i++) {
            // The next one has less to compile.
        }
    }

    private static double mean(List<Load> loads, ToDoubleFunction<Load> of) {
        return loads.stream().mapToDouble(of).average().orElseThrow();
    }

    /** Whoever attacks from outside goes on where it was stopped. */
    private void begin(Attack attack, int liar, List<Child> outsiders) throws IOException, InterruptedException {
        if (attack.who() != Attack.Who.OUTSIDER) {
            tell(liar, "attack " + way(attack));
        }
        for (Child outsider : outsiders) {
            outsider.signal("CONT");
        }
    }

    private void end(int liar, List<Child> outsiders) throws IOException, InterruptedException {
        tell(liar, "relent");
        for (Child outsider : outsiders) {
            outsider.signal("STOP");
        }
    }

    /**
     * What honest clients got, and what it took.
     *
     * @param replicas how many processors each replica kept busy
     * @param work the same without its compilers
     * @param outsiders which part of all processors those who attack from outside took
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

        /** Which part of all processors the replicas' compilers took. */
        double compilers() {
            double all = replicas.stream().mapToDouble(Double::doubleValue).sum();
            return (all - work.stream().mapToDouble(Double::doubleValue).sum()) / PROCESSORS;
        }

        /** What one operation costs a replica, leaving one out. */
        double costMicros(int without) {
            double sum = work.stream().mapToDouble(Double::doubleValue).sum() - work.get(without);
            return 1e6 * sum / (work.size() - 1) / perSecond();
        }

        /** Which part of all processors {@code replica} took. */
        double of(int replica) {
            return replicas.get(replica) / PROCESSORS;
        }
    }

    /** As many operations as there can be. */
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
            worked.add(replicas.stream().map(child -> Work.seconds(child.pid())).toList());
        });
        double took = (nanos.get(1) - nanos.get(0)) / 1e9;
        List<Double> busy = perSecond(used, took);
        double byOutsiders =
                busy.stream().skip(REPLICAS).mapToDouble(Double::doubleValue).sum();
        return new Load(measured, busy.subList(0, REPLICAS), perSecond(worked, took), byOutsiders / PROCESSORS);
    }

    /** How much each number grew from the first list to the second. */
    private static List<Double> perSecond(List<List<Double>> ends, double seconds) {
        List<Double> grown = new ArrayList<>();
        for (int i = 0; i < ends.get(0).size(); i++) {
            grown.add((ends.get(1).get(i) - ends.get(0).get(i)) / seconds);
        }
        return List.copyOf(grown);
    }

    private String way(Attack attack) {
        if (attack.who() != Attack.Who.PRIMARY) {
            return attack.ofReplica();
        }
        int timeout = ClusterConfig.read(directory.resolve("cluster.json"), new Ed25519())
                .parameters()
                .requestTimeoutMillis();
        double share = attack == Attack.PATIENT_PRIMARY ? PATIENT_DELAY_SHARE : DELAY_SHARE;
        return attack.ofReplica() + ":" + (int) (share * timeout) + "ms";
    }

    /** As many operations as there can be, or at a rate; {@code atEnds} is called when it begins and when it ends. */
    private JsonNode measure(double atRate, int warmUp, Runnable atEnds) throws IOException {
        Cell cell = new Cell(Cell.Operation.PUT, VALUE_BYTES, HONEST_CLIENTS, OUTSTANDING, atRate);
        load.say(warmUp + " " + warmUp + " " + seconds + " " + cell.encode());
        load.await("STEADY");
        atEnds.run();
        load.say("go");
        load.await("END");
        atEnds.run();
        return JSON.readTree(load.await("RESULT"));
    }

    private void tell(int replica, String what) throws IOException {
        replicas.get(replica).say(what);
        replicas.get(replica).await("DONE");
    }

    /** @param client another one for each attack, so that what is said of it is of this one */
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

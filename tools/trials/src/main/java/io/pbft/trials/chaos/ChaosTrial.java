package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.sites.Sites;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.TypedClient;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One run of the trial. A thread at the clients' site plays it, while the calling thread watches the servers. */
final class ChaosTrial {
    private static final Logger LOG = LoggerFactory.getLogger(ChaosTrial.class);

    private final Settings settings;
    private final Sites sites;
    private final Cluster cluster;
    private final PauseCheck pauses = new PauseCheck(System::nanoTime);
    private final Workload workload;
    private final FaultInjector injector;
    private final JarUpgrade upgrade;
    private final BuggyLoad buggyLoad = new BuggyLoad();
    private final ClusterRepair repair;
    private final Server frontEnd;
    private final long startNanos = System.nanoTime();

    private final Problems problems = new Problems(this::printProblem);
    private volatile @Nullable GrowthCheck growth;
    private volatile Optional<PowerCuts> powerCuts = Optional.empty();
    private volatile boolean measuringGrowth;
    private volatile String ledgerSummary = "not audited";

    ChaosTrial(Settings settings, Sites sites) throws IOException {
        this.settings = settings;
        this.sites = sites;
        this.cluster = sites.call(Cluster.CLIENT_SITE, () -> new Cluster(settings, sites, problems));
        this.workload = new Workload(settings, pauses, problems);
        this.injector = new FaultInjector(settings, cluster, pauses);
        this.upgrade = new JarUpgrade(settings, cluster);
        this.repair = new ClusterRepair(settings, cluster, pauses, workload, buggyLoad);
        this.frontEnd = cluster.addClientServer("etcd");
    }

    /** Runs the trial, prints its summary, and returns its problems. Threads remain, so the JVM must exit next. */
    List<Throwable> run() throws IOException, InterruptedException {
        // A thread inherits the network namespace of the thread that starts it.
        Thread player = sites.call(Cluster.CLIENT_SITE, () -> {
            Thread thread = new Thread(this::playUntilError, "trial");
            thread.start();
            return thread;
        });
        do {
            player.join(500);
            watch();
        } while (player.isAlive() && !mustEndEarly());
        // These checks need no working cluster, so they also apply to a run that ended early.
        workload.checkRemainingKeys();
        if (measuringGrowth) {
            Objects.requireNonNull(growth).check(problems);
        }
        List<Throwable> found = problems.close();
        if (!found.isEmpty()) {
            saveEvidence();
        }
        cluster.clientServers.forEach(Server::kill);
        cluster.machines.forEach(machine -> machine.server.kill());
        printSummary();
        return found;
    }

    /** After a halt, further episodes would exceed the tolerated faults and overwrite the evidence. */
    private boolean mustEndEarly() {
        return problems.hasFailed(Violation.Check.HALT)
                || settings.bug()
                        .filter(bug -> problems.hasFailed(bug.caughtBy))
                        .isPresent();
    }

    private void watch() throws InterruptedException {
        for (Server server : cluster.clientServers) {
            problems.attempt(server::checkRunning);
        }
        for (Machine machine : cluster.machines) {
            problems.attempt(machine.server::checkRunning);
        }
        problems.attempt(pauses::check);
        if (measuringGrowth) {
            Objects.requireNonNull(growth).sampleDescriptors();
        }
    }

    /** A step that throws leaves the cluster in an unknown condition, so the remaining steps are skipped. */
    private void playUntilError() {
        try {
            play();
        } catch (Throwable e) {
            problems.add(e);
        }
    }

    private void printProblem(Throwable problem) {
        print("problem: " + Problems.describe(problem));
        LOG.error("The problem was found here", problem);
    }

    private void play() throws IOException, InterruptedException {
        print("founding the cluster");
        Files.createDirectories(settings.jars());
        repair.buildJars();
        if (settings.jarUpgrade()) {
            upgrade.buildJars();
        }
        cluster.found();
        if (!settings.powerCuts().isEmpty()) {
            powerCuts = Optional.of(new PowerCuts(settings, cluster, pauses, injector));
        }
        print("preloading " + settings.keys() + " keys");
        try (PbftClient client = cluster.operators.connect(0, settings.catchUpLimit())) {
            workload.preload(new KvClient(client));
        }
        sites.setLink(settings.schedule().link);
        int etcdClient = Operators.CLIENTS - 1;
        frontEnd.start(List.of(
                "etcd",
                "--dir=" + cluster.operators.clientDirectory(etcdClient),
                "--client=" + etcdClient,
                "--listen=" + EtcdStore.ADDRESS,
                "--auto-compaction=30s"));
        cluster.await(
                Violation.Check.CATCH_UP,
                "the front end listens",
                () -> frontEnd.logSinceStart().contains(EtcdStore.ADDRESS));
        try (PbftClient first = cluster.operators.connect(0, Store.DEADLINE);
                PbftClient second = cluster.operators.connect(1, Store.DEADLINE)) {
            startLoad(first, second);
            pauses.resume();
            cluster.awaitHealthy();
            if (settings.raiseLevel()) {
                print("raising the feature level between power cuts");
                cluster.awaitProgress(pauses);
                powerCuts.orElseThrow().raiseLevel();
            }
            // A repair restarts every replica, so none can lie within the period whose growth is measured.
            List<BuggyService.Bug> bugs = settings.repairs();
            int early = Math.min(1, bugs.size());
            playRepairs(bugs.subList(0, early));
            playPowerCuts();
            if (!settings.hasOnlyPowerCuts()) {
                playEpisodes();
            }
            playRepairs(bugs.subList(early, bugs.size()));
            print("killing all replicas");
            injector.restartAll();
            cluster.awaitProgress(pauses);
            if (settings.jarUpgrade()) {
                problems.attempt(upgrade::checkComplete);
            }
            if (settings.hasBuggyService()) {
                problems.attempt(() -> cluster.await(
                        Violation.Check.SERVICE_BUG, "every bug was contained", buggyLoad::hasContainedEveryBug));
            }
            pauses.suspend();
            workload.stop();
            problems.attempt(workload::readRemainingKeys);
        }
        if (powerCuts.isPresent()) {
            problems.attempt(powerCuts.get()::finish);
        }
        cluster.clientServers.forEach(Server::kill);
        print("auditing the ledgers");
        ledgerSummary = LedgerAudit.run(cluster, workload.kvWrites(), settings, problems);
    }

    private void startLoad(PbftClient first, PbftClient second) throws IOException, InterruptedException {
        workload.start("client 0", new KvStore(new KvClient(first)));
        workload.start("client 1", new KvStore(new KvClient(second)));
        workload.start("the etcd front end", new EtcdStore(cluster.http));
        if (settings.jarUpgrade()) {
            RegistryLoad registry =
                    new RegistryLoad(second, cluster.longLived().name, upgrade.versions, settings.seed());
            workload.startSequential("the registry's client", registry::step);
        }
        if (settings.hasBuggyService()) {
            TypedClient service = new TypedClient(first, BuggyService.NAME);
            workload.startSequential("the buggy service's client", () -> buggyLoad.step(service));
        }
        if (powerCuts.isPresent()) {
            powerCuts.get().startClients(workload);
        }
    }

    private void playRepairs(List<BuggyService.Bug> bugs) throws IOException, InterruptedException {
        for (BuggyService.Bug bug : bugs) {
            print("stopping the cluster with " + BuggyLoad.label(bug) + ", and repairing it");
            repair.play(bug, powerCuts.filter(any -> settings.powerCuts().contains(PowerCuts.Cut.REPAIR)));
            cluster.awaitProgress(pauses);
        }
    }

    private void playPowerCuts() throws IOException, InterruptedException {
        for (PowerCuts.Cut cut : settings.powerCuts()) {
            if (cut != PowerCuts.Cut.REPAIR) {
                print("cutting the power: " + cut.label());
                cluster.awaitProgress(pauses);
                powerCuts.orElseThrow().play(cut);
            }
        }
    }

    private void playEpisodes() throws IOException, InterruptedException {
        GrowthCheck resources = new GrowthCheck(cluster.longLived(), frontEnd);
        growth = resources;
        measuringGrowth = true;
        problems.attempt(resources::sampleSizes);
        long end = System.nanoTime() + settings.duration().toNanos();
        if (settings.jarUpgrade()) {
            while (end - System.nanoTime() > settings.duration().toNanos() / 2) {
                playEpisode(resources);
            }
            print("upgrading the registry's jar");
            injector.playUpgrade(upgrade);
            cluster.awaitProgress(pauses);
            // Even if the upgrade has used up the time, the new version must face a fault.
            playEpisode(resources);
        }
        // Episodes on a large state are long, so the time may be over before there are enough samples and faults.
        boolean fullRun = settings.duration().compareTo(GrowthCheck.SIZE_SPAN) >= 0;
        while (System.nanoTime() - end < 0 || (fullRun && needsMoreEpisodes(resources))) {
            playEpisode(resources);
        }
        measuringGrowth = false;
        resources.check(problems);
    }

    private void playEpisode(GrowthCheck resources) throws IOException, InterruptedException {
        Schedule.Episode episode = settings.schedule().next();
        print(episode.describe());
        injector.play(episode);
        cluster.awaitProgress(pauses);
        problems.attempt(resources::sampleSizes);
    }

    private boolean needsMoreEpisodes(GrowthCheck resources) {
        return problems.isEmpty()
                && (!resources.isComplete() || settings.schedule().isInFirstRound());
    }

    /** Saves each replica's status, threads and files, because its disk disappears with the trial. */
    private void saveEvidence() throws IOException, InterruptedException {
        for (Machine machine : cluster.machines) {
            System.err.println(machine.name + ": " + sites.call(Cluster.CLIENT_SITE, () -> statusOf(machine)));
        }
        for (Machine machine : cluster.machines) {
            try {
                if (machine.server.isAlive()) {
                    machine.server.signal("QUIT");
                }
                machine.disk.free();
                Programs.run(
                        "cp",
                        "-a",
                        "--sparse=always",
                        machine.directory,
                        settings.out().resolve(machine.name));
            } catch (IOException e) {
                System.err.println("The copy of " + machine.name + " is incomplete: " + e.getMessage());
            }
        }
    }

    private static String statusOf(Machine machine) {
        try {
            return machine.status().toString();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return e.toString();
        }
    }

    boolean judgedGrowth() {
        GrowthCheck resources = growth;
        return resources != null && resources.isComplete();
    }

    private void printSummary() {
        System.out.println("Faults: " + injector.counts());
        powerCuts.ifPresent(cuts -> System.out.println("Power cuts: " + cuts.describe()));
        System.out.println("Operations: " + workload.describe());
        System.out.printf(
                Locale.ROOT,
                "Longest pause: %.1f s (limit %d s)%n",
                pauses.longest().toMillis() / 1_000.0,
                PauseCheck.LIMIT.toSeconds());
        if (settings.jarUpgrade()) {
            System.out.println("Upgrade: " + upgrade.describe());
        }
        if (settings.hasBuggyService()) {
            System.out.println("Service bugs: " + buggyLoad.describe() + ", " + repair.describe());
        }
        System.out.println("Ledger: " + ledgerSummary);
        GrowthCheck resources = growth;
        if (resources != null) {
            System.out.println("Minimum in each third of the run:");
            resources.describe().forEach(line -> System.out.println("  " + line));
        }
    }

    private void print(String text) {
        long seconds = Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
        System.out.printf(Locale.ROOT, "%3d:%02d %s%n", seconds / 60, seconds % 60, text);
        System.err.println(Instant.now() + " " + text);
    }
}

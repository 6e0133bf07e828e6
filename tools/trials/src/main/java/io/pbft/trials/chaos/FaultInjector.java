package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.sites.Link;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Plays the episodes of a schedule, and ends each fault as the manual advises. */
final class FaultInjector {
    private final Settings settings;
    private final Cluster cluster;
    private final PauseCheck pauses;
    private final Random random;
    private final Map<String, Integer> counts = new ConcurrentSkipListMap<>();

    FaultInjector(Settings settings, Cluster cluster, PauseCheck pauses) {
        this.settings = settings;
        this.cluster = cluster;
        this.pauses = pauses;
        this.random = new Random(settings.seed());
    }

    /** Returns how often each fault was injected. */
    Map<String, Integer> counts() {
        return counts;
    }

    void play(Schedule.Episode episode) throws IOException, InterruptedException {
        Link link = settings.schedule().link;
        if (episode.lossPercent() > 0) {
            count("loss");
            cluster.sites.setLink(new Link(link.roundTripMillis(), link.jitterMillis(), episode.lossPercent()));
        }
        List<Machine> succession = cluster.succession();
        List<Machine> affected = new ArrayList<>();
        Deque<Problems.Step> repairs = new ArrayDeque<>();
        for (Fault fault : episode.faults()) {
            repairs.push(inject(fault, choose(fault, succession, affected)));
        }
        TimeUnit.SECONDS.sleep(episode.seconds());
        if (!episode.outage().isEmpty()) {
            playOutage(episode, succession, affected);
        }
        TimeUnit.SECONDS.sleep(episode.seconds());
        // Only the first fault can need an operator, so the other replicas are running again by then.
        for (Problems.Step repair : repairs) {
            repair.run();
        }
        cluster.sites.setLink(link);
        cluster.awaitHealthy();
    }

    private void playOutage(Schedule.Episode episode, List<Machine> succession, List<Machine> affected)
            throws IOException, InterruptedException {
        count("outage");
        pauses.suspend();
        int before = affected.size();
        List<Problems.Step> repairs = new ArrayList<>();
        for (Fault fault : episode.outage()) {
            repairs.add(inject(fault, choose(fault, succession, affected)));
        }
        TimeUnit.SECONDS.sleep(episode.seconds());
        for (Problems.Step repair : repairs) {
            repair.run();
        }
        for (Machine machine : affected.subList(before, affected.size())) {
            cluster.awaitServing(machine);
        }
        pauses.resume();
    }

    /** Activates the new jar while the primary is down, and restarts the next replica immediately afterwards. */
    void playUpgrade(JarUpgrade upgrade) throws IOException, InterruptedException {
        upgrade.review();
        List<Machine> succession = cluster.succession();
        List<Machine> affected = new ArrayList<>();
        Fault kill = new Fault(Fault.Kind.KILL, 0, "");
        Machine late = choose(kill, succession, affected);
        Problems.Step restart = inject(kill, late);
        upgrade.activateWithout(late);
        playOutage(new Schedule.Episode(List.of(kill), List.of(kill), 0, 0), succession, affected);
        restart.run();
        upgrade.installLate(late);
        cluster.awaitHealthy();
        count("jar_upgrade");
    }

    /** Kills all replicas at once, including the long-lived one, and starts them again. */
    void restartAll() throws IOException, InterruptedException {
        count("kill_all");
        pauses.suspend();
        cluster.members.forEach(member -> member.server.kill());
        for (Machine member : cluster.members) {
            member.start();
        }
        for (Machine member : cluster.members) {
            cluster.awaitServing(member);
        }
        pauses.resume();
        cluster.awaitHealthy();
    }

    /** Returns the fault's target, or the next replica in line if the target is taken or must keep its process. */
    private Machine choose(Fault fault, List<Machine> succession, List<Machine> affected) {
        Machine chosen = IntStream.range(0, succession.size())
                .mapToObj(skipped -> succession.get((fault.target() + skipped) % succession.size()))
                .filter(machine -> !affected.contains(machine))
                .filter(machine -> !(fault.kind().endsProcess() && machine.equals(cluster.longLived())))
                .findFirst()
                .orElseThrow();
        affected.add(chosen);
        return chosen;
    }

    /** Returns the step that ends the fault. */
    private Problems.Step inject(Fault fault, Machine machine) throws IOException, InterruptedException {
        System.err.println(Instant.now() + " " + fault.describe() + ": " + machine.name + ", replica " + machine.id());
        Problems.Step repair = switch (fault.kind()) {
            case KILL -> {
                machine.server.kill();
                yield machine::start;
            }
            case POWER_CUT -> {
                machine.host().cutPower();
                yield machine::start;
            }
            case FREEZE -> {
                machine.server.signal("STOP");
                yield () -> machine.server.signal("CONT");
            }
            case PARTITION -> {
                cluster.sites.setCutOff(machine.site, true);
                yield () -> cluster.sites.setCutOff(machine.site, false);
            }
            case PARTIAL_PARTITION -> {
                changeBlackHoles(machine, "add");
                yield () -> changeBlackHoles(machine, "delete");
            }
            case CLOCK_STEP -> {
                setClock(machine, fault.argument());
                yield () -> setClock(machine, "+0");
            }
            case FULL_DISK -> fillDisk(machine);
            case CORRUPT_STATE, CORRUPT_LEDGER, CORRUPT_JOURNAL, LOST_DISK -> corrupt(fault.kind(), machine);
            case BYZANTINE -> compromise(machine, fault.argument());
            case RECOVERY -> {
                recover(machine);
                yield () -> {};
            }
            case ADMIT -> admit(Optional.empty());
            case REPLACE -> admit(Optional.of(machine));
            case EXPEL -> {
                machine.server.allowExit();
                cluster.operators.expel(machine);
                yield () -> cluster.removeMachine(machine);
            }
        };
        count(fault.kind().label());
        return repair;
    }

    private void changeBlackHoles(Machine machine, String action) throws IOException {
        for (int site = 0; site < Cluster.CLIENT_SITE; site++) {
            if (site != machine.site) {
                ProcessBuilder ip = Programs.builder("ip", "route", action, "blackhole", cluster.sites.address(site));
                Programs.collect(ip.command(), cluster.sites.start(machine.site, ip))
                        .requireSuccess();
            }
        }
    }

    private void setClock(Machine machine, String seconds) throws IOException, InterruptedException {
        machine.setClock(seconds);
        cluster.await(
                Violation.Check.CATCH_UP,
                machine.name + " shows the clock step",
                () -> machine.showsClockOffset(Long.parseLong(seconds)));
    }

    private Problems.Step fillDisk(Machine machine) throws IOException {
        machine.server.allowExit();
        machine.disk.fill();
        return () -> {
            if (!machine.server.isAlive()) {
                if (!blamesFullDisk(machine.server.logSinceStart())) {
                    throw machine.server.unexplainedHalt();
                }
                count("halt_on_full_disk");
            }
            // A replica that still runs may be about to halt.
            machine.server.kill();
            machine.disk.free();
            machine.start();
        };
    }

    static boolean blamesFullDisk(String log) {
        return log.lines().anyMatch(line -> line.contains("its disk failed") && line.contains("No space left"));
    }

    private Problems.Step corrupt(Fault.Kind kind, Machine machine) throws IOException, InterruptedException {
        machine.server.kill();
        machine.markCorrupted();
        ReplicaFolder folder = machine.folder();
        switch (kind) {
            case CORRUPT_STATE -> Disk.corrupt(folder.state().resolve("data.mdb"), Long.MAX_VALUE, random);
            case CORRUPT_LEDGER -> {
                Disk.corrupt(folder.ledger().resolve("bodies/0/0"), Long.MAX_VALUE, random);
                // Without this file, the replica verifies its ledger now, and not only in its slow background scan.
                Files.deleteIfExists(folder.ledger().resolve("ranges"));
            }
            case CORRUPT_JOURNAL -> {
                try (Stream<Path> files = Files.list(folder.journal())) {
                    for (Path file : files.sorted().toList()) {
                        if (file.toString().matches(".*/segment-\\d+") && Files.size(file) > 0) {
                            Disk.corrupt(file, Long.MAX_VALUE, random);
                        }
                    }
                }
            }
            default -> machine.eraseData();
        }
        if (kind == Fault.Kind.LOST_DISK || (kind == Fault.Kind.CORRUPT_JOURNAL && Operators.mustRejoin(machine))) {
            count("rejoin");
            machine.start("--rejoin");
        } else {
            machine.start();
        }
        return () -> {};
    }

    /** A Byzantine replica signs votes that its journal lacks, so only a new key makes it correct again. */
    private Problems.Step compromise(Machine machine, String behavior) throws IOException, InterruptedException {
        machine.server.kill();
        machine.start(
                "--byzantine=" + behavior, "--byzantine-seed=" + random.nextInt(1_000), "--i-know-this-is-a-test");
        cluster.awaitServing(machine);
        machine.server.allowExit();
        return () -> {
            cluster.awaitReady(cluster.members.stream()
                    .filter(peer -> !peer.equals(machine))
                    .toList());
            recover(machine);
            count(Fault.Kind.RECOVERY.label());
        };
    }

    private void recover(Machine machine) throws IOException, InterruptedException {
        cluster.operators.recover(machine);
        machine.start();
    }

    /** Starts the replica of a new organization, and returns the step that completes its admission. */
    Problems.Step admit(Optional<Machine> leaving) throws IOException {
        Machine newcomer = cluster.addMachine();
        leaving.ifPresent(machine -> machine.server.allowExit());
        cluster.operators.admit(newcomer, leaving);
        newcomer.start();
        return () -> {
            cluster.operators.awaitAdmission();
            if (leaving.isPresent()) {
                cluster.removeMachine(leaving.get());
            }
            cluster.members.add(newcomer);
            cluster.operators.registerAgents(List.of(newcomer));
        };
    }

    private void count(String fault) {
        counts.merge(fault, 1, Integer::sum);
    }
}

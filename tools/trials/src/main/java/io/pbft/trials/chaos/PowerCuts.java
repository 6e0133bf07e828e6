package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.membership.FeatureLevel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;

/**
 * Cuts the power under load, also in the middle of the operators' procedures. A cut counts only if the files of the frozen
 * processes show that the procedure was in progress.
 */
final class PowerCuts {
    /** The hosts or the procedure that a cut hits. */
    enum Cut {
        REPLICA,
        ALL,
        GATEWAY,
        OBSERVER,
        REJOIN,
        MEMBERS,
        REPAIR,
        COMPACTION,
        BACKUP;

        String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** A procedure can end before its processes are frozen. The trial then repeats it. */
    private static final int ATTEMPTS = 4;

    private final Settings settings;
    private final Cluster cluster;
    private final PauseCheck pauses;
    private final FaultInjector injector;
    private final ClientHosts clients;
    private final Map<String, Integer> hits = new ConcurrentSkipListMap<>();
    private int backups;

    PowerCuts(Settings settings, Cluster cluster, PauseCheck pauses, FaultInjector injector) throws IOException {
        this.settings = settings;
        this.cluster = cluster;
        this.pauses = pauses;
        this.injector = injector;
        this.clients = new ClientHosts(settings, cluster);
    }

    void startClients(Workload workload) throws IOException, InterruptedException {
        start(List.of(clients.gateway, clients.observer));
        workload.startSequential("the gateway's client", clients.load::step);
    }

    /** Activates the newest feature level while the primary has no power, and then cuts the power of all other hosts. */
    void raiseLevel() throws IOException, InterruptedException {
        int before = cluster.longLived().featureLevel();
        Machine late = cluster.succession().get(0);
        late.host().cutPower();
        cluster.awaitProgress(pauses);
        List<Machine> punctual = cluster.operators.without(late);
        cluster.awaitReady(punctual);
        cluster.operators.raiseLevel(punctual);
        cutAll(() -> true);
        restartAll(Optional.empty());
        awaitRecovery();
        for (Machine member : cluster.members) {
            cluster.await(
                    Violation.Check.UPGRADE,
                    member.name + " runs the newest feature level",
                    () -> member.featureLevel() == FeatureLevel.NEWEST);
        }
        hits.put("level_" + before + "_to_" + FeatureLevel.NEWEST, 1);
    }

    void play(Cut cut) throws IOException, InterruptedException {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            boolean hit = attempt(cut);
            awaitRecovery();
            hits.merge(hit ? cut.label() : "too_late_for_" + cut.label(), 1, Integer::sum);
            if (hit) {
                return;
            }
        }
        throw new IOException("All " + ATTEMPTS + " power cuts came too late for " + cut.label() + ". Raise --keys.");
    }

    private boolean attempt(Cut cut) throws IOException, InterruptedException {
        return switch (cut) {
            case REPLICA -> {
                Host primary = cluster.succession().get(0).host();
                primary.cutPower();
                cluster.awaitProgress(pauses);
                primary.start().run();
                yield true;
            }
            case ALL -> {
                cutAllAndCheckJournals();
                restartAll(Optional.empty());
                yield true;
            }
            case GATEWAY, OBSERVER -> {
                Host host = cut == Cut.GATEWAY ? clients.gateway : clients.observer;
                host.cutPower();
                host.start().run();
                yield true;
            }
            case REJOIN -> cutRejoin(victim());
            case MEMBERS -> cutReplacement(victim());
            case COMPACTION -> cutCompaction(victim());
            case BACKUP -> cutBackup(victim());
            case REPAIR -> throw new IllegalArgumentException("ClusterRepair calls cutRepair");
        };
    }

    /** Returns a member other than the oldest, which owns the clients. */
    private Machine victim() {
        return cluster.members.get(1 + Math.floorMod(settings.seed() + hits.size(), cluster.members.size() - 1));
    }

    private List<Host> allHosts() {
        List<Host> hosts = new ArrayList<>(List.of(clients.gateway, clients.observer));
        cluster.machines.forEach(machine -> hosts.add(machine.host()));
        return hosts;
    }

    private boolean cutAll(Poll.Condition probe) throws IOException, InterruptedException {
        pauses.suspend();
        return Host.cutPower(allHosts(), List.of(), probe);
    }

    /**
     * Checks that every journal keeps the groups that its replica considered durable. The clients cannot detect lost
     * votes reliably: depending on the moment of the cut, they see wrong results, a pause or nothing.
     */
    private void cutAllAndCheckJournals() throws IOException, InterruptedException {
        List<Long> durable = new ArrayList<>();
        cutAll(() -> {
            for (Machine member : cluster.members) {
                durable.add(lastDurableGroup(member));
            }
            return true;
        });
        for (int i = 0; i < durable.size(); i++) {
            Machine member = cluster.members.get(i);
            long kept = SegmentJournal.inspect(member.folder().path()).groups();
            require(
                    kept >= durable.get(i),
                    member.name + " kept only " + kept + " of its journal's " + durable.get(i) + " durable groups");
        }
    }

    /** Reads the number that follows the journal ID in the mark file, which the replica updates after each fsync. */
    private static long lastDurableGroup(Machine member) throws IOException {
        Path mark = member.folder().path().resolve("journal.mark");
        return ByteBuffer.wrap(Files.readAllBytes(mark)).getLong(Long.BYTES);
    }

    private void restartAll(Optional<Machine> leaving) throws IOException, InterruptedException {
        start(allHosts());
        // The replica of an expelled organization may exit once it learns of the new era.
        leaving.ifPresent(machine -> machine.server.allowExit());
        for (Machine member : leaving.map(cluster.operators::without).orElse(cluster.members)) {
            cluster.awaitServing(member);
        }
        pauses.resume();
    }

    /** Cuts once the replica is fetching the state. It must then continue the rejoin without the option. */
    private boolean cutRejoin(Machine machine) throws IOException, InterruptedException {
        machine.server.kill();
        machine.eraseData();
        machine.start("--rejoin");
        cluster.await(
                Violation.Check.CATCH_UP,
                machine.name + " fetches the state",
                () -> machine.status()
                        .filter(status -> status.transfer() != null || status.lastExecuted() > 0)
                        .isPresent());
        boolean hit = cutWhileExists(machine, machine.folder().rejoining());
        machine.start();
        return hit;
    }

    /** Cuts all hosts when the first replica has stored the proof of the new era, and others still lack it. */
    private boolean cutReplacement(Machine leaving) throws IOException, InterruptedException {
        String proof = "era-" + (cluster.longLived().status().orElseThrow().era() + 1);
        Problems.Step finish = injector.admit(Optional.of(leaving));
        List<Path> proofs = cluster.machines.stream()
                .filter(machine -> !machine.equals(leaving))
                .map(machine -> machine.folder().path().resolve(proof))
                .toList();
        awaitClosely("a replica stores " + proof, () -> proofs.stream().anyMatch(Files::exists));
        boolean hit = cutAll(() -> !proofs.stream().allMatch(Files::exists));
        restartAll(Optional.of(leaving));
        finish.run();
        return hit;
    }

    /** Cuts a replica that has accepted a repair, which waits for a quorum, and starts it again. */
    void cutRepair(Machine machine) throws IOException, InterruptedException {
        if (!cutWhileExists(machine, machine.folder().journal().resolve("repair"))) {
            throw new IOException("The power cut missed the repair, because " + machine.name + " has none");
        }
        hits.merge(Cut.REPAIR.label(), 1, Integer::sum);
        machine.start();
        cluster.awaitServing(machine);
    }

    /** Returns whether the file existed at the moment of the cut, which it then must survive. */
    private static boolean cutWhileExists(Machine machine, Path file) throws IOException, InterruptedException {
        boolean existed = Host.cutPower(List.of(machine.host()), List.of(), () -> Files.exists(file));
        require(!existed || Files.exists(file), machine.name + " lost " + file.getFileName());
        return existed;
    }

    /** Cuts right after one compaction, and in the middle of the next one. */
    private boolean cutCompaction(Machine machine) throws IOException, InterruptedException {
        machine.server.kill();
        cutAfter(machine, machine.run("compact"));
        Path copy = machine.folder().state().resolve("compacting/data.mdb");
        boolean hit =
                cutDuring(machine, machine.run("compact"), () -> copy.toFile().length() > 1 << 16);
        machine.start();
        return hit;
    }

    /** Cuts in the middle of one backup, and right after the next one. Only a complete backup may have its final name. */
    private boolean cutBackup(Machine machine) throws IOException, InterruptedException {
        Path first = machine.directory.resolve("backup-" + backups++);
        boolean hit = cutDuring(machine, machine.run("backup", "--accept-risks", first), () -> {
            try (Stream<Path> files = Files.list(machine.directory)) {
                return files.anyMatch(file -> file.toString().startsWith(first + ".")) && !Files.exists(first);
            }
        });
        require(!Files.exists(first) || isValidBackup(first), machine.name + " has an incomplete backup");
        machine.start();
        cluster.awaitHealthy();
        Path second = machine.directory.resolve("backup-" + backups++);
        cutAfter(machine, machine.run("backup", "--accept-risks", second));
        require(isValidBackup(second), machine.name + " lost a backup that had succeeded");
        machine.start();
        return hit;
    }

    private boolean isValidBackup(Path file) {
        return Operators.attempt("verify", file, "--config", cluster.operators.genesisForAudit())
                        .exit()
                == 0;
    }

    private boolean cutDuring(Machine machine, Process command, Poll.Condition inProgress)
            throws IOException, InterruptedException {
        awaitClosely("the command writes its file", () -> !command.isAlive() || inProgress.holds());
        return Host.cutPower(List.of(machine.host()), List.of(command), inProgress);
    }

    private void cutAfter(Machine machine, Process command) throws IOException, InterruptedException {
        int exit = Programs.awaitExit(command, settings.catchUpLimit());
        if (exit != 0) {
            throw new Violation(Violation.Check.COMMAND, "A command on " + machine.name + " exited with " + exit);
        }
        machine.host().cutPower();
    }

    private void awaitClosely(String claim, Poll.Condition condition) throws IOException, InterruptedException {
        cluster.await(Violation.Check.CATCH_UP, claim, Duration.ofMillis(1), condition);
    }

    /** A replica refetches a corrupt state from its peers, which would hide the loss from the other checks. */
    private void awaitRecovery() throws IOException, InterruptedException {
        cluster.awaitHealthy();
        cluster.awaitProgress(pauses);
        clients.awaitObserver();
        for (Machine member : cluster.members) {
            for (String copy : List.of("state.aside", "journal.aside")) {
                boolean exists = Files.exists(member.folder().path().resolve(copy));
                require(!exists || member.wasCorrupted(), member.name + " had to create " + copy);
            }
        }
    }

    void finish() throws IOException, InterruptedException {
        clients.awaitObserver();
        clients.auditObserver();
    }

    private static void start(List<Host> hosts) throws IOException, InterruptedException {
        for (Host host : hosts) {
            host.start().run();
        }
    }

    private static void require(boolean condition, String loss) {
        if (!condition) {
            throw new Violation(Violation.Check.DURABILITY, "After a power cut, " + loss);
        }
    }

    String describe() {
        return hits + ", " + clients.load.acknowledged() + " increments through the gateway";
    }
}

package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.benchmarks.sites.Sites;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.service.PinnedJar;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;

/** The machines of the trial. Its HTTP client works only if the constructor runs at the clients' site. */
final class Cluster {
    /** Sites 0 to 7 are for the replicas, including a replacement for one of seven. */
    static final int CLIENT_SITE = Schedule.REPLICAS_MAX + 1;

    final Sites sites;
    final Operators operators;
    final HttpClient http = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .build();

    /** The members, oldest first. */
    final List<Machine> members = new CopyOnWriteArrayList<>();

    /** All machines that exist, including a joining machine. */
    final List<Machine> machines = new CopyOnWriteArrayList<>();

    /** The front ends and the observer. */
    final List<Server> clientServers = new CopyOnWriteArrayList<>();

    private final Settings settings;
    private final Problems problems;

    /** The only jars that later machines receive. */
    private final List<Path> activeJars;

    private int organizations;

    Cluster(Settings settings, Sites sites, Problems problems) {
        this.problems = problems;
        this.settings = settings;
        this.sites = sites;
        this.operators = new Operators(settings, members);
        this.activeJars = new ArrayList<>(settings.genesisJars());
    }

    void found() throws IOException, InterruptedException {
        for (int id = 0; id < settings.schedule().founders; id++) {
            // The IDs of the founders follow the order of their names.
            members.add(addMachine());
            members.get(id).setId(id);
        }
        operators.found();
        for (Machine member : members) {
            member.start();
        }
        awaitReady(members);
        for (int client = 0; client < Operators.CLIENTS; client++) {
            operators.addClient(client);
        }
        operators.registerAgents(members);
    }

    /** Returns the member whose process lasts for the whole run, so that a leak can accumulate in it. */
    Machine longLived() {
        return members.get(0);
    }

    void replaceActiveJar(Path previous, Path next) {
        activeJars.set(activeJars.indexOf(previous), next);
    }

    /** Copies a jar to the machines, and waits until their replicas list it. */
    void distribute(Path jar, List<Machine> some, Violation.Check check) throws IOException, InterruptedException {
        ServiceReport.Entry entry = ServiceReport.Entry.of(PinnedJar.read(jar).version());
        for (Machine machine : some) {
            machine.install(jar);
            await(
                    check,
                    machine.name + " holds the new jar",
                    () -> machine.services().jars().contains(entry));
        }
    }

    Machine addMachine() throws IOException {
        int site = IntStream.range(0, CLIENT_SITE)
                .filter(free -> machines.stream().noneMatch(machine -> machine.site == free))
                .findFirst()
                .orElseThrow();
        Machine machine = new Machine("org-" + organizations++, site, sites, http, settings);
        machines.add(machine);
        for (Path jar : activeJars) {
            machine.install(jar);
        }
        return machine;
    }

    Server addClientServer(String name) {
        List<String> launcher = Programs.commandLine("env", settings.launcherCommand());
        Server server = new Server(name, sites, CLIENT_SITE, launcher, settings.out());
        clientServers.add(server);
        return server;
    }

    void removeMachine(Machine machine) throws IOException {
        members.remove(machine);
        machines.remove(machine);
        machine.server.kill();
        machine.disk.unmount();
    }

    /** Returns the members in the order in which they become primary, starting with the present one. */
    List<Machine> succession() throws IOException, InterruptedException {
        List<Machine> order = new ArrayList<>(members);
        order.sort(Comparator.comparingInt(Machine::id));
        await(Violation.Check.CATCH_UP, "a replica is the primary", () -> {
            Collections.rotate(order, -1);
            return order.get(0)
                    .status()
                    .filter(status -> status.role().equals("primary"))
                    .isPresent();
        });
        return order;
    }

    void awaitServing(Machine machine) throws IOException, InterruptedException {
        await(
                Violation.Check.CATCH_UP,
                machine.name + " responds",
                () -> machine.status().isPresent());
    }

    void awaitReady(List<Machine> some) throws IOException, InterruptedException {
        for (Machine machine : some) {
            await(Violation.Check.CATCH_UP, machine.name + " votes and has caught up", machine::isReady);
        }
    }

    /** Keeps the next outage from excusing a client that has not recovered from the last one. */
    void awaitProgress(PauseCheck pauses) throws IOException, InterruptedException {
        long since = System.nanoTime();
        await(Violation.Check.PAUSE, "every client writes", () -> pauses.allProgressedSince(since));
    }

    /** Waits until every member votes and has the whole ledger, and checks that none has had to repair itself. */
    void awaitHealthy() throws IOException, InterruptedException {
        awaitReady(members);
        for (Machine member : members) {
            await(Violation.Check.LEDGER, member.name + " has the whole ledger", () -> {
                Optional<ReplicaStatus> status = member.status();
                if (status.isPresent()) {
                    problems.attempt(() -> checkIntact(member.name, status.get(), member.wasCorrupted()));
                }
                return status.map(ReplicaStatus::ledger)
                        .filter(ledger -> ledger.entries() > 0 && !ledger.hasGaps())
                        .isPresent();
            });
        }
    }

    /** A replica refetches a wrong state or ledger from its peers, which would hide the bug from the other checks. */
    static void checkIntact(String name, ReplicaStatus status, boolean wasCorrupted) {
        if (status.events().getOrDefault("CHECKPOINT_DIVERGED", 0L) > 0) {
            throw new Violation(Violation.Check.DIVERGENCE, name + " computed a different state than its peers");
        }
        if (!wasCorrupted && status.disk().damaged() > 0) {
            throw new Violation(Violation.Check.DIVERGENCE, name + " found corrupt records on an intact disk");
        }
        LedgerStatus ledger = status.ledger();
        if (!wasCorrupted && ledger != null && ledger.corruptions() > 0) {
            throw new Violation(Violation.Check.LEDGER, name + " found a corrupt ledger on an intact disk");
        }
    }

    void await(Violation.Check check, String claim, Poll.Condition condition) throws IOException, InterruptedException {
        await(check, claim, Duration.ofMillis(250), condition);
    }

    void await(Violation.Check check, String claim, Duration interval, Poll.Condition condition)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + settings.catchUpLimit().toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() - deadline > 0) {
                throw new Violation(
                        check, "Timed out after " + settings.catchUpLimit().toSeconds() + " s waiting until " + claim);
            }
            Thread.sleep(interval.toMillis());
        }
    }
}

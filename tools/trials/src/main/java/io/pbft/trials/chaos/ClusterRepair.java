package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.protocol.service.Command;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.trials.chaos.BuggyService.Bug;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.jar.JarFile;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Stops the cluster with a bug of {@link BuggyService}, and then follows docs/how-to/troubleshoot.md. */
final class ClusterRepair {
    static final List<Bug> STOPPING = List.copyOf(EnumSet.range(Bug.SET_ORDER, Bug.STUCK_COMMAND));

    /**
     * The findings that the trial itself causes at any time. Its agents run only in episodes, its disks are small, its
     * replicas share the CPUs, and one timer always fails. {@link Cluster#checkIntact} decides whether a replica may find
     * corrupt data.
     */
    private static final List<String> TRIAL_FINDINGS = List.of(
            "RECOVERY_OVERDUE",
            "LEDGER_FILLS_DISK",
            "SLOW_PRIMARY",
            "DISK_FAILING",
            "LEDGER_CORRUPT",
            "TIMERS_FAILED",
            "REJOINED_WITH_OLD_KEY");

    private final Settings settings;
    private final Cluster cluster;
    private final PauseCheck pauses;
    private final Workload workload;
    private final BuggyLoad load;
    private final List<String> repaired = new CopyOnWriteArrayList<>();

    ClusterRepair(Settings settings, Cluster cluster, PauseCheck pauses, Workload workload, BuggyLoad load) {
        this.settings = settings;
        this.cluster = cluster;
        this.pauses = pauses;
        this.workload = workload;
        this.load = load;
    }

    /** Writes a version of the service, which has the given ones of the bugs that stop a cluster. */
    static void writeJar(Path file, int version, List<Bug> bugs) throws IOException {
        try (ZipOutputStream jar = new ZipOutputStream(Files.newOutputStream(file))) {
            String manifest = "Pbft-Service: " + BuggyService.NAME + "\nPbft-Service-Version: " + version + "\n";
            addEntry(jar, JarFile.MANIFEST_NAME, manifest);
            addEntry(jar, "META-INF/services/" + ServiceProvider.class.getName(), BuggyService.class.getName());
            for (Bug bug : bugs) {
                addEntry(jar, bug.name(), "");
            }
            for (Class<?> member : BuggyService.class.getNestMembers()) {
                String name = member.getName().replace('.', '/') + ".class";
                jar.putNextEntry(new ZipEntry(name));
                try (InputStream code = member.getResourceAsStream("/" + name)) {
                    Objects.requireNonNull(code).transferTo(jar);
                }
            }
        }
    }

    private static void addEntry(ZipOutputStream jar, String name, String text) throws IOException {
        jar.putNextEntry(new ZipEntry(name));
        jar.write(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Builds one jar for each repair and one for the genesis. Each version corrects one bug of its predecessor. */
    void buildJars() throws IOException {
        List<Bug> bugs = settings.repairs();
        for (int fixed = 0; fixed <= bugs.size(); fixed++) {
            writeJar(settings.buggyJar(fixed + 1), fixed + 1, bugs.subList(fixed, bugs.size()));
        }
    }

    /**
     * Triggers the bug under load, repairs the cluster, and activates the corrected jar.
     *
     * @param powerCuts if present, a pending repair suffers power cuts instead of kills
     */
    void play(Bug bug, Optional<PowerCuts> powerCuts) throws IOException, InterruptedException {
        // For example, the replicas keep their evidence against a Byzantine replica.
        Set<String> earlierFindings = findings();
        long era = cluster.longLived().status().map(ReplicaStatus::era).orElse(-1L);
        load.allowSuspension(true);
        stopCluster(bug);
        Path repair = prepare(bug);
        // In every second repair, one operator takes no part, unless the repair drops an outcome.
        Machine absent = cluster.members.get(repaired.size() % cluster.members.size());
        List<Machine> present = repaired.size() % 2 == 0 ? cluster.members : cluster.operators.without(absent);
        boolean needsEveryMember = false;
        for (Machine machine : cluster.members) {
            if (run(machine, "proposal show", repair).contains("cannot accept this repair")) {
                run(machine, "repair prepare", repair);
            }
            needsEveryMember |= run(machine, "proposal show", repair).contains("Every replica must apply");
        }
        apply(repair, needsEveryMember ? cluster.members : present, powerCuts);
        activateCorrectedJar(bug);
        Set<String> findings = new HashSet<>();
        try {
            await("the doctor finds nothing new", () -> {
                findings.clear();
                findings.addAll(findings());
                return earlierFindings.containsAll(findings);
            });
        } catch (Violation e) {
            throw new Violation(e.check(), e.getMessage() + ": " + findings);
        }
        repaired.add(BuggyLoad.label(bug) + " in era " + era);
    }

    private void stopCluster(Bug bug) throws IOException, InterruptedException {
        try (PbftClient client = cluster.operators.connect(0, settings.catchUpLimit())) {
            TypedClient service = new TypedClient(client, BuggyService.NAME);
            expectCount(service, bug, 0);
            pauses.suspend();
            workload.setAwaitingRepair(true);
            Command<?> trigger =
                    bug == Bug.STUCK_TIMER ? new BuggyService.IncrementLater(bug) : new BuggyService.Increment(bug);
            var unused = service.submit(trigger);
            await("the cluster stops responding", () -> pauses.noneProgressedFor(Store.DEADLINE));
            client.close(Duration.ZERO);
        }
    }

    private Path prepare(Bug bug) throws IOException, InterruptedException {
        boolean diverged = bug == Bug.SET_ORDER;
        List<Machine> candidates = new ArrayList<>();
        await("a replica shows the bug", () -> {
            for (Machine member : cluster.members) {
                if (diverged || member.status().map(ReplicaStatus::stuck).isPresent()) {
                    candidates.add(member);
                }
            }
            return !candidates.isEmpty();
        });
        Machine machine = candidates.get(Math.floorMod(settings.seed(), candidates.size()));
        String code = diverged ? "STATES_DIFFER" : "SERVICE_STUCK";
        await(
                "the doctor reports " + code,
                () -> doctor(machine).findValuesAsText("code").contains(code));
        if (diverged) {
            // A new JVM iterates over the set in a new order, so it must not execute the batch again.
            for (Machine member : cluster.members) {
                killAndRestart(member);
            }
        }
        Path repair = cluster.operators.newMail();
        // One disk cannot show which jar has diverged if the batch also called the registry.
        String suspect = diverged && settings.jarUpgrade() ? " --suspend " + BuggyService.NAME : "";
        run(machine, "repair prepare" + suspect, repair);
        return repair;
    }

    private void killAndRestart(Machine member) throws IOException, InterruptedException {
        member.server.kill();
        member.start();
        await(member.name + " starts", () -> member.status().isPresent());
    }

    private void apply(Path repair, List<Machine> present, Optional<PowerCuts> powerCuts)
            throws IOException, InterruptedException {
        List<String> approvals = new ArrayList<>();
        for (Machine approver : Operators.approvers(present)) {
            approvals.add(run(approver, "proposal approve --accept-risks", repair));
        }
        Path all = cluster.operators.mail(String.join("\n", approvals));
        for (Machine member : cluster.members) {
            if (present.contains(member)) {
                run(member, "repair apply", repair, all);
            }
            member.server.allowExit();
            member.server.signal("TERM");
            await(member.name + " stops on SIGTERM", () -> !member.server.isAlive());
            if (present.contains(member)) {
                member.start();
            }
            // Two replicas are no quorum, so the repair is still pending when they are killed.
            if (present.subList(0, 2).contains(member)) {
                await(
                        member.name + " accepts the repair",
                        () -> member.server.logSinceStart().contains("not voting until a quorum"));
                if (powerCuts.isPresent()) {
                    powerCuts.get().cutRepair(member);
                } else {
                    killAndRestart(member);
                }
            }
        }
        for (Machine member : present) {
            cluster.awaitServing(member);
        }
        workload.setAwaitingRepair(false);
        pauses.resume();
        cluster.awaitProgress(pauses);
        for (Machine member : cluster.members) {
            if (!present.contains(member)) {
                member.start();
            }
        }
        cluster.awaitHealthy();
    }

    private void activateCorrectedJar(Bug bug) throws IOException, InterruptedException {
        int version = repaired.size() + 1;
        Path jar = settings.buggyJar(version + 1);
        cluster.distribute(jar, cluster.members, Violation.Check.REPAIR);
        cluster.operators.activate(jar, cluster.members);
        cluster.replaceActiveJar(settings.buggyJar(version), jar);
        load.allowSuspension(false);
        try (PbftClient client = cluster.operators.connect(0, settings.catchUpLimit())) {
            TypedClient service = new TypedClient(client, BuggyService.NAME);
            if (bug == Bug.STUCK_TIMER) {
                // The activation retries the endless timer, which can use up the timers' budget of this batch.
                service.call(new BuggyService.Read(bug));
            } else {
                // The dropped command can no longer execute, because its client has closed.
                service.call(new BuggyService.Increment(bug));
            }
            expectCount(service, bug, 1);
        }
    }

    /** The read is ordered, so a timer that is due fires before it. */
    private static void expectCount(TypedClient service, Bug bug, long expected) {
        long count = service.call(new BuggyService.Read(bug));
        if (count != expected) {
            throw new Violation(
                    Violation.Check.REPAIR,
                    "The counter of " + BuggyLoad.label(bug) + " is " + count + " instead of " + expected);
        }
    }

    private Set<String> findings() throws IOException {
        Set<String> findings = new HashSet<>();
        for (JsonNode finding : doctor(cluster.longLived())) {
            if (!TRIAL_FINDINGS.contains(finding.path("code").asText())) {
                findings.add(finding.path("what").asText());
            }
        }
        return findings;
    }

    private JsonNode doctor(Machine machine) throws IOException {
        Operators.Result result =
                cluster.sites.call(machine.site, () -> Operators.attempt("doctor --json --dir", machine.directory));
        String report = result.exit() == 1 ? result.out() : Operators.require("doctor", result);
        return new ObjectMapper().readTree(report).required("findings");
    }

    /** Runs a command at the replica's site, because it queries the replica over the loopback interface. */
    private String run(Machine machine, String command, Object... arguments) throws IOException {
        String output = Operators.require(
                command,
                cluster.sites.call(
                        machine.site,
                        () -> Operators.attempt(command, List.of(arguments), "--dir", machine.directory)));
        System.err.println(output);
        return output;
    }

    private void await(String claim, Poll.Condition condition) throws IOException, InterruptedException {
        cluster.await(Violation.Check.REPAIR, claim, condition);
    }

    String describe() {
        return repaired.size() + " repaired " + repaired;
    }
}

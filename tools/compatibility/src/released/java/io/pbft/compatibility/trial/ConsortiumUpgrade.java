package io.pbft.compatibility.trial;

import static io.pbft.compatibility.trial.UpgradeProcesses.BASE_PORT;
import static io.pbft.compatibility.trial.UpgradeProcesses.REPLICAS;
import static io.pbft.compatibility.trial.UpgradeProcesses.require;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Upgrades a consortium under load, one replica at a time. The release founds it with a ledger and a pinned jar. The
 * organizations set a budget while the builds are mixed, and then activate the next jar. Both builds audit the ledger, and
 * the organizations finally activate the features of the current build and a jar at that level.
 */
final class ConsortiumUpgrade {
    /** Contains both versions of the registry example, as release 0.5.0 built them. */
    private static final Path ARCHIVE = Path.of("tools/compatibility/releases/version-5.zip");

    /** Each organization runs the replica whose ID is its index. */
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");

    /** Replica 1 becomes the primary when replica 0 stops, so each build leads backups of the other build. */
    private static final List<Integer> UPGRADE_ORDER = List.of(1, 0, 2, 3);

    /** The newest level of the current build. */
    static final int FEATURE_LEVEL = 8;

    private static final long WAIT_SECONDS_MAX = 120;

    private final UpgradeProcesses processes;
    private final String released;
    private final String today;

    ConsortiumUpgrade(UpgradeProcesses processes) {
        this.processes = processes;
        this.released = processes.released;
        this.today = processes.today;
    }

    /** Runs the trial. {@code raiseLevel} is false if the released build already founds a cluster at the newest level. */
    void run(boolean raiseLevel) throws Exception {
        found();
        String grant = "client grant acme --service kv --service registry --prefix load/ --prefix asset/ --quota 1GiB";
        submit(released, propose(released, "grant", grant));
        pbft(released, "client add --dir @acme --name released");
        pbft(released, "client add --dir @acme --name today");
        String budget = propose(released, "budget", "ledger budget 1GiB");
        String activation = propose(released, "activation", "service activate @jars/registry-2.jar");
        processes.startLoad(file("acme"), "registry");
        step("four released replicas");
        for (int id : UPGRADE_ORDER) {
            processes.upgrade(id);
            if (id == 0) {
                // With two replicas of each build, every quorum needs both builds.
                submit(released, budget);
            }
            step("replica " + id + " replaced");
        }
        submit(today, activation);
        step("next jar activated");
        String call = "call --dir @acme --client 0 --service registry ";
        pbft(today, call + "{\"type\":\"Register\",\"id\":\"pledged\"}");
        pbft(today, call + "{\"type\":\"Pledge\",\"id\":\"pledged\",\"lender\":\"birch\"}");
        audit(awaitCommonState("upgraded.backup"));
        activateFeatures(raiseLevel);
    }

    /** Runs after the audit, because a released build cannot replay the ledger past the activation of a newer level. */
    private void activateFeatures(boolean raiseLevel) throws Exception {
        if (raiseLevel) {
            String features = propose(today, "features", "upgrade activate --latest");
            // The primary crashes directly before the activation, and must later catch up across it.
            int primary = (int) (number(status(0), "view") % REPLICAS);
            processes.kill(primary);
            submit(today, features);
            processes.step("feature level activated without replica " + primary);
            processes.restart(primary);
            step("replica " + primary + " restarted");
            String latest = pbft(today, "upgrade activate --latest --dry-run --json --dir @acme");
            require(field(latest, "upToDate").equals("true"), "the cluster lacks the newest level: " + latest);
        }
        submit(today, propose(today, "third", "service activate @jars/registry-3.jar"));
        step("jar activated at the newest level");
        processes.endLoad(file("acme"), 0);
        long seq = awaitCommonState("activated.backup");
        checkLedger(today, "ledger replay --service @jars --work-dir @.", 0, seq);
        System.out.println("Feature level " + FEATURE_LEVEL + " is active, and the ledger replays.");
    }

    private void found() throws Exception {
        Files.createDirectory(file("jars"));
        try (FileSystem archive = FileSystems.newFileSystem(ARCHIVE)) {
            for (String jar : List.of("jars/registry-1.jar", "jars/registry-2.jar")) {
                Files.copy(archive.getPath(jar), file(jar));
            }
        }
        Path third = Files.copy(file("jars/registry-2.jar"), file("jars/registry-3.jar"));
        try (FileSystem jar = FileSystems.newFileSystem(third)) {
            Path manifest = jar.getPath("META-INF/MANIFEST.MF");
            Files.writeString(manifest, Files.readString(manifest).replace("Service-Version: 2", "Service-Version: 3"));
        }
        for (int id = 0; id < REPLICAS; id++) {
            String org = FOUNDERS.get(id);
            String address = "127.0.0.1:" + (BASE_PORT + id);
            save(released, org + ".org", "org create --dir @" + org + " --name " + org + " --replica " + address);
        }
        save(
                released,
                "genesis",
                "genesis build --threshold 3 --parameter ledger=1 --service @jars/registry-1.jar"
                        + " @acme.org @birch.org @cedar.org @delta.org");
        String approvals = approve(released, "genesis", "genesis", FOUNDERS);
        for (String org : FOUNDERS) {
            pbft(released, "genesis install --dir @" + org + " @genesis" + approvals);
        }
        Files.copy(file("acme/cluster.json"), file("genesis.json"));
        for (int id = 0; id < REPLICAS; id++) {
            processes.startReplica(id, released, file(FOUNDERS.get(id)), "--service=" + file("jars"));
        }
        processes.awaitReplicas();
    }

    /** Proposes and approves a change, and returns the files to submit. */
    private String propose(String version, String name, String change) throws Exception {
        pbft(version, change + " --dir @acme --propose @" + name);
        for (String org : FOUNDERS.subList(0, 3)) {
            pbft(version, "config --dir @" + org);
        }
        return "@" + name + approve(version, "proposal", name, FOUNDERS.subList(0, 3));
    }

    private void submit(String version, String files) throws Exception {
        System.out.println(pbft(version, "proposal submit --dir @acme " + files));
    }

    /** Returns the files of the approvals as arguments, with a leading space. */
    private String approve(String version, String command, String subject, List<String> approvers) throws Exception {
        StringBuilder files = new StringBuilder();
        for (String org : approvers) {
            save(version, subject + "." + org, command + " approve --dir @" + org + " @" + subject);
            files.append(" @").append(subject).append('.').append(org);
        }
        return files.toString();
    }

    /** Lets the clients work until every replica has compared the resulting state with a stable checkpoint. */
    private void step(String what) throws Exception {
        processes.step(what);
        long executed = number(status(0), "lastExecuted");
        await(
                "reach a checkpoint after " + executed,
                all -> all.stream().allMatch(status -> number(status, "stableCheckpoint") >= executed));
    }

    /** Returns the sequence number at which all replicas have the same state and a complete ledger. */
    private long awaitCommonState(String backup) throws Exception {
        // A backup makes the replicas certify a head that covers the last operation.
        long seq = number(pbft(today, "backup @" + backup + " --dir @acme --id 0 --json"), "seq");
        await(
                "agree on the state at " + seq,
                all -> all.stream()
                        .allMatch(status -> number(status, "stableCheckpoint") >= seq
                                && number(status, "missingEntries") == 0
                                && field(status, "stateRoot").equals(field(all.get(0), "stateRoot"))));
        System.out.println("The states agree at sequence number " + seq + ".");
        return seq;
    }

    /**
     * Each build verifies one replica's ledger and replays a different one. The released build's replay shows that the upgraded
     * replicas have computed that release's results.
     */
    private void audit(long seq) throws Exception {
        for (int id = 0; id < REPLICAS; id++) {
            String command = id < 2 ? "ledger verify" : "ledger replay --service @jars --work-dir @.";
            checkLedger(id % 2 == 0 ? today : released, command, id, seq);
        }
        System.out.println("The ledger verifies and replays with both builds.");
    }

    private void checkLedger(String version, String command, int id, long seq) throws Exception {
        String ledger = " @" + FOUNDERS.get(id) + "/replica-" + id + "/ledger --genesis @genesis.json --json";
        String result = pbft(version, command + ledger);
        require(
                field(result, "verdict").equals("valid") && number(result, "seq") >= seq,
                "the ledger of replica " + id + " does not cover sequence number " + seq + ": " + result);
        System.out.println(result);
    }

    /** Waits for a condition on the statuses. A diverged replica would repair itself, so its counter must be checked too. */
    private void await(String goal, Predicate<List<String>> condition) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_SECONDS_MAX);
        while (true) {
            List<String> all = new ArrayList<>();
            for (int id = 0; id < REPLICAS; id++) {
                all.add(status(id));
                require(number(all.get(id), "CHECKPOINT_DIVERGED") == 0, "replica " + id + " diverged: see its log");
            }
            if (condition.test(all)) {
                return;
            }
            require(System.nanoTime() < end, "the replicas do not " + goal + ": " + all);
            Thread.sleep(100);
        }
    }

    private String status(int id) throws IOException {
        URI route = URI.create(processes.endpoint(id).orElseThrow() + "/status");
        try (InputStream in = route.toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static long number(String json, String name) {
        return Long.parseLong(field(json, name));
    }

    private static String field(String json, String name) {
        Matcher value = Pattern.compile("\"" + name + "\": ?\"?(\\w+)").matcher(json);
        require(value.find(), "the field " + name + " is missing in " + json);
        return value.group(1);
    }

    private void save(String version, String name, String line) throws Exception {
        Files.writeString(file(name), pbft(version, line));
    }

    /** Runs a command line in which {@code @NAME} is a file in the trial's directory. */
    private String pbft(String version, String line) throws Exception {
        return processes.command(
                version,
                Stream.of(line.split(" "))
                        .map(word ->
                                word.startsWith("@") ? file(word.substring(1)).toString() : word)
                        .toArray(String[]::new));
    }

    private Path file(String name) {
        return processes.work.resolve(name);
    }
}

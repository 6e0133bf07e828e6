package io.pbft.cli.governance;

import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;

import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.guest.TestImage;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.ServiceOptions;
import io.pbft.cli.service.TestJars;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;

/**
 * A cluster in this JVM, with a ledger and a pinned service, whose genesis is out of date. Fir has replaced Acme, so replica 0
 * and client 0 are gone and replica 5 is new. Proactive recovery has renewed the key of replica 2.
 */
final class ChangedConsortium implements AutoCloseable {
    /** The index of an organization is the ID of its replica. */
    private static final List<String> ORGS = List.of("acme", "birch", "cedar", "delta", "erie", "fir");

    private static final String[] APPROVERS = {"birch", "cedar", "delta"};

    /** The public files that a directory has when a command starts. */
    enum LocalFiles {
        CURRENT,
        GENESIS
    }

    private final Consortium orgs;
    private final Path shared;
    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", ORGS.size());
    private final Replicas replicas = new Replicas();
    private final List<Path> approvedGenesis = new ArrayList<>();

    ChangedConsortium(Path root) throws IOException {
        orgs = new Consortium(root);
        shared = Files.createDirectory(root.resolve("shared"));
    }

    void create() throws Exception {
        TestJars.pinned(shared.resolve("jars"), 2, "two");
        Files.write(shared.resolve("image.tar"), TestImage.tar());
        found(TestJars.pinned(shared.resolve("jars"), 1, "one"));
        addClient("expelled", 0, "--org acme --accept-risks");
        addClient("shop", 1, "--quota 64MiB --accept-risks");
        addClient("auditor", 2, "--observer");
        addClient("hoster", 3, "--prefix pbft/guests");
        pass(orgs.propose("birch", "service enable guest"));
        orgs.run("expelled", "put old/key old-value --receipt", shared.resolve("old.receipt"));
        orgs.run("shop", "call --service echo --encoding text hello");
        replaceAcme();
        renewKey();
        String reply = orgs.run("shop", "put new/key new-value --json");
        long seq = Json.parse(reply).required("seq").asLong();
        replicas.awaitExecuted(ORGS.indexOf("birch"), seq);
        orgs.run("birch", "backup", shared.resolve("backup"));
        orgs.run("birch", "config");
    }

    private void found(Path jar) throws Exception {
        List<String> founders = ORGS.subList(0, 5);
        List<Path> descriptors = new ArrayList<>();
        for (String org : founders) {
            descriptors.add(describe(org));
        }
        // Long timeouts prevent view changes on a loaded machine.
        String build = "genesis build --services kv,etcd,zookeeper --threshold 3 --parameter ledger=1"
                + " --parameter requestTimeoutMillis=10000" + " --parameter fairnessTimeoutMillis=20000 --service";
        Path genesis = Files.writeString(shared.resolve("genesis"), orgs.run("birch", build, jar, descriptors));
        approvedGenesis.add(genesis);
        for (String org : founders) {
            approvedGenesis.add(
                    Files.copy(orgs.approve("genesis", genesis, org).get(0), shared.resolve("genesis." + org)));
        }
        for (String org : founders) {
            orgs.run(org, "genesis install", approvedGenesis);
            start(org);
        }
        Files.copy(orgs.dir("birch").resolve("cluster.json"), shared.resolve("genesis.json"));
    }

    private Path describe(String org) throws Exception {
        return Files.copy(
                orgs.create(org, ports.get(ORGS.indexOf(org)), Consortium.Custody.FILE), shared.resolve(org + ".org"));
    }

    private void addClient(String name, int id, String options) throws Exception {
        orgs.run(name, "genesis install", approvedGenesis);
        String key = orgs.run(name, "key generate");
        orgs.pass(
                orgs.propose("birch", "client add --name " + name + " " + options + " --public-key " + key), APPROVERS);
        orgs.run(name, "key install client-" + id);
    }

    private void replaceAcme() throws Exception {
        orgs.run("fir", "genesis install", approvedGenesis);
        Path expulsion = orgs.propose("birch", "org expel acme --admit", describe("fir"));
        orgs.pass(expulsion, APPROVERS);
        orgs.run("fir", "org join", expulsion);
        start("fir");
        orgs.run("birch", "member wait");
        stop("acme");
        awaitReplicas();
    }

    private void renewKey() throws Exception {
        Path program = shared.resolve("jars/echo-1.jar");
        String digestLine = Digest.of(Files.readAllBytes(program)).toHex() + "  " + program + "\n";
        List<String> agents = new ArrayList<>();
        for (String org : ORGS.subList(1, ORGS.size())) {
            agents.add("--agent=" + ORGS.indexOf(org) + "=" + orgs.run(org, "recover init", agentOptions(org)));
            Files.writeString(orgs.home(org).resolve("agent/program.sha256"), digestLine);
        }
        pass(orgs.propose("birch", "recover enable --accept-risks --period 1s", agents.toArray()));
        stopForRecovery("cedar");
        orgs.run("cedar", "recover run --once --give-up-seconds 300 --start true --stop true", agentOptions("cedar"));
        start("cedar");
        awaitReplicas();
    }

    private List<Object> agentOptions(String org) {
        return List.of("--id", ORGS.indexOf(org), "--agent-dir", orgs.home(org).resolve("agent"));
    }

    /** Lets {@link #pass} accept the risks of a proposal if the command that created it did. */
    void recordAcceptance(Path proposal, String command) {
        orgs.recordAcceptance(proposal, command);
    }

    /** Approves and submits a proposal, and returns the output of the submission. */
    String pass(Path proposal) throws Exception {
        for (String approver : APPROVERS) {
            orgs.run(approver, "config");
        }
        String output = orgs.pass(proposal, APPROVERS);
        awaitReplicas();
        return output;
    }

    void start(String org) {
        ClusterDirectory directory = new ClusterDirectory(orgs.dir(org));
        ClusterConfig config = directory.readNewestConfig();
        ServiceOptions services =
                CommandLine.populateCommand(new ServiceOptions(), "--service=" + shared.resolve("jars"));
        int id = ORGS.indexOf(org);
        replicas.startWith(
                config, directory.path(), id, services.load(BuiltInServices.of(config)), ServerOptions.DEFAULT);
    }

    void stop(String org) {
        replicas.stop(ORGS.indexOf(org));
    }

    /** Stops a replica, and waits until its key is old enough for a renewal. */
    void stopForRecovery(String org) {
        stop(org);
        RecoveryPolicy policy =
                new ClusterDirectory(orgs.dir(org)).readNewestConfig().era().recovery();
        long earliest = policy.nextRenewalMillis(policy.agent(ORGS.indexOf(org)).orElseThrow());
        Eventually.holds("half a period passes", () -> System.currentTimeMillis() > earliest);
    }

    /** Updates Birch's directory, which supplies the current files, and waits until all replicas vote in its era. */
    void awaitReplicas() throws Exception {
        orgs.run("birch", "config");
        ClusterConfig current = new ClusterDirectory(orgs.dir("birch")).readNewestConfig();
        int peers = current.replicas().size() - 1;
        for (int id : current.era().members().ids()) {
            Eventually.holds("replica " + id + " votes", () -> {
                StatusResult result = StatusResult.query(new ClusterDirectory(orgs.dir(ORGS.get(id))), id);
                return result.isServing()
                        && result.requireStatus().era() == current.era().number()
                        && result.requireStatus().state().equals("NORMAL")
                        && result.requireStatus().connectedReplicas().size() >= peers
                        && result.requireStatus().transfer() == null;
            });
        }
    }

    Path shared() {
        return shared;
    }

    Path ledger() {
        return orgs.dir("birch").resolve("replica-1/ledger");
    }

    /** Returns a machine's directory, after discarding the configurations that earlier commands have stored in it. */
    Path prepare(String machine, LocalFiles files, Path scratch) throws IOException {
        Path dir = machine.endsWith("-host") ? orgs.dir(machine.replace("-host", "")) : scratch.resolve(machine);
        if (machine.equals("cedar-host")) {
            // After a recovery, the replica depends on the cluster.json that its agent wrote.
            return dir;
        }
        if (machine.endsWith("-next")) {
            if (!Files.exists(dir)) {
                copy(orgs.dir(machine.replace("-next", "")), "approval", Files.createDirectory(dir));
            }
            return dir;
        }
        if (!Files.exists(dir)) {
            Files.createDirectory(dir);
            copy(orgs.dir(machine), "{operator,approval,descriptor,client-*}", dir);
        }
        for (Path file : list(dir, "*.json")) {
            Files.delete(file);
        }
        if (files == LocalFiles.CURRENT) {
            copy(orgs.dir("birch"), "{cluster,last-config}.json", dir);
        } else {
            Files.copy(shared.resolve("genesis.json"), dir.resolve("cluster.json"));
        }
        return dir;
    }

    private static void copy(Path from, String glob, Path to) throws IOException {
        for (Path file : list(from, glob)) {
            copy(file, "*", Files.copy(file, to.resolve(file.getFileName()), COPY_ATTRIBUTES));
        }
    }

    static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> found = new ArrayList<>();
        if (Files.isDirectory(directory)) {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, glob)) {
                files.forEach(found::add);
            }
        }
        return found;
    }

    @Override
    public void close() {
        replicas.stopAll();
    }
}

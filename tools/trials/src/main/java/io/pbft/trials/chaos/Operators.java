package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.Programs;
import io.pbft.cli.Main;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.RecoveryPolicy;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Governs the cluster with the commands that its organizations would type. The commands run in this JVM. */
final class Operators {
    static final int CLIENTS = 3;
    private static final int THRESHOLD = 3;
    private static final int CHECKSUM_BYTES = 4;
    private static final Pattern REPLICA_ID = Pattern.compile("--id (\\d+)");

    private final Settings settings;
    private final List<Machine> members;
    private final List<Path> genesisApprovals = new ArrayList<>();
    private int files;
    private boolean pastGenesis;

    /** @param members the current members, which the caller keeps up to date */
    Operators(Settings settings, List<Machine> members) {
        this.settings = settings;
        this.members = members;
    }

    /** The exit code and output of a command. */
    record Result(int exit, String out, String err) {}

    /** Runs a command. Its words are separated by spaces, and lists among the arguments are expanded. */
    static Result attempt(String command, Object... arguments) {
        String[] words = Stream.concat(Stream.of(command.split(" ", -1)), Stream.of(arguments))
                .flatMap(Operators::expand)
                .toArray(String[]::new);
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        System.err.println(Instant.now() + " pbft " + String.join(" ", words));
        int exit = Main.run(new PrintWriter(out, true), new PrintWriter(err, true), words);
        if (exit != 0) {
            System.err.println("exit code " + exit + "\n" + out + err);
        }
        return new Result(exit, out.toString().strip(), err.toString().strip());
    }

    private static String run(Path directory, String command, Object... arguments) {
        return require(command, attempt(command, List.of(arguments), "--dir", directory));
    }

    private static Stream<String> expand(Object word) {
        return word instanceof List<?> list ? list.stream().flatMap(Operators::expand) : Stream.of(word.toString());
    }

    static String require(String command, Result result) {
        if (result.exit() != 0) {
            throw new Violation(
                    Violation.Check.COMMAND, "pbft " + command + " exited with " + result.exit() + ": " + result.err());
        }
        return result.out();
    }

    private Path genesis() {
        return settings.work().resolve("genesis");
    }

    /** Installs the genesis for an auditor, and returns the resulting configuration file. */
    Path genesisForAudit() {
        Path auditor = settings.work().resolve("auditor-" + files++);
        installGenesis(auditor);
        return new ClusterDirectory(auditor).configFile();
    }

    Path clientDirectory(int client) {
        return settings.work().resolve("client-" + client);
    }

    PbftClient connect(int client, Duration deadline) {
        return PbftClient.connect(
                ClientConfig.fromDirectory(clientDirectory(client), client).withDeadline(deadline));
    }

    void found() throws IOException {
        List<Path> descriptors = new ArrayList<>();
        for (Machine founder : members) {
            descriptors.add(createOrganization(founder));
        }
        int interval = settings.schedule().checkpointInterval;
        // A small event log reaches its limit before the growth check starts.
        String build = "genesis build --accept-risks --services kv,etcd --threshold " + THRESHOLD
                + " --parameter ledger=1 --parameter eventBytesMax=1048576" + " --parameter checkpointInterval="
                + interval + " --parameter window=" + 4 * interval;
        List<?> jars =
                settings.genesisJars().stream().map(settings::serviceOption).toList();
        String block = require(build, attempt(build, descriptors, jars));
        Files.writeString(genesis(), settings.raiseLevel() ? atPreviousLevel(block) : block);
        for (Machine founder : members) {
            genesisApprovals.add(mail(run(founder.directory, "genesis approve --accept-risks", genesis())));
        }
        members.forEach(founder -> installGenesis(founder.directory));
    }

    /** Returns the genesis that an earlier release would have built. The last byte of the cluster ID is the first level. */
    private static String atPreviousLevel(String block) throws IOException {
        Bytes bytes = Bytes.fromHex(block.replaceAll("-----.*-----|\\s", ""));
        String json = bytes.slice(0, bytes.size() - CHECKSUM_BYTES).toUtf8();
        String id = new ObjectMapper().readTree(json).required("clusterId").asText();
        String level = HexFormat.of().toHexDigits((byte) (FeatureLevel.NEWEST - 1));
        Bytes content = Bytes.utf8(json.replace(id, id.substring(0, id.length() - level.length()) + level));
        Bytes checksum = Digest.ofBoth(Bytes.utf8("GENESIS"), content).toBytes().slice(0, CHECKSUM_BYTES);
        return "BEGIN PBFT GENESIS " + content.concat(checksum).toHex() + " END PBFT GENESIS";
    }

    /** Registers a client that has only the genesis, so it must follow every later change by itself. */
    void addClient(int client, String... options) throws IOException {
        Path directory = clientDirectory(client);
        installGenesis(directory);
        // An expelled organization loses its clients, and no episode expels the oldest one.
        Path key = mail(run(directory, "key generate"));
        pass(members, "client add --org", members.get(0).name, "--public-key", key, List.of(options));
        run(directory, "key install client-" + client);
    }

    /** Passes the admission of an organization, which replaces {@code leaving} if present. Its replica can then start. */
    void admit(Machine newcomer, Optional<Machine> leaving) throws IOException {
        installGenesis(newcomer.directory);
        Path descriptor = createOrganization(newcomer);
        Path proposal = leaving.isPresent()
                ? pass(without(leaving.get()), "org expel", leaving.get().name, "--admit", descriptor)
                : pass(members, "org admit", descriptor);
        pastGenesis = true;
        String instruction = run(newcomer.directory, "org join", proposal);
        Matcher id = REPLICA_ID.matcher(instruction);
        if (!id.find()) {
            throw new IOException("Cannot find the ID of the new replica in: " + instruction);
        }
        newcomer.setId(Integer.parseInt(id.group(1)));
    }

    void awaitAdmission() {
        run(
                members.get(0).directory,
                "member wait --seconds",
                settings.catchUpLimit().toSeconds());
    }

    void expel(Machine leaving) throws IOException {
        pass(without(leaving), "org expel", leaving.name);
        pastGenesis = true;
    }

    void tryJar(Path jar, Machine reviewer) {
        List<Object> history = List.of("--ledger", reviewer.folder().ledger(), "--genesis", genesisForAudit());
        require(
                "service try",
                attempt("service try", jar, history, "--service", settings.jars(), "--work-dir", settings.work()));
    }

    void activate(Path jar, List<Machine> organizations) throws IOException {
        pass(organizations, "service activate", jar);
    }

    void raiseLevel(List<Machine> organizations) throws IOException {
        pass(organizations, "upgrade activate --service", FeatureLevel.SERVICE + "=" + FeatureLevel.NEWEST);
    }

    void registerAgents(List<Machine> machines) throws IOException {
        if (!settings.schedule().needsRecoveryAgents()) {
            return;
        }
        List<String> agents = new ArrayList<>();
        for (Machine machine : machines) {
            update(machine);
            agents.add("--agent=" + machine.id() + "=" + run(machine.directory, "recover init", agentOptions(machine)));
            Files.writeString(
                    machine.agentDirectory.resolve("program.sha256"),
                    Programs.run("sha256sum", settings.launcher()) + "\n");
        }
        pass(members, "recover enable --period 2s", agents);
        pastGenesis = true;
    }

    /** Runs the recovery agent once. It stops the replica, and the caller starts it again. */
    void recover(Machine machine) throws InterruptedException {
        Path peer = without(machine).get(0).directory;
        run(peer, "config");
        // After a clock step, the agreed time of the agent's registration can be in the future.
        RecoveryPolicy policy =
                new ClusterDirectory(peer).readNewestConfig().era().recovery();
        long earliest = policy.nextRenewalMillis(policy.agent(machine.id()).orElseThrow());
        Thread.sleep(Math.max(0, earliest + 1 - System.currentTimeMillis()));
        long pid = machine.server.pid();
        String stop = machine.server.isAlive()
                ? "kill " + pid + "; while kill -0 " + pid + "; do sleep 0.05; done 2> /dev/null"
                : "true";
        machine.server.allowExit();
        run(
                machine.directory,
                "recover run --once --give-up-seconds 60 --start true --stop",
                stop,
                agentOptions(machine));
    }

    /** Returns whether a stopped replica has lost votes, so that it must start with {@code --rejoin}. */
    static boolean mustRejoin(Machine machine) throws IOException {
        Result result = attempt("inspect --json --dir", machine.directory, "--id", machine.id());
        String report = result.exit() == 1 ? result.out() : require("inspect", result);
        return new ObjectMapper().readTree(report).required("promisesLost").asBoolean();
    }

    private static List<Object> agentOptions(Machine machine) {
        return List.of("--id", machine.id(), "--agent-dir", machine.agentDirectory);
    }

    List<Machine> without(Machine machine) {
        return members.stream().filter(member -> !member.equals(machine)).toList();
    }

    private Path createOrganization(Machine machine) throws IOException {
        return mail(run(
                machine.directory,
                "org create --name",
                machine.name,
                "--replica",
                machine.address + ":" + Machine.PORT));
    }

    /** Brings an organization's {@code cluster.json} up to date. */
    private void update(Machine machine) {
        if (pastGenesis) {
            run(machine.directory, "config");
        }
    }

    private void installGenesis(Path directory) {
        run(directory, "genesis install", genesis(), genesisApprovals);
    }

    /**
     * Proposes a change, collects the approvals of the newest organizations, and submits it. The trial accepts the risks,
     * because it activates faulty jars and removes members during faults on purpose.
     */
    private Path pass(List<Machine> organizations, String command, Object... arguments) throws IOException {
        List<Machine> approvers = approvers(organizations);
        approvers.forEach(this::update);
        Path proposal = newMail();
        run(approvers.get(0).directory, command, List.of(arguments), "--accept-risks", "--propose", proposal);
        List<Path> approvals = new ArrayList<>();
        for (Machine approver : approvers) {
            approvals.add(mail(run(approver.directory, "proposal approve --accept-risks", proposal)));
        }
        run(approvers.get(0).directory, "proposal submit --accept-risks", proposal, approvals);
        return proposal;
    }

    static List<Machine> approvers(List<Machine> organizations) {
        return organizations.subList(organizations.size() - THRESHOLD, organizations.size());
    }

    Path newMail() {
        return settings.work().resolve("mail-" + files++);
    }

    Path mail(String text) throws IOException {
        return Files.writeString(newMail(), text + "\n");
    }
}

package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plays the life of a cluster that several organizations govern, on real processes. The replicas' clocks start six days in
 * the past. Acme has replica 0, which is the primary after each proposal that starts an era.
 */
@Tag("long")
class OrganizationsIT {
    private static final String[] FOUNDERS = {"acme", "birch", "cedar", "delta"};
    private static final ObjectMapper JSON = new ObjectMapper();

    @TempDir
    private Path temp;

    private Consortium orgs;
    private Path serviceJar;
    private Path genesis;
    private List<Path> genesisApprovals;
    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 10);

    /** A service with timers and two versions. The test copies this class into a jar. */
    public static final class RegistryProvider implements ServiceProvider {
        @Override
        public String name() {
            return "registry";
        }

        @Override
        public StateMachine create() {
            return Timers.over(
                    Releases.of("registry", 1, new KvStateMachine()).with(2, new KvStateMachine(), state -> {}));
        }
    }

    @Test
    @Timeout(1_200)
    void organizationsFoundGovernAndAdoptClusters() throws Exception {
        for (String program : List.of("faketime", "ssh-agent", "softhsm2-util", "pkcs11-tool")) {
            assumeTrue(
                    new ProcessBuilder("/bin/sh", "-c", "command -v " + program)
                                    .start()
                                    .waitFor()
                            == 0,
                    program + " is not installed");
        }
        serviceJar = writeServiceJar();
        try (Consortium consortium = new Consortium(temp.resolve("founded"))) {
            orgs = consortium;
            foundCluster();
            approveDaysApartWhileKeysChange();
            int acmeClient = addClient("acme");
            int birchClient = addClient("birch");
            reachQuota(acmeClient, birchClient);
            admitRotateAndActivate();
            expelByzantinePrimary(acmeClient, birchClient);
            orgs.close();
            orgs.assertPrivateKeysStayedHome();
        }
        try (Consortium consortium = new Consortium(temp.resolve("adopted"))) {
            orgs = consortium;
            adoptCharterInReleasedCluster();
        }
    }

    private void foundCluster() throws Exception {
        List<Path> descriptors = new ArrayList<>(List.of(
                orgs.create("acme", ports.get(0), Consortium.Custody.FILE),
                orgs.create("birch", ports.get(1), Consortium.Custody.SSH_AGENT),
                orgs.create("cedar", ports.get(2), Consortium.Custody.SOFT_HSM),
                orgs.create("delta", ports.get(3), Consortium.Custody.FILE)));
        Set<String> built = new HashSet<>();
        genesisApprovals = new ArrayList<>();
        for (String org : FOUNDERS) {
            Collections.rotate(descriptors, 1);
            // Long timeouts keep a loaded machine from replacing the primary that the story needs.
            String text = orgs.run(
                    org,
                    "genesis build --threshold 3 --services embedded --parameter requestTimeoutMillis=10000 --parameter"
                            + " fairnessTimeoutMillis=20000" + " --parameter disconnectedTimeoutMillis=10000",
                    descriptors);
            built.add(text);
            genesis = orgs.mail(text);
            genesisApprovals.addAll(orgs.approve("genesis", genesis, org));
        }
        assertThat(built).hasSize(1);
        List<String> agents = new ArrayList<>();
        for (int id = 0; id < FOUNDERS.length; id++) {
            orgs.run(FOUNDERS[id], "genesis install", genesis, genesisApprovals);
            agents.add("--agent=" + id + "=" + orgs.run(FOUNDERS[id], "recover init", agentOptions(id)));
            orgs.shell(FOUNDERS[id], "sha256sum '" + serviceJar + "' > agent/program.sha256");
        }
        orgs.recordPrivateKeys();
        orgs.setClocks(-6);
        for (int id = 0; id < FOUNDERS.length; id++) {
            start(FOUNDERS[id], id);
        }
        awaitServing(FOUNDERS);
        orgs.pass(orgs.propose("acme", "recover enable", agents.toArray()), "acme", "birch", "delta");
    }

    private void approveDaysApartWhileKeysChange() throws Exception {
        Path change = orgs.propose("acme", "params set sessionsPerClient=32");
        Path expiring = orgs.propose("acme", "limit 1MiB --valid-days 1");
        List<Path> expiringApprovals = orgs.approve("proposal", expiring, "acme", "birch", "delta");
        List<Path> approvals = orgs.approve("proposal", change, "acme");

        advanceClocks(-3);
        recover(0);
        approvals.addAll(orgs.approve("proposal", change, "birch"));

        advanceClocks(0);
        recover(3);
        JsonNode before = config("delta");
        assertThat(before.path("era").asInt()).isEqualTo(3);
        assertThat(submitFails(change, approvals)).contains("too few approvals");
        assertThat(submitFails(change, List.of(approvals.get(0), approvals.get(1), approvals.get(0))))
                .contains("too few approvals", "but has 2");
        assertThat(submitFails(expiring, expiringApprovals)).contains("expired");
        assertThat(submitFails(change, expiringApprovals)).contains("approves something other than");
        assertThat(submitFails(change, List.of(approvals.get(0), approvals.get(1), foreignApproval(change))))
                .contains("foreign approval");
        assertThat(orgs.fail("delta", "params set sessionsPerClient=32")).contains("Add --propose FILE");
        assertThat(config("delta")).isEqualTo(before);

        Path competing = orgs.propose("delta", "org threshold 2 --accept-risks");
        List<Path> competingApprovals = orgs.approve("proposal", competing, "acme", "birch", "delta");
        assertThat(orgs.run("cedar", "proposal show", change))
                .containsPattern("sessionsPerClient\\s+before +16\\s+after +32");
        approvals.addAll(orgs.approve("proposal", change, "cedar"));
        orgs.run("delta", "proposal submit", change, approvals);
        assertThat(submitFails(competing, competingApprovals)).contains("stale");
        assertThat(config("delta").path("charter").path("threshold").asInt()).isEqualTo(3);
        assertThat(new ClusterDirectory(orgs.dir("delta"))
                        .readNewestConfig()
                        .parameters()
                        .sessionsPerClient())
                .isEqualTo(32);
    }

    /** Registers a client whose machine has only the genesis and its own key. */
    private int addClient(String org) throws Exception {
        List<Object> machine = List.of("--dir", orgs.home(org).resolve("client"));
        orgs.run(org, "genesis install", genesis, genesisApprovals, machine);
        String key = orgs.run(org, "key generate", machine);
        Path proposal = orgs.propose(org, "client add --quota 4KiB --prefix " + org + "/ --public-key " + key);
        updateDirectories("acme", "birch", "delta");
        List<Path> approvals = orgs.approve("proposal", proposal, "acme", "birch", "delta");
        int id = JSON.readTree(orgs.run(org, "proposal submit --json", proposal, approvals))
                .path("addedClients")
                .get(0)
                .asInt();
        assertThat(submitFails(proposal, approvals)).contains("already");
        orgs.run(org, "key install client-" + id, machine);
        return id;
    }

    private void reachQuota(int acmeClient, int birchClient) throws Exception {
        String value = "x".repeat(3_000);
        orgs.run("acme", "put acme/a " + value, client("acme", acmeClient));
        assertThat(orgs.fail("acme", "put acme/b " + value, client("acme", acmeClient)))
                .contains("storage quota is exceeded");
        orgs.run("birch", "put birch/a " + value, client("birch", birchClient));
        orgs.fail("acme", "delete birch/a", client("acme", acmeClient));
        orgs.run("acme", "delete acme/a", client("acme", acmeClient));
        orgs.run("acme", "put acme/b " + value, client("acme", acmeClient));
        assertThat(orgs.run("cedar", "config")).contains("quota of client-" + acmeClient + ": 4096 bytes");
    }

    private void admitRotateAndActivate() throws Exception {
        orgs.run("erie", "genesis install", genesis, genesisApprovals);
        Path admission = orgs.propose("birch", "org admit", orgs.create("erie", ports.get(4), Consortium.Custody.FILE));
        orgs.pass(admission, "birch", "cedar", "delta");
        assertThat(orgs.run("cedar", "config")).contains("Admit the organization erie");
        orgs.run("erie", "org join", admission);
        start("erie", 4);
        assertThat(orgs.run("birch", "member wait --seconds 300")).contains("[0, 1, 2, 3, 4]");

        updateDirectories("acme", "cedar", "delta", "erie");
        orgs.pass(orgs.propose("erie", "org threshold 4"), "erie", "birch", "cedar");

        start("acme", 0, "--byzantine", "lie-reply", "--i-know-this-is-a-test");
        awaitServing("acme");
        orgs.recordPrivateKeys();
        updateDirectories("acme", "cedar", "delta");
        Path rotation = orgs.propose("delta", "org rotate delta --approval-key " + orgs.run("delta", "key generate"));
        orgs.pass(rotation, "delta", "acme", "cedar", "erie");

        updateDirectories("acme", "birch", "cedar", "erie");
        awaitReady("acme");
        Path activation = orgs.propose("delta", "upgrade activate --service registry=2");
        assertThat(orgs.fail("delta", "proposal approve", activation)).contains("not a current approval key");
        assertThat(orgs.run("delta", "key install")).isEqualTo("approval");
        orgs.pass(activation, "delta", "acme", "cedar", "erie");
        assertThat(orgs.fail("delta", "upgrade activate --service registry=2 --propose", orgs.newMail()))
                .contains("already active");
    }

    private void expelByzantinePrimary(int acmeClient, int birchClient) throws Exception {
        try (PbftClient acme = connect("acme", acmeClient);
                PbftClient birch = connect("birch", birchClient)) {
            setTimer(acme, "acme/timer", 1);
            setTimer(acme, "acme/later", 100);
            setTimer(birch, "birch/timer", 1);
            Path expulsion = orgs.propose("cedar", "org expel acme --threshold 3");
            List<Path> approvals = orgs.approve("proposal", expulsion, "birch", "cedar", "delta", "erie");
            assertThat(JSON.readTree(orgs.run("delta", "status --json"))
                            .at("/replicas/0/role")
                            .asText())
                    .isEqualTo("primary");

            orgs.run("birch", "proposal submit", expulsion, approvals);

            assertThat(config("birch").path("charter").path("organizations").findValuesAsText("name"))
                    .containsExactly("birch", "cedar", "delta", "erie");
            assertThat(new KvClient(birch).get(Bytes.utf8("birch/a"))).isPresent();
            orgs.fail("acme", "put acme/c x --timeout 2", client("acme", acmeClient));
            assertThat(orgs.fail("acme", "recover run --once --stop true --start true", agentOptions(0)))
                    .containsPattern("not registered|no fault margin");

            assertThat(new ClusterDirectory(orgs.dir("birch"))
                            .readNewestConfig()
                            .era()
                            .recovery()
                            .agent(0))
                    .isEmpty();

            int auditor = addAuditor();
            assertThat(orgs.attempt("erie", "doctor").out()).contains("The cluster is available");
            orgs.setClocks(2);
            Eventually.holds("the timer of a remaining client fires", () -> hasRegistryKey(birch, "birch/timer"));
            try (PbftClient reader = connect("erie", auditor)) {
                assertThat(hasRegistryKey(reader, "acme/timer")).isFalse();
                assertThat(new KvClient(reader).get(Bytes.utf8("acme/c"))).isEmpty();
            }
        }
        assertThat(orgs.run("cedar", "config")).containsPattern("client-" + acmeClient + " .*revoked");
        assertThat(orgs.run("cedar", "timer cancel " + acmeClient)).contains("Cancelled 1 timer");
        assertThat(orgs.fail("cedar", "timer cancel " + birchClient)).contains("Add --propose FILE");
        assertThat(orgs.run("birch", "client revoke " + birchClient, orgs.keyOptions("birch")))
                .contains("is revoked");
    }

    private int addAuditor() throws Exception {
        List<Object> machine = List.of("--dir", orgs.home("erie").resolve("client"));
        orgs.run("erie", "genesis install", genesis, genesisApprovals, machine);
        updateDirectories("delta");
        orgs.pass(
                orgs.propose(
                        "erie",
                        "client add --read-only --accept-risks --public-key "
                                + orgs.run("erie", "key generate", machine)),
                "erie",
                "birch",
                "delta");
        orgs.run("erie", "key install client-2", machine);
        assertThat(orgs.fail("delta", "client revoke 2")).contains("Add --propose FILE");
        orgs.run("erie", "status", machine);
        Path backup = orgs.newMail();
        orgs.run("delta", "backup", backup);
        assertThat(CommandRun.of("verify", "--config", orgs.home("erie").resolve("client/cluster.json"), backup)
                        .exit())
                .isZero();
        return 2;
    }

    /** Release 0.3.0 wrote this cluster. It has the replicas 0, 1, 2 and 4, the clients 0 to 2, and a revoked client 3. */
    private void adoptCharterInReleasedCluster() throws Exception {
        orgs.setClocks(0);
        ReleasedArchive.unpack("/version-3.zip", orgs.home("admin"));
        Path dir = Files.move(orgs.home("admin").resolve("c"), orgs.dir("admin"));
        Files.copy(
                dir.resolve("replica-4/cluster.era.json"),
                dir.resolve("cluster.json"),
                StandardCopyOption.REPLACE_EXISTING);
        ReleasedArchive.movePorts(dir, 28_300, ports.subList(5, 10));
        List<Path> descriptors = new ArrayList<>();
        for (int id : List.of(0, 1, 2, 4)) {
            String org = FOUNDERS[descriptors.size()];
            orgs.start(org, dir, id);
            descriptors.add(orgs.create(org, ports.get(5 + id), Consortium.Custody.FILE));
        }
        awaitServing(FOUNDERS);
        CommandRun preview = orgs.attempt("admin", "org adopt --threshold 3", descriptors);
        assertThat(preview.out()).as(preview.err()).contains("The administrators' keys stop working");
        assertThat(config("admin").has("charter")).isFalse();
        assertThat(orgs.fail("admin", "org adopt --threshold 1 --strict --confirm", descriptors))
                .contains("can approve a change alone", "--accept-risks");
        orgs.run("admin", "org adopt --threshold 3 --strict --confirm", descriptors);
        for (String org : FOUNDERS) {
            Files.copy(dir.resolve("cluster.json"), orgs.dir(org).resolve("cluster.json"));
            assertThat(orgs.run(org, "config")).contains("a change needs 3 approvals");
        }
        assertThat(orgs.fail("admin", "client add")).contains("Add --propose FILE");
        orgs.pass(orgs.propose("acme", "client revoke 1"), "acme", "birch", "cedar");
        assertThat(orgs.run("delta", "config")).containsPattern("client-1 .*revoked");
        assertThat(orgs.run("admin", "incr visits")).isEqualTo("42");
    }

    private void start(String org, int id, Object... options) throws IOException {
        orgs.start(
                org,
                orgs.dir(org),
                id,
                Stream.concat(Stream.of("--service", serviceJar), Stream.of(options))
                        .toArray());
    }

    private void awaitServing(String... names) throws Exception {
        for (String name : names) {
            orgs.replica(name).awaitErr(line -> line.contains(" serves"));
        }
    }

    private void awaitReady(String org) {
        int id = List.of(FOUNDERS).indexOf(org);
        Eventually.holds("the replica of " + org + " votes", () -> {
            StatusResult result = StatusResult.query(new ClusterDirectory(orgs.dir(org)), id);
            return result.isServing()
                    && result.requireStatus().state().equals("NORMAL")
                    && result.requireStatus().transfer() == null;
        });
    }

    /** Waits until every founder's replica has the new time, because libfaketime caches the offset for a second or two. */
    private void advanceClocks(int daysFromNow) throws IOException {
        orgs.setClocks(daysFromNow);
        long millis =
                Instant.now().plus(Duration.ofDays(daysFromNow).minusHours(1)).toEpochMilli();
        for (int id = 0; id < FOUNDERS.length; id++) {
            int port = AdminEndpoint.readAddress(
                            ReplicaFolder.of(orgs.dir(FOUNDERS[id]), id).admin())
                    .port();
            Eventually.holds("the clock of replica " + id + " advances", () -> httpDateMillis(port) > millis);
        }
    }

    private static long httpDateMillis(int port) {
        try {
            URI status = URI.create("http://127.0.0.1:" + port + "/status");
            var connection = (HttpURLConnection) status.toURL().openConnection();
            long millis = connection.getDate();
            connection.disconnect();
            return millis;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<Object> agentOptions(int id) {
        return List.of("--id", id, "--agent-dir", orgs.home(FOUNDERS[id]).resolve("agent"));
    }

    /** Runs a founder's recovery agent once. The test takes the place of the service manager that starts the replica. */
    private void recover(int id) throws Exception {
        String org = FOUNDERS[id];
        long pid = orgs.replica(org).handle().pid();
        String stop = "kill " + pid + "; while kill -0 " + pid + "; do sleep 0.05; done 2> /dev/null";
        orgs.run(org, "recover run --once --give-up-seconds 300 --start true --stop", stop, agentOptions(id));
        start(org, id);
        awaitServing(org);
        awaitReady(org);
    }

    private void updateDirectories(String... names) throws Exception {
        for (String name : names) {
            config(name);
        }
    }

    private JsonNode config(String org) throws Exception {
        return JSON.readTree(orgs.run(org, "config --json"));
    }

    private String submitFails(Path proposal, List<Path> approvals) throws Exception {
        return orgs.fail("delta", "proposal submit", proposal, approvals);
    }

    private Path foreignApproval(Path file) throws IOException {
        Proposal proposal = TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
        Approval approval = proposal.approve(new Ed25519().signer(Ed25519.newPrivateKey(new SecureRandom())));
        return orgs.mail(Documents.approval(proposal.signingPayload(), approval).format());
    }

    private List<Object> client(String org, int id) {
        return List.of("--dir", orgs.home(org).resolve("client"), "--client", id);
    }

    private PbftClient connect(String org, int id) {
        ClientConfig config = ClientConfig.fromDirectory(orgs.home(org).resolve("client"), id);
        assertThat(config.cluster().era().number())
                .as("the client has only the genesis")
                .isZero();
        return PbftClient.connect(config.withDeadline(Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS)));
    }

    private static void setTimer(PbftClient client, String key, int days) {
        Bytes put = new KvOperation.Put(Bytes.utf8(key), Bytes.utf8("fired")).encode();
        new ServiceClient<>(client, Timer.SERVICE.named("registry"))
                .call(new Timer.Set(key, Duration.ofDays(days), put));
    }

    private static boolean hasRegistryKey(PbftClient client, String key) {
        Bytes get = Service.prefix("registry").concat(new KvOperation.Get(Bytes.utf8(key)).encode());
        return client.call(get).result().toUtf8().contains("fired");
    }

    private Path writeServiceJar() throws IOException {
        Path jar = temp.resolve("registry.jar");
        String name = RegistryProvider.class.getName();
        String entry = name.replace('.', '/') + ".class";
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar));
                InputStream in = RegistryProvider.class.getResourceAsStream("/" + entry)) {
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(name.getBytes(StandardCharsets.UTF_8));
            out.putNextEntry(new ZipEntry(entry));
            in.transferTo(out);
        }
        return jar;
    }
}

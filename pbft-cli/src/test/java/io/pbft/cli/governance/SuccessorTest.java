package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.ledger.LedgerOptions;
import io.pbft.cli.released.ObserverProcess;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.TestJars;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.Timers;
import io.pbft.support.text.Json;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Continues a cluster that release 0.4.0 left behind, without its member Delta. The directories of a successor have the
 * name of their organization, followed by the successor's number.
 */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class SuccessorTest {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar");
    private static final List<String> OWNERS = List.of("acme", "acme", "birch", "cedar", "birch");

    private final Iterator<Integer> ports = FreePorts.reserveOn("127.0.0.1", 12).iterator();

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Consortium orgs;
    private Path old;
    private Path jars;
    private Path backup;
    private Path oldGenesis;
    private Path genesis;
    private final List<String> otherBackups = new ArrayList<>();
    private List<Object> buildOptions = List.of();
    private int generation = 1;
    private UnaryOperator<StateMachine> layer = machine -> machine;

    @BeforeEach
    void unpack() throws IOException {
        orgs = new Consortium(temp);
        old = temp.resolve("old");
        ReleasedArchive.unpack("/version-4.zip", old);
        jars = Files.createDirectory(temp.resolve("jars"));
        backup = old.resolve("cluster.backup");
        oldGenesis = old.resolve("genesis.json");
    }

    @Test
    void clientsContinueAndAnAuditorConnectsTheLedgers() throws Exception {
        found();
        startAll();
        assertThat(orgs.run("shop1", "get birch/greeting")).isEqualTo("hello-gamma");
        // Replica 3 was installed without the backup, and the quorum now needs its votes.
        replicas.stop(1);
        Path receipt = orgs.newMail();
        orgs.run("shop1", "put birch/greeting continued --receipt", receipt);
        orgs.fail("shop1", "put acme/greeting forbidden");
        assertThat(orgs.run("acme1", "config")).contains("owned by birch", "1048576");
        assertThat(orgs.fail("acme1", "org admit", old.resolve("delta/descriptor"), "--propose", orgs.newMail()))
                .contains("is or was already in use");
        Path returning = orgs.mail(orgs.run("delta1", "org create --name delta"));
        assertThat(orgs.run("acme1", "org admit", returning, "--propose", orgs.newMail()))
                .contains("see delta as delta.2");
        assertThat(ClusterConfig.read(genesis, new Ed25519()).parameters().sessionWindow())
                .isEqualTo(2_048);
        assertThat(orgs.fail(
                        "acme1",
                        "proposal submit",
                        old.resolve("mail/open"),
                        FOUNDERS.stream()
                                .map(org -> old.resolve("mail/open." + org))
                                .toList()))
                .contains("foreign proposal");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        assertThat(CommandRun.of("verify", "--config", genesis, receipt).exit()).isZero();
        assertThat(CommandRun.of("verify", "--config", genesis, old.resolve("era-0.receipt"))
                        .exit())
                .isNotZero();

        Path oldLedger = old.resolve("acme/replica-0/ledger");
        try (ObserverProcess observer = new ObserverProcess()) {
            observer.start(
                    temp.resolve("observer"),
                    genesis,
                    "--client=1",
                    "--key=" + old.resolve("auditor/client-1/key.pem"),
                    "--predecessor-backup=" + backup,
                    "--predecessor-ledger=" + oldLedger,
                    "--predecessor-genesis=" + oldGenesis);
            assertThat(observer.get("/status").path("predecessor").asText()).contains("in era 1");
            Path proof = orgs.newMail();
            TestToken.pass("ledger", "prove", observer.url(), "--key", "birch/0001", "--out", proof, "--accept-risks");
            assertThat(CommandRun.of("verify", "--config", genesis, proof).out())
                    .contains("gamma-1");
            orgs.shell(
                    "acme1",
                    "! command -v python3 || python3 -B '"
                            + Path.of("../examples/verify_ledger.py").toAbsolutePath() + "' '" + genesis + "' '" + proof
                            + "'");
        }
        replicas.stopAll();
        assertThat(audit("verify", oldLedger).out()).contains("The ledger is valid", "acme, birch, cedar approved");
        assertThat(audit("replay", oldLedger).err()).contains("--predecessor-backup");
        assertThat(audit("replay", oldLedger, "--predecessor-backup", backup).out())
                .contains("All outcomes match", "The old ledger contains that head");
        assertThat(audit("verify", ledger()).err()).contains("cannot confirm the predecessor");

        ObjectNode unapproved = Json.parse(Files.readString(genesis));
        unapproved.withObjectProperty("predecessor").remove("approvals");
        Files.writeString(genesis, unapproved.toString());
        assertThat(audit("verify", oldLedger, "--json").out()).contains("unverifiable", "lacks the approvals");
    }

    @Test
    @Tag("long")
    void successorChangesItsReplicasAndIsContinuedFromAStoppedReplica() throws Exception {
        layer = Timers::over;
        found();
        StringBuilder enableRecovery = new StringBuilder("recover enable --accept-risks --period 1s");
        for (int id = 0; id < OWNERS.size(); id++) {
            enableRecovery.append(" --agent=" + id + "="
                    + (id == 3
                            ? orgs.run("cedar1", "recover init", agentOptions(id))
                            : ClusterDirectory.placeholderKey()));
        }
        orgs.shell("cedar1", "sha256sum '" + genesis + "' > ../agent-3/program.sha256");
        Path jar = TestJars.pinned(jars, 1, "inherited");
        startAll();
        pass("service activate " + jar);
        pass("ledger budget 1GiB");
        pass("client add --accept-risks --public-key " + orgs.run("acme1", "key generate"));
        orgs.run("acme1", "key install client-2");
        call(Timer.SERVICE.encode(new Timer.Set("rent", Duration.ofDays(1), Bytes.utf8("pay"))));
        long revision = etcdRevision();
        long zxid = zxid();
        Path addition = pass("member add --accept-risks --org birch --host 127.0.0.1 --port " + ports.next()
                + " --public-key " + orgs.run("birch1", "key generate"));
        orgs.run("birch1", "org join", addition);
        start(4);
        assertThat(orgs.run("acme1", "member wait")).contains("[0, 1, 2, 3, 4]");
        pass(enableRecovery.toString());
        awaitRecoverable(3);
        replicas.stop(3);
        orgs.run("cedar1", "recover run --once --give-up-seconds 300 --stop true --start true", agentOptions(3));
        start(3);
        orgs.run("shop1", "put birch/greeting second");
        replicas.stop(1);
        // The quorum now needs the recovered replica and the new one. The last checkpoint is the era boundary.
        pass("org threshold 2");
        replicas.stopAll();

        backup = orgs.newMail();
        orgs.run("acme1", "backup --accept-risks --id 0", backup);
        Path oldLedger = ledger();
        oldGenesis = genesis;
        generation++;
        assertThat(found()).contains("2 of acme, birch, cedar", "Proactive recovery is disabled", "echo");
        startAll();
        assertThat(orgs.run("shop2", "get birch/greeting")).isEqualTo("second");
        assertThat(call(Service.prefix("echo").concat(Bytes.utf8("call"))).toUtf8())
                .isEqualTo("inherited");
        assertThat(orgs.run("acme2", "timer list")).contains("rent");
        assertThat(orgs.run("acme2", "config")).contains("ledger budget", "1073741824");
        assertThat(etcdRevision()).isGreaterThan(revision + 1_000_000);
        // The first successor has already derived its zxid from the clock, so the second adds only one epoch.
        assertThat(zxid).isGreaterThan(1L << 40);
        assertThat(zxid()).isGreaterThanOrEqualTo(zxid + (1L << 32));
        orgs.run("acme2", "backup --id 0", orgs.newMail());
        replicas.stopAll();
        assertThat(audit("verify", oldLedger).out())
                .contains("The ledger is valid", "The old ledger contains that head");
    }

    @Test
    void auditorNoticesLostEntriesAndFoundersWhoseKeysWereReplaced() throws Exception {
        found();
        startAll();
        putGreeting("kept");
        backup = orgs.newMail();
        orgs.run("acme1", "backup --id 0", backup);
        putGreeting("lost");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        replicas.stopAll();
        orgs.shell("acme1", "cp -r cluster/replica-0/ledger ../earlier-ledger");
        startAll();
        pass("org rotate cedar --approval-key " + ClusterDirectory.placeholderKey());
        putGreeting("later");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        Eventually.holds("the ledger has the transition", () -> Files.exists(ledger().resolve("eras/0/1")));
        replicas.stopAll();

        Path oldLedger = ledger();
        Path firstGenesis = genesis;
        oldGenesis = orgs.dir("acme1").resolve("cluster.json");
        generation++;
        assertThat(found()).contains("The backup predates era 1");
        oldGenesis = firstGenesis;
        assertThat(audit("verify", oldLedger).err()).contains("requires 3 approvals, but only [acme, birch]");
        startAll();
        assertThat(orgs.run("shop2", "get birch/greeting")).isEqualTo("kept");
        assertThat(audit("verify", temp.resolve("earlier-ledger")).out())
                .contains("after the backup, whose effects the successor lacks");

        LedgerReader reader = new LedgerReader(LedgerOptions.open(oldLedger.toString()));
        Files.write(
                oldLedger.resolve("head"),
                HeadFrames.encode(reader.era(1).join().proofs().get(0).border()).toByteArray());
        assertThat(audit("verify", oldLedger).err()).contains("requires 3 approvals");
        Files.delete(oldLedger.resolve("eras/0/1"));
        assertThat(audit("verify", oldLedger).out()).contains("The old ledger contains that head");
    }

    @Test
    void successorOfKilledReplicasKeepsTheWritesAfterTheirLastCheckpoint() throws Exception {
        backUpKilledReplicas();
        assertThat(found()).contains("from its journals").doesNotContain("left out", "certain to hold");
        startAll();
        assertThat(orgs.run("shop1", "get birch/last-before-kill")).isEqualTo("gamma");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        replicas.stopAll();

        Path oldLedger = old.resolve("acme/replica-0/ledger");
        assertThat(audit("verify", oldLedger).out())
                .contains("The ledger is valid", "from the journals that this copy does not certify")
                .doesNotContain("Note:");
        assertThat(audit("replay", oldLedger, "--predecessor-backup", backup).out())
                .contains("All outcomes match");
    }

    @Test
    void founderWithADifferentLimitDoesNotApprove() throws Exception {
        long checkpoint = backUpKilledReplicas().required("seq").asLong();
        Path draft = orgs.mail(
                orgs.run("acme", "genesis build --accept-risks --threshold 3", sources(), describeFounders()));

        assertThat(orgs.fail("birch1", "genesis approve", draft, sources(), "--replay-until", checkpoint))
                .contains("do not match the genesis", "--replay-until");
        orgs.run("birch1", "genesis approve --accept-risks", draft, sources(), "--replay-until", Long.MAX_VALUE);
    }

    @Test
    void foundersAndAuditorsLearnWhatTheBuilderLeftOut() throws Exception {
        JsonNode report = backUpKilledReplicas();
        buildOptions = List.of("--replay-until", report.required("seq").asLong());

        assertThat(found()).contains("Sequence number 1739 is left out", "of client 0");
        startAll();
        orgs.run("shop1", "put birch/greeting continued");
        assertThat(orgs.attempt("shop1", "get birch/last-before-kill").out()).doesNotContain("gamma");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        replicas.stopAll();
        assertThat(audit("verify", old.resolve("acme/replica-0/ledger")).out())
                .contains("Note: the founders left out 11 operations at sequence numbers 1729 to 1739");
    }

    @Test
    void auditorSeparatesRecoveredEntriesFromThoseOfAClusterThatRanAgain() throws Exception {
        found();
        startAll();
        orgs.run("shop1", "put birch/greeting first");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        // The quorum now needs the COMMIT of replica 0.
        replicas.stop(1);
        putGreeting("kept");
        replicas.stopAll();
        backup = orgs.newMail();
        orgs.run("acme1", "backup --accept-risks --id 0", backup);
        startAll();
        putGreeting("lost");
        orgs.run("acme1", "backup --id 0", orgs.newMail());
        replicas.stopAll();

        Path oldLedger = ledger();
        oldGenesis = genesis;
        generation++;
        found();
        startAll();
        orgs.run("shop2", "put birch/greeting continued");
        orgs.run("acme2", "backup --id 0", orgs.newMail());
        JsonNode join = Json.parse(audit("verify", oldLedger, "--json").out()).required("predecessor");
        assertThat(join.required("sharedEntries").asLong()).isGreaterThanOrEqualTo(2);
        assertThat(join.required("uncertifiedEntries").asLong()).isZero();
        assertThat(join.required("laterEntries").asLong()).isPositive();
    }

    @Test
    void founderRejectsAGenesisThatConcealsAWriteOnItsDisk() throws Exception {
        List<Path> descriptors = describeFounders();
        backUpKilledReplicas();
        List<Object> all = sources();
        try (DataInputStream in = new DataInputStream(Files.newInputStream(backup))) {
            BackupFile.Header head = BackupFile.readHeader(in);
            backup = orgs.newMail();
            try (DataOutputStream out = new DataOutputStream(Files.newOutputStream(backup))) {
                BackupFile.writeHeader(
                        out,
                        new BackupFile.Header(
                                head.cluster(), head.checkpoint(), head.entryCount(), head.eraProofPages()));
                in.transferTo(out);
            }
        }
        otherBackups.clear();
        Path draft = orgs.mail(orgs.run("acme1", "genesis build --accept-risks --threshold 3", sources(), descriptors));

        assertThat(orgs.run("birch1", "proposal show", draft, sources()))
                .contains("Only the backups of 3 replicas", "your replicas");
        assertThat(orgs.fail("birch1", "genesis approve", draft, sources()))
                .contains("your replicas", "--accept-risks");
        assertThat(orgs.fail("birch1", "genesis approve", draft, all))
                .contains("the journals do not match the genesis");
    }

    /** Returns the report on Acme's backup, which supplies the state. */
    private JsonNode backUpKilledReplicas() throws Exception {
        JsonNode report = null;
        for (int id = 2; id >= 0; id--) {
            Path dir = old.resolve(FOUNDERS.get(id));
            Files.deleteIfExists(dir.resolve("replica-" + id + "/admin.json"));
            backup = orgs.newMail();
            report = Json.parse(
                    ClusterFixture.run("backup", "--accept-risks", "--dir", dir, "--id", id, "--json", backup));
            if (id > 0) {
                otherBackups.add("--other-backup=" + backup);
            }
        }
        return report;
    }

    @Test
    void foundersSignOnlyAStateThatTheyHaveDerivedFromTheBackup() throws Exception {
        List<Path> descriptors = describeFounders();
        Path namesake = orgs.create("delta", ports.next(), Consortium.Custody.FILE);
        assertThat(orgs.fail("acme1", "genesis build --threshold 2", sources(), descriptors.subList(0, 2), namesake))
                .contains("requires 3 organizations, but only [acme, birch]");
        assertThat(orgs.fail("acme1", "genesis build --threshold 3 --parameter ledger=0", sources(), descriptors))
                .contains("must keep the ledger");
        Path draft = orgs.mail(orgs.run("acme1", "genesis build --accept-risks --threshold 3", sources(), descriptors));
        assertThat(orgs.run("birch1", "proposal show", draft, sources()))
                .contains("3 of acme, birch, cedar, delta", "delta is expelled", " ago");
        assertThat(orgs.fail("birch1", "genesis approve", draft)).contains("initial state is unverified");
        assertThat(orgs.fail("birch1", "proposal payload", draft, orgs.newMail()))
                .contains("initial state is unverified");

        ClusterConfig honest = Documents.genesis(draft, TextBlock.read(draft));
        Predecessor named = honest.era().predecessor().orElseThrow();
        // Auditors derive this root with later releases, so it must never change for generation 7.
        assertThat(named.initialRoot().toHex())
                .isEqualTo("79fe8a304e9cb032a653af993bed7212d16af2da76ec14950164406f0193110d");
        CheckpointCertificate signed = named.checkpoint();
        CheckpointCertificate minority = new CheckpointCertificate(
                signed.seq(), signed.state(), signed.proof().subList(0, 2));
        long millis = named.foundedMillis();
        assertThat(approveAltered(honest, signed, millis, Digest.ZERO)).contains("does not follow from its backup");
        assertThat(approveAltered(honest, minority, millis, named.initialRoot()))
                .contains("certificate is invalid");
        assertThat(approveAltered(honest, signed, 2 * millis, named.initialRoot()))
                .contains("Check the clocks");
        assertThat(orgs.fail(
                        "birch1",
                        "genesis approve",
                        mail(honest.toJson().replace(named.initialRoot().toHex(), Digest.ZERO.toHex()))))
                .contains("differ from the genesis");

        Files.writeString(
                backup,
                Files.readString(backup, StandardCharsets.ISO_8859_1).replace("hello-gamma", "hello-delta"),
                StandardCharsets.ISO_8859_1);
        assertThat(orgs.fail("birch1", "genesis approve", draft, sources())).contains("entries do not match");
    }

    @Test
    void restoreAndDoctorReportTheDroppedCharter() throws Exception {
        CommandRun restore = orgs.attempt(
                "single",
                "restore --accept-risks --trust-backup-keys",
                backup,
                IntStream.range(0, 4)
                        .mapToObj(id -> "--replica=127.0.0.1:" + ports.next())
                        .toList());

        assertThat(restore.exit()).isZero();
        assertThat(restore.err()).contains("without its charter", "pbft genesis build --backup");
        assertThat(orgs.attempt("single", "doctor").out()).contains("CHARTER_DROPPED");
    }

    private String approveAltered(ClusterConfig honest, CheckpointCertificate checkpoint, long millis, Digest root)
            throws Exception {
        Predecessor altered = new Predecessor(
                honest.era().predecessor().orElseThrow().clusterId(),
                checkpoint,
                millis,
                root,
                List.of(),
                RecoveredBatches.NONE);
        return orgs.fail(
                "birch1",
                "genesis approve",
                mail(Genesis.succeed(honest, honest.parameters(), altered).toJson()),
                sources());
    }

    private Path mail(String genesisJson) throws IOException {
        return orgs.mail(new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(genesisJson)).format());
    }

    private List<Object> sources() {
        List<Object> words = new ArrayList<>(List.of("--backup", backup, "--predecessor-genesis", oldGenesis));
        words.addAll(otherBackups);
        return words;
    }

    private void copyKey(String org, String role) throws IOException {
        Files.copy(
                old.resolve(org).resolve(role).resolve("key.pem"),
                Files.createDirectories(orgs.dir(org + generation).resolve(role))
                        .resolve("key.pem"));
    }

    private List<Path> describeFounders() throws Exception {
        List<Path> descriptors = new ArrayList<>();
        copyKey("acme", "operator");
        for (String org : FOUNDERS) {
            copyKey(org, "approval");
            List<String> addresses = OWNERS.stream()
                    .limit(4)
                    .filter(org::equals)
                    .map(owner -> "--replica=127.0.0.1:" + ports.next())
                    .toList();
            List<String> key = org.equals("birch")
                    ? List.of("--public-key", orgs.run("machine" + generation, "key generate"))
                    : List.of();
            descriptors.add(orgs.mail(orgs.run(org + generation, "org create --name " + org, addresses, key)));
        }
        return descriptors;
    }

    /** Returns the review. Birch's replica has a separate machine, and Cedar installs the genesis without the backup. */
    private String found() throws Exception {
        Path draft = orgs.mail(orgs.run(
                "acme", "genesis build --accept-risks --threshold 3", sources(), buildOptions, describeFounders()));
        List<Path> approvals = new ArrayList<>();
        for (String org : FOUNDERS) {
            approvals.add(orgs.mail(orgs.run(org + generation, "genesis approve --accept-risks", draft, sources())));
        }
        for (String org : List.of("acme", "birch", "cedar", "shop")) {
            orgs.run(org + generation, "genesis install", draft, approvals);
        }
        for (String org : List.of("acme", "machine")) {
            orgs.run(org + generation, "genesis install --backup", backup, draft, approvals);
        }
        copyKey("shop", "client-0");
        genesis = Files.copy(orgs.dir("shop" + generation).resolve("cluster.json"), orgs.newMail());
        return orgs.run("birch" + generation, "proposal show", draft, sources());
    }

    private void startAll() {
        IntStream.range(0, 4).forEach(this::start);
    }

    private String host(int id) {
        return (id == 2 ? "machine" : OWNERS.get(id)) + generation;
    }

    private void start(int id) {
        StateMachine machine =
                BuiltInServices.of(ClusterConfig.read(genesis, new Ed25519())).withJars(JarStore.of(jars));
        replicas.start(orgs.dir(host(id)), id, layer.apply(machine));
    }

    private List<Object> agentOptions(int id) {
        return List.of("--id", id, "--agent-dir", temp.resolve("agent-" + id));
    }

    private Path pass(String command) throws Exception {
        Path proposal = orgs.propose("acme1", command);
        orgs.run("birch1", "config");
        orgs.run("cedar1", "config");
        orgs.pass(proposal, "acme1", "birch1", "cedar1");
        return proposal;
    }

    /** Waits until all replicas are connected and vote in Acme's era, and a replica's key is old enough to renew. */
    private void awaitRecoverable(int id) {
        ClusterConfig current = new ClusterDirectory(orgs.dir("acme1")).readNewestConfig();
        replicas.awaitAll(
                "the replicas vote",
                status -> status.era() == current.era().number()
                        && status.state().equals("NORMAL")
                        && status.connectedReplicas().size() == replicas.ids().size() - 1);
        RecoveryPolicy policy = current.era().recovery();
        long earliest = policy.nextRenewalMillis(policy.agent(id).orElseThrow());
        Eventually.holds("half a period passes", () -> System.currentTimeMillis() > earliest);
    }

    /** Writes the greeting, and waits for replica 0, because the other replicas can acknowledge it first. */
    private void putGreeting(String value) throws Exception {
        String reply = orgs.run("shop1", "put birch/greeting " + value + " --json");
        long seq = Json.parse(reply).required("seq").asLong();
        replicas.awaitExecuted(0, seq);
    }

    private Bytes call(Bytes operation) {
        try (PbftClient client = PbftClient.connect(
                ClusterConfig.read(genesis, new Ed25519()), 2, orgs.dir("acme1").resolve("client-2/key.pem"))) {
            return client.call(operation).result();
        }
    }

    private long etcdRevision() {
        Bytes heartbeat = Command.encodeBatch(List.of(CallCodec.encode(new Call.Heartbeat(1, 0))));
        return ((Result.StoreStatus) ResultCodec.decode(
                                call(Service.prefix(EtcdMachine.SERVICE).concat(heartbeat)))
                        .get(0))
                .revision();
    }

    private long zxid() {
        Bytes heartbeat = Service.prefix(TreeRequest.SERVICE).concat(new TreeRequest.Beat(1, 0).encode());
        return TreeResult.WriteResult.decode(call(heartbeat)).zxid();
    }

    private Path ledger() {
        return orgs.dir("acme" + generation).resolve("replica-0/ledger");
    }

    private CommandRun audit(String command, Path oldLedger, Object... options) {
        List<Object> words = new ArrayList<>(List.of("ledger", command, ledger(), "--genesis", genesis));
        words.addAll(List.of("--predecessor-ledger", oldLedger, "--predecessor-genesis", oldGenesis));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }
}

package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.released.ObserverProcess;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.TestJars;
import io.pbft.cli.service.UnreproducibleEcho;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.journal.PromiseSealer;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.service.JarStore;
import io.pbft.support.text.Json;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Recovers and audits a cluster with a charter and a ledger, whose pinned jar no longer computes the same outcomes. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class UnreproducibleOutcomeTest {
    private static final List<String> ORGS = List.of("acme", "birch", "cedar", "delta");

    private final Iterator<Integer> ports = FreePorts.reserveOn("127.0.0.1", 8).iterator();
    private final Replicas replicas = new Replicas();
    private Consortium orgs;
    private Path jar;
    private Path genesis;
    private Path beforeDifferences;
    private Path afterHiddenWrite;
    private Path afterResult;
    private Path stopped;
    private long lastSeq;

    /** The ledger has a different write in era 0 and a different result in era 1. The journal has one more. */
    @BeforeAll
    void runCluster(@TempDir Path temp) throws Exception {
        orgs = new Consortium(temp);
        jar = TestJars.withNestedClasses(temp, UnreproducibleEcho.class, 1);
        genesis = found("", List.of("--parameter=ledger=1", "--service=" + jar), List.of(), List.of());
        System.setProperty(UnreproducibleEcho.PROPERTY, "confirmed");
        pass("client add --accept-risks --public-key " + orgs.run("acme", "key generate"));
        orgs.run("acme", "key install client-0");
        try (PbftClient client = connect(genesis)) {
            client.call(echo("fixed"));
            beforeDifferences = backUp();
            client.call(echo("hidden"));
            afterHiddenWrite = backUp();
            pass("org threshold 4 --accept-risks");
            client.call(echo("result"));
            afterResult = backUp();
            client.call(echo("fixed"));
            backUp();
            client.call(echo("fixed"));
            lastSeq = client.call(echo("journaled")).seq();
            Eventually.holds(
                    "replica 0 confirms",
                    () -> SegmentJournal.readWithoutLock(replica(""), loss -> {}).stream()
                            .anyMatch(entry -> entry.kind() == JournalEntry.Kind.CONFIRMED && entry.seq() == lastSeq));
            stop();
        }
        stopped = backUp();
        assertThat(header(stopped).cluster().era().number()).isOne();
        assertThat(seq(stopped)).isLessThan(lastSeq - 1);
    }

    @AfterEach
    @AfterAll
    void stop() {
        replicas.stopAll();
        System.clearProperty(UnreproducibleEcho.PROPERTY);
    }

    @Test
    void restoreAppliesCertifiedOutcomesWithoutTheJar() throws Exception {
        assertThat(restoredValue(stopped)).isEqualTo("confirmed");
        assertThat(restoredValue(stopped, "--replay-service", jar)).isEqualTo("confirmed");
        assertThat(export(stopped).err().lines())
                .filteredOn(line -> line.startsWith("Warning"))
                .singleElement()
                .asString()
                .contains("Only the backups of 3 replicas");
        assertThat(verify(stopped)).contains("is valid", "certified outcome: 2");
        assertThat(export(stopped, "--changes").out())
                .contains(Digest.of(Bytes.utf8("different")).toHex());
    }

    @Test
    void certifiedOutcomesOfAnEmbeddedReplicaAreKept() throws Exception {
        BackupJournal all = header(stopped).journal();
        assertThat(restoredValue(rewrite(all.batches(), List.of(), all.outcomes())))
                .isEqualTo("confirmed");
    }

    @Test
    void differentOutcomeWithoutACertificateNeedsADecision() throws Exception {
        Path uncertified = withOutcomes(outcomes().records(), List.of());

        assertThat(orgs.fail("acme", "export --replay-service", jar, "--backup", uncertified))
                .contains("--allow-different-outcomes", "--replay-until " + (lastSeq - 1));
        assertThat(export(uncertified, "--replay-until", lastSeq - 1).err()).contains("left out", "outcomes up to");
        assertThat(export(uncertified, "--allow-different-outcomes").err()).contains("now has a different outcome");
        assertThat(restoredValue(uncertified, "--other-backup", stopped)).isEqualTo("confirmed");
    }

    @Test
    void withheldOutcomesAndBatchesAreReported() throws Exception {
        Path withoutOutcomes = withOutcomes(List.of(), List.of());
        Path withoutBatches = rewrite(List.of(), List.of("etcd"), outcomes());

        assertThat(export(withoutOutcomes).err()).contains("no certified outcome for 2 operations");
        assertThat(export(withoutBatches).err()).contains("outcomes up to " + lastSeq);
        assertThat(restoredValue(withoutOutcomes, "--other-backup", withoutBatches))
                .isEqualTo("confirmed");
    }

    @Test
    void alteredOutcomeIsNeverApplied() throws Exception {
        OutcomeRecord altered = alteredOutcome();
        List<OutcomeRecord> records = List.of(outcomes().records().get(0), altered);
        List<OutcomeCertificate> signed = outcomes().certificates();
        OutcomeCertificate unsigned = new OutcomeCertificate(
                lastSeq, altered.digest(), signed.get(signed.size() - 1).votes());

        assertThat(verify(withOutcomes(records, List.of(unsigned)))).contains("did not sign the outcome");
        Path backup = withOutcomes(records, signed);
        assertThat(orgs.fail("acme", "export --allow-different-outcomes --replay-service", jar, "--backup", backup))
                .contains("lack an outcome that the replicas certified");
        assertThat(restoredValue(backup, "--other-backup", stopped)).isEqualTo("confirmed");
        assertThat(verify(Files.write(orgs.newMail(), alter(Files.readAllBytes(stopped)))))
                .contains("outcomes in its journal are corrupt");
    }

    @Test
    void inspectVerifiesTheDigestOfAnOutcome() throws Exception {
        assertThat(orgs.run("acme", "inspect --id 0")).contains("OUTCOME", "CONFIRMED");
        long key = PromiseSealer.outcomeEntry(outcomes().records().get(1)).view();
        JournalEntry entry = new JournalEntry(
                JournalEntry.Kind.OUTCOME, lastSeq, key, alteredOutcome().encoding());
        CompletableFuture<Boolean> durable = new CompletableFuture<>();
        Path replica = orgs.dir("delta").resolve("replica-3");
        try (SegmentJournal journal = SegmentJournal.open(replica, Runnable::run, durable::completeExceptionally)) {
            journal.load();
            journal.append(() -> List.of(entry), () -> durable.complete(true));
            durable.join();
        }

        assertThat(orgs.attempt("delta", "inspect --id 3").out())
                .contains("OUTCOME of sequence number " + lastSeq + " does not match its digest", "--rejoin");
    }

    @Test
    @Tag("long")
    void successorAndItsAuditApplyCertifiedOutcomes() throws Exception {
        for (String org : ORGS) {
            Path approval = Files.createDirectories(orgs.dir(org + 2).resolve("approval"));
            Files.copy(orgs.dir(org).resolve("approval/key.pem"), approval.resolve("key.pem"));
        }
        List<String> sources = List.of("--backup=" + stopped, "--predecessor-genesis=" + genesis);
        // One backup has fewer than a quorum's journals.
        List<String> approve = List.of("--accept-risks", sources.get(0), sources.get(1));
        Path next = found("2", sources, approve, sources.subList(0, 1));
        try (PbftClient client = connect(next)) {
            client.call(echo("fixed"));
            assertThat(client.query(echo("journaled"), ReadMode.FAST_RESULT_ONLY)
                            .result()
                            .toUtf8())
                    .isEqualTo("confirmed");
        }
        orgs.run("acme2", "backup --id 0", orgs.newMail());
        stop();

        assertThat(replay("2", next, "--predecessor-backup=" + stopped)
                        .path("verdict")
                        .asText())
                .isEqualTo("valid");
        assertThat(replay("2", next, "--predecessor-backup=" + withOutcomes(List.of(), List.of()))
                        .toString())
                .contains("does not follow from its backup");
    }

    @Test
    void replayContinuesAndReportsEachRange() throws Exception {
        String from = "--continue-from=";
        JsonNode report = replay("", genesis, from + beforeDifferences, from + afterHiddenWrite, from + afterResult);

        assertThat(report.path("verdict").asText()).isEqualTo("mismatch");
        assertThat(report.path("reason").asText()).contains("2 ranges", "no other difference");
        assertThat(report.at("/unreproduced/0/firstSeq").asLong()).isEqualTo(seq(beforeDifferences) + 1);
        assertThat(report.findValues("lastSeq"))
                .extracting(JsonNode::asLong)
                .containsExactly(seq(afterHiddenWrite), seq(afterResult));
        assertThat(replay("", genesis, from + afterHiddenWrite)
                        .at("/unreproduced/1/lastSeq")
                        .asLong())
                .isEqualTo(seq(stopped));
    }

    @Test
    @Tag("long")
    void observerContinuesFromABackupAndKeepsReportingTheRange() throws Exception {
        orgs.shell("acme", "cp -r cluster/replica-0/ledger copy");
        Path copy = orgs.home("acme").resolve("copy");
        Path data = orgs.home("observer");
        String from = "--from=" + copy;
        publishHead(copy, beforeDifferences);
        try (ObserverProcess observer = new ObserverProcess()) {
            observer.start(data, genesis, from, "--service=" + jar);
            publishHead(copy, afterHiddenWrite);
            Eventually.holds(
                    "the replay stops", () -> observer.get("/status").toString().contains("as --backup"));
        }
        // The observer's wrong state is as new as the backup.
        for (int start = 0; start < 2; start++) {
            try (ObserverProcess observer = new ObserverProcess()) {
                observer.start(data, genesis, from, "--service=" + jar, "--backup=" + afterHiddenWrite);

                JsonNode ranges = observer.get("/status").path("unreproduced");
                assertThat(ranges).hasSize(1);
                assertThat(ranges.at("/0/firstSeq").asLong()).isEqualTo(seq(beforeDifferences) + 1);
                assertThat(ranges.at("/0/lastSeq").asLong()).isEqualTo(seq(afterHiddenWrite));
                assertThat(lookUp(observer, "/key", "hidden").path("value").asText())
                        .isEqualTo("confirmed");
                assertThat(lookUp(observer, "/history", "hidden").required("changes"))
                        .isEmpty();
                assertThat(lookUp(observer, "/history", "fixed").required("changes"))
                        .hasSize(1);
            }
        }
    }

    private static JsonNode lookUp(ObserverProcess observer, String route, String key) {
        return observer.get(route + "?service=echo&hex=" + Bytes.utf8(key).toHex());
    }

    private static void publishHead(Path ledger, Path backup) throws IOException {
        DurableFile.write(
                ledger.resolve("head"),
                HeadFrames.encode(header(backup).checkpoint()).toByteArray());
    }

    /** Founds and starts a cluster in the directories with a suffix, and returns its genesis. */
    private Path found(String suffix, List<String> build, List<String> approve, List<String> install) throws Exception {
        List<Path> descriptors = new ArrayList<>();
        for (String org : ORGS) {
            descriptors.add(
                    orgs.mail(orgs.run(org + suffix, "org create --name", org, "--replica=127.0.0.1:" + ports.next())));
        }
        Path draft = orgs.mail(orgs.run("acme", "genesis build --accept-risks --threshold 3", build, descriptors));
        List<Path> approvals = new ArrayList<>();
        for (String org : ORGS) {
            approvals.add(orgs.mail(orgs.run(org + suffix, "genesis approve", draft, approve)));
        }
        for (String org : ORGS) {
            orgs.run(org + suffix, "genesis install", install, draft, approvals);
        }
        Path file = Files.copy(orgs.dir("acme" + suffix).resolve("cluster.json"), orgs.newMail());
        for (String org : ORGS) {
            StateMachine machine =
                    BuiltInServices.of(ClusterConfig.read(file, new Ed25519())).withJars(JarStore.of(jar));
            replicas.start(orgs.dir(org + suffix), ORGS.indexOf(org), machine);
        }
        return file;
    }

    private void pass(String command) throws Exception {
        orgs.pass(orgs.propose("acme", command), "acme", "birch", "cedar");
    }

    private PbftClient connect(Path config) {
        Path key = orgs.dir("acme").resolve("client-0/key.pem");
        return PbftClient.connect(ClusterConfig.read(config, new Ed25519()), 0, key);
    }

    private static Bytes echo(String key) {
        return Service.prefix("echo").concat(Bytes.utf8(key));
    }

    private Path replica(String suffix) {
        return orgs.dir("acme" + suffix).resolve("replica-0");
    }

    private Path backUp() throws Exception {
        Path file = orgs.newMail();
        orgs.run("acme", "backup --accept-risks --id 0", file);
        return file;
    }

    private String verify(Path backup) {
        CommandRun run = CommandRun.of("verify", "--config", genesis, backup);
        return run.out() + run.err();
    }

    private CommandRun export(Path backup, Object... options) throws Exception {
        CommandRun run = orgs.attempt(
                "acme", "export --accept-risks --replay-service", jar, "--backup", backup, List.of(options));
        assertThat(run.exit()).as(run.err()).isZero();
        return run;
    }

    private JsonNode replay(String suffix, Path config, String... options) {
        List<Object> words =
                new ArrayList<>(List.of("ledger", "replay", replica(suffix).resolve("ledger"), "--json"));
        words.addAll(List.of("--genesis=" + config, "--service=" + jar));
        words.addAll(List.of(options));
        CommandRun run = CommandRun.of(words.toArray());
        JsonNode report = Json.parse(run.out());
        assertThat(run.exit()).as(run.err()).isEqualTo(report.required("valid").asBoolean() ? 0 : 1);
        return report;
    }

    private String restoredValue(Path backup, Object... options) throws Exception {
        Path dir = orgs.newMail();
        orgs.run("acme", "restore --accept-risks --dir", dir, "--config", genesis, backup, List.of(options));
        try (LmdbStateStore store = LmdbStateStore.open(dir.resolve("replica-0"), Runnable::run, failure -> {})) {
            return store.state().get(echo("journaled")).orElseThrow().toUtf8();
        }
    }

    private static BackupFile.Header header(Path backup) throws IOException {
        try (DataInputStream in = new DataInputStream(Files.newInputStream(backup))) {
            return BackupFile.readHeader(in);
        }
    }

    private static long seq(Path backup) throws IOException {
        return header(backup).checkpoint().seq();
    }

    private OutcomeHistory outcomes() throws IOException {
        return header(stopped).journal().outcomes();
    }

    private OutcomeRecord alteredOutcome() throws IOException {
        return OutcomeRecord.of(
                Bytes.wrap(alter(outcomes().records().get(1).encoding().toByteArray())));
    }

    private static byte[] alter(byte[] bytes) {
        String text = new String(bytes, StandardCharsets.ISO_8859_1);
        return text.replace("confirmed", "falsified").getBytes(StandardCharsets.ISO_8859_1);
    }

    private Path withOutcomes(List<OutcomeRecord> records, List<OutcomeCertificate> certificates) throws IOException {
        BackupJournal all = header(stopped).journal();
        return rewrite(all.batches(), all.services(), new OutcomeHistory(records, certificates));
    }

    /** Copies the backup of the stopped replica with a different journal. */
    private Path rewrite(List<PreparedBatch> batches, List<String> services, OutcomeHistory outcomes)
            throws IOException {
        Path file = orgs.newMail();
        try (DataInputStream in = new DataInputStream(Files.newInputStream(stopped));
                DataOutputStream out = new DataOutputStream(Files.newOutputStream(file))) {
            BackupFile.Header old = BackupFile.readHeader(in);
            BackupJournal journal = new BackupJournal(
                    batches,
                    services,
                    List.of(),
                    Optional.empty(),
                    outcomes,
                    old.journal().origin());
            BackupFile.writeHeader(
                    out,
                    new BackupFile.Header(
                            old.cluster(), old.checkpoint(), old.entryCount(), old.eraProofPages(), journal));
            in.transferTo(out);
        }
        return file;
    }
}

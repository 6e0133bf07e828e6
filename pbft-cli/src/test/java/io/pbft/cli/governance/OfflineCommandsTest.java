package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.service.ClockShop;
import io.pbft.cli.service.CostlyShop;
import io.pbft.cli.service.TestJars;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.service.PinnedJar;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Founds a cluster and reviews proposals without starting a replica. */
class OfflineCommandsTest {
    private static final String[] FOUNDERS = {"acme", "birch", "cedar", "delta"};
    private static final PublicKey KEY = ClusterDirectory.placeholderKey();
    private static final List<Path> DESCRIPTORS = new ArrayList<>();

    private static Consortium orgs;
    private static Path genesis;
    private static List<Path> approvals;
    private static ClusterConfig cluster;

    @BeforeAll
    static void found(@TempDir Path temp) throws Exception {
        orgs = new Consortium(temp);
        for (String org : FOUNDERS) {
            DESCRIPTORS.add(orgs.create(org, 1 + DESCRIPTORS.size(), Consortium.Custody.FILE));
        }
        genesis = orgs.mail(orgs.run("acme", "genesis build --threshold 3", DESCRIPTORS));
        approvals = orgs.approve("genesis", genesis, FOUNDERS);
        orgs.run("acme", "genesis install", genesis, approvals);
        cluster = new ClusterDirectory(orgs.dir("acme")).readNewestConfig();
    }

    private static Proposal proposal(Duration validity, Action... actions) {
        return new Proposal(
                cluster.clusterId(),
                cluster.charter().id(),
                1,
                System.currentTimeMillis() + validity.toMillis(),
                List.of(actions));
    }

    private static Path mail(Proposal proposal) throws IOException {
        return orgs.mail(new TextBlock(TextBlock.Kind.PROPOSAL, proposal.encode()).format());
    }

    private static String review(JsonNode lastConfig, Action... actions) {
        StringWriter text = new StringWriter();
        ProposalReview.of(
                        proposal(Duration.ofDays(1), actions),
                        new SavedConfig(lastConfig).snapshot(cluster),
                        "",
                        List.of())
                .print(new PrintWriter(text));
        return text.toString().replaceAll("\\s+", " ");
    }

    private static String review(Action... actions) {
        return review(MissingNode.getInstance(), actions);
    }

    @ParameterizedTest
    @CsvSource({"0.0.0.0, true", "0, true", "::, true", "0:0:0:0:0:0:0:0, true", "10.0.0.0, false", "::1, false"})
    void reviewWarnsAboutAMoveToAWildcardAddress(String host, boolean warns) {
        assertThat(review(new Action.MoveReplica(0, host, 7000)).contains("is a wildcard"))
                .isEqualTo(warns);
    }

    @Test
    void installationNeedsEveryFounderAndCanBeRepeated() throws Exception {
        assertThat(orgs.fail("birch", "genesis install", genesis, approvals.subList(0, 3)))
                .contains("approval of delta");
        assertThat(orgs.dir("birch").resolve("cluster.json")).doesNotExist();

        // A second marker would allow a replica that has lost its journal to vote twice.
        Path marker = orgs.dir("acme").resolve("replica-0/never-started");
        Files.delete(marker);
        assertThat(orgs.run("acme", "genesis install", genesis, approvals)).contains("--id 0", "add --service");
        assertThat(marker).doesNotExist();
        orgs.assertPrivateKeysStayedHome();
    }

    /** The genesis still lists a founder's replica after its expulsion, and a newcomer may take over the address. */
    @Test
    void newcomerGetsANewReplicaKeyAtTheAddressOfAFounder() throws Exception {
        orgs.run("successor", "genesis install", genesis, approvals);
        Path descriptor = orgs.create("successor", 1, Consortium.Custody.FILE);
        assertThat(Documents.descriptor(descriptor).replicas().get(0).key())
                .isNotEqualTo(cluster.replicas().get(0).publicKey());
    }

    @Test
    void founderRefusesAGenesisThatReplacesItsDescriptor() throws Exception {
        Path forged = orgs.mail(orgs.run("attacker", "org create --name delta --replica 127.0.0.1:4"));
        Path other = orgs.mail(orgs.run("acme", "genesis build --threshold 3", DESCRIPTORS.subList(0, 3), forged));
        assertThat(orgs.fail("delta", "genesis approve", other)).contains("different keys or addresses");
        assertThat(orgs.fail("delta", "proposal payload", forged, orgs.newMail()))
                .contains("it differs from");
        assertThat(orgs.fail("cedar", "genesis install", other, approvals)).contains("approves something other than");
    }

    @Test
    void genesisWithDuplicateFieldsOrEditedValuesIsRejected() throws Exception {
        String json = Json.parse(cluster.toJson()).toString();
        Map<String, String> causes = Map.of(
                "\"threshold\":3,\"threshold\":1", "expected once, found again", "\"threshold\":1", "were edited");
        for (Map.Entry<String, String> edit : causes.entrySet()) {
            TextBlock block =
                    new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(json.replace("\"threshold\":3", edit.getKey())));
            assertThat(orgs.fail("acme", "genesis approve", orgs.mail(block.format())))
                    .contains(edit.getValue());
        }
    }

    /** The fingerprint omits the generation, and a future one would enable features before the replicas are upgraded. */
    @ParameterizedTest
    @ValueSource(strings = {"01", "7f"})
    void genesisOfAGenerationWithoutChartersOrOfAFutureOneIsRejected(String generation) throws Exception {
        String id = cluster.clusterId().toHex();
        String json = cluster.toJson().replace(id, id.substring(0, id.length() - 2) + generation);
        TextBlock block = new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(json));
        assertThat(orgs.fail("acme", "genesis approve", orgs.mail(block.format())))
                .contains("this release or an earlier one");
    }

    @Test
    void genesisWithoutLayerChecksCanBeInstalledAfterAWarning() throws Exception {
        String id = cluster.clusterId().toHex();
        String json = cluster.toJson().replace(id, id.substring(0, id.length() - 2) + "02");
        Path older = orgs.mail(new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(json)).format());

        assertThat(orgs.run("birch", "proposal show", genesis)).doesNotContain("pbft-layers");
        assertThat(orgs.run("birch", "proposal show", older)).contains("pbft-layers=2");
        List<Path> accepted = new ArrayList<>();
        for (String founder : FOUNDERS) {
            accepted.add(orgs.mail(orgs.run(founder, "genesis approve --accept-risks", older)));
        }
        assertThat(orgs.run("archive", "genesis install", older, accepted)).contains("Installed");
    }

    @Test
    void earlierGenerationIsARiskBecauseItEnablesServicesUnderTheSameFingerprint() throws Exception {
        String id = cluster.clusterId().toHex();
        String json = cluster.toJson().replace(id, id.substring(0, id.length() - 2) + "06");
        Path older = orgs.mail(new TextBlock(TextBlock.Kind.GENESIS, Bytes.utf8(json)).format());

        assertThat(orgs.fail("birch", "genesis approve", older)).contains("fingerprint does not", "--accept-risks");
    }

    @Test
    void externalSignerSignsADescriptor() throws Exception {
        Signer signer = new Ed25519().signer(Ed25519.newPrivateKey(new SecureRandom()));
        Path unsigned = orgs.mail(orgs.run("erie", "org create --name erie --approval-key", signer.publicKey()));
        assertThatThrownBy(() -> Documents.descriptor(unsigned)).hasMessageContaining("has not signed it");
        Path payload = orgs.newMail();
        orgs.run("erie", "proposal payload", unsigned, payload);
        Path wrong = Files.write(orgs.newMail(), signer.sign(new byte[1]).toByteArray());
        assertThat(orgs.fail("erie", "proposal attach", unsigned, wrong)).contains("is for a different file");
        Path signature = Files.write(
                orgs.newMail(), signer.sign(Files.readAllBytes(payload)).toByteArray());
        Path signed = orgs.mail(orgs.run("erie", "proposal attach", unsigned, signature));
        assertThat(Documents.descriptor(signed).approvalKey()).isEqualTo(signer.publicKey());
    }

    /** Returns a mail that quotes all the files, with the last one on top. */
    private static Path thread(List<Path> files) throws IOException {
        String text = "";
        for (Path file : files) {
            text = Files.readString(file) + "\nOn Monday, you wrote:\n" + text.replaceAll("(?m)^", "> ");
        }
        return orgs.mail(text);
    }

    @Test
    void oneMailThreadCarriesTheWholeFounding() throws Exception {
        Path thread = thread(List.of(thread(DESCRIPTORS), genesis, thread(approvals), genesis));
        assertThat(genesis).hasContent(orgs.run("acme", "genesis build --threshold 3", thread, DESCRIPTORS.get(0)));
        assertThat(approvals.get(0)).hasContent(orgs.run("acme", "genesis approve", thread));
        assertThat(orgs.run("reader", "genesis install", thread, thread)).contains("Installed");

        Path rival = orgs.mail(orgs.run("rival", "org create --name delta --replica 127.0.0.1:9"));
        assertThat(orgs.fail("acme", "genesis build --threshold 3", thread(List.of(thread, rival))))
                .contains("cannot build");
        assertThatThrownBy(() -> Documents.descriptor(thread)).hasMessageContaining("different content");
    }

    @Test
    void repliesYieldEachApprovalOnceAndNeverSelectAProposal() throws Exception {
        Proposal proposal = proposal(Duration.ofDays(1), new Action.SetThreshold(2));
        Path file = mail(proposal);
        Path shortened = orgs.mail(Files.readString(file).substring(0, 100) + "[...]");
        Path first = thread(
                List.of(approvals.get(1), file, orgs.mail(orgs.run("acme", "proposal approve --accept-risks", file))));
        Path second = thread(List.of(shortened, orgs.mail(orgs.run("acme", "proposal approve --accept-risks", first))));
        assertThat(Documents.approvals(List.of(first, second), file, proposal.signingPayload()))
                .hasSize(1);

        for (Path other : List.of(mail(proposal(Duration.ofDays(1), new Action.SetThreshold(1))), genesis)) {
            assertThat(orgs.fail("acme", "proposal approve", thread(List.of(first, other))))
                    .contains("different content");
        }
    }

    @Test
    void cloudKeyServiceSignsInBase64() throws Exception {
        Signer signer = new Ed25519().signer(Ed25519.newPrivateKey(new SecureRandom()));
        String key =
                Base64.getEncoder().encodeToString(signer.publicKey().encoded().toByteArray());
        Path unsigned = orgs.mail(orgs.run("fir", "org create --name fir --approval-key", key));
        Path payload = orgs.newMail();
        orgs.run("fir", "proposal payload", unsigned, payload);
        String base64 = Base64.getEncoder()
                .encodeToString(signer.sign(Files.readAllBytes(payload)).toByteArray());
        for (String text : List.of(
                base64,
                base64.replaceAll(".{76}", "$0\r\n"),
                "{\"KeyId\": \"key/1\", \"Signature\": \"" + base64 + "\"}",
                "key/1\t" + base64 + "\tED25519_SHA_512\n",
                "key_version  1\nsignature    vault:v1:" + base64 + "\n")) {
            for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16)) {
                Path signature = Files.writeString(orgs.newMail(), text, charset);
                Path signed = orgs.mail(orgs.run("fir", "proposal attach", unsigned, signature));
                assertThat(Documents.descriptor(signed).approvalKey()).isEqualTo(signer.publicKey());
            }
        }
        assertThat(orgs.fail("fir", "proposal attach", unsigned, orgs.mail(base64.substring(4))))
                .contains("expected one Ed25519 signature");
    }

    @Test
    void unsuitableProposalsAreNotSigned() throws Exception {
        Action action = new Action.SetThreshold(2);
        Map<Proposal, String> causes = Map.of(
                proposal(Duration.ofDays(-1), action),
                "has expired",
                proposal(Duration.ofDays(31), action),
                "more than 30 days",
                proposal(Duration.ofDays(1), new Action.Expel("delta")),
                "only 3 replicas would remain",
                new Proposal(Digest.ZERO, cluster.charter().id(), 1, 1, List.of(action)),
                "different cluster",
                new Proposal(cluster.clusterId(), Digest.ZERO, 1, 1, List.of(action)),
                "different charter");
        for (Map.Entry<Proposal, String> each : causes.entrySet()) {
            CommandRun run = orgs.attempt("acme", "proposal approve", mail(each.getKey()));
            assertThat(run.err()).contains(each.getValue());
            assertThat(run.out()).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "member add --host h --port 1",
                "member replace 0",
                "member move 0 --port 9",
                "member remove 0",
                "member cancel",
                "key rotate replica-0",
                "params set window=512",
                "recover enable",
                "recover disable",
                "client add --quota 1MiB",
                "client add --observer",
                "client quota 0 1MiB",
                "limit 1GiB",
                "service enable guest",
                "upgrade activate --service etcd=4",
                "org threshold 2"
            })
    void administrativeCommandsNeedAProposal(String command) throws Exception {
        assertThat(orgs.fail("acme", command)).contains("Add --propose FILE");
    }

    @Test
    void riskyParameterCausesAWarningWhereverItEnters() throws Exception {
        Path change = mail(proposal(Duration.ofDays(1), new Action.SetParameter("clockSkewMillis", 30)));
        assertThat(List.of(
                        orgs.run("acme", "proposal show", change),
                        orgs.attempt("acme", "proposal approve", change).err(),
                        orgs.attempt("acme", "genesis build --threshold 3 --parameter clockSkewMillis=30", DESCRIPTORS)
                                .err()))
                .allSatisfy(text -> assertThat(text).contains("Warning: clockSkewMillis=30 is risky"));
    }

    @Test
    void buildRefusesARiskyGenesis() throws Exception {
        assertThat(orgs.fail("acme", "genesis build --threshold 1", DESCRIPTORS))
                .contains("can approve a change alone", "--accept-risks");
        orgs.run("acme", "genesis build --threshold 3", DESCRIPTORS);
    }

    @ParameterizedTest
    @CsvSource({
        "acme, a/, false",
        "birch, a/, true",
        "birch, a, true",
        "birch, a/x, true",
        "birch, b/, false",
        "birch, assets#, false",
        "birch, _, false",
        "birch, payments#west#, true",
        "birch, payments#east#, false"
    })
    void prefixOfADifferentOrganizationIsARiskUnlessItNamesASharedTable(String owner, String prefix, boolean isRisk) {
        JsonNode last = Json.parse("""
                {"registered": [{"node": "client-0", "owner": "acme"}, {"node": "client-1", "owner": "acme",
                  "prefixes": ["a/", "assets#", "_", "payments#west#"]}]}""");
        ClientRecord client = new ClientRecord(KEY, "", owner, new Rights(false, List.of(Bytes.utf8(prefix))));
        assertThat(review(last, new Action.AddClient(client, 1)).contains("Warning"))
                .isEqualTo(isRisk);
    }

    @Test
    void accessToAllKeysIsARiskOnlyIfItIsNew() {
        JsonNode last = Json.parse("""
                {"registered": [], "grants": [{"organization": "acme", "services": ["kv"]}]}""");
        assertThat(review(last, grantOfAllKeys("acme", "kv"))).doesNotContain("Warning");
        assertThat(review(last, grantOfAllKeys("acme", "bank"))).contains("Warning: A client without a prefix");
        assertThat(review(last, grantOfAllKeys("birch", "kv"))).contains("Warning: A client without a prefix");
        ClientRecord before = new ClientRecord(KEY, "", "acme", Rights.ALL);
        ClientRecord rotated = new ClientRecord(ClusterDirectory.placeholderKey(), "", "acme", Rights.ALL);
        assertThat(review(last, new Action.UpdateClient(7, before, rotated)))
                .contains("Note: A client without a prefix")
                .doesNotContain("Warning");
    }

    private static Action grantOfAllKeys(String organization, String service) {
        return new Action.SetGrant(new Grant(organization, List.of(service), Rights.ALL, 7, 8, 9));
    }

    @Test
    void proposalsNeedACharter() throws Exception {
        ClusterFixture.create(orgs.dir("single"), 1);
        assertThat(orgs.fail("single", "limit 1GiB --propose", orgs.newMail()))
                .contains("needs a cluster with a charter");
    }

    @Test
    void reviewDescribesEveryKindOfAction() {
        ClientRecord client = new ClientRecord(KEY, "shop", "acme", Rights.ALL);
        Action addition = new Action.AddReplica("acme", new ReplicaInfo(4, "host", 5, KEY));
        Action schedule = new Action.SetRecovery(60, 120);
        Action agent = new Action.SetRecoveryAgent(1, KEY);
        Digest jar = Digest.of(Bytes.utf8("jar"));
        Map<List<Action>, String> expected = Map.ofEntries(
                Map.entry(
                        List.of(new Action.Admit("erie", KEY, ClusterDirectory.placeholderKey())),
                        "erie approval key " + KEY),
                Map.entry(List.of(new Action.Expel("delta"), addition), "delta removes its keys, its replicas [3]"),
                Map.entry(List.of(new Action.SetThreshold(2)), "before 3 after 2 Result approvals 2 of 4"),
                Map.entry(
                        List.of(new Action.SetKeys("acme", KEY, ClusterDirectory.placeholderKey())),
                        "before " + cluster.charter().organizations().get(0).approvalKey() + " after " + KEY),
                Map.entry(List.of(addition), "address host:5 key " + KEY),
                Map.entry(
                        List.of(addition, new Action.RemoveReplica(1)), "Remove replica 1 of birch before 127.0.0.1:2"),
                Map.entry(List.of(new Action.MoveReplica(1, "host", 5)), "before 127.0.0.1:2 after host:5"),
                Map.entry(
                        List.of(new Action.SetReplicaKey(1, KEY)),
                        "before " + cluster.replicas().get(1).publicKey() + " after " + KEY),
                Map.entry(List.of(new Action.SetParameter("window", 512)), "window before 256 after 512"),
                Map.entry(List.of(schedule, agent), "before disabled after every 60 s, and keys expire after 120 s"),
                Map.entry(
                        List.of(
                                schedule,
                                agent,
                                new Action.RemoveRecoveryAgent(1),
                                new Action.SetRecoveryAgent(2, KEY)),
                        "Replica 1 has no recovery agent, so clients ignore"),
                Map.entry(List.of(new Action.AddClient(client, 1_024)), "reads and writes all keys quota 1,024 bytes"),
                Map.entry(List.of(new Action.UpdateClient(7, client, client)), "Change client 7 to owner acme"),
                Map.entry(List.of(new Action.RevokeClient(7, "acme")), "acme, whose approval is sufficient"),
                Map.entry(List.of(new Action.SetLedgerBudget("acme", 1L << 30)), "1,073,741,824 bytes"),
                Map.entry(
                        List.of(new Action.SetGrant(new Grant("acme", List.of("bank"), Rights.ALL, 7, 8, 9))),
                        "services bank access reads and writes all keys quota 7 bytes"),
                Map.entry(List.of(new Action.RestoreIdentity("acme")), "hands over all assets, rights and obligations"),
                Map.entry(List.of(new Action.WithdrawGrant("acme")), "grant of acme revokes all clients"),
                Map.entry(
                        List.of(
                                new Action.UseGrant("acme", Signature.copyOf(new byte[64], 0, 64)),
                                new Action.AddClient(client, 0)),
                        "needs the approval of acme"),
                Map.entry(List.of(new Action.SetQuota(7, 0)), "before unknown here"),
                Map.entry(List.of(new Action.ActivateService("bank", 1, 2)), "bank before 1 after 2"),
                Map.entry(
                        List.of(new Action.ChangeJar(new JarVersion("bank", 2, jar), Digest.ZERO)),
                        "Activate version 2 of the service bank sha256 " + jar.toHex()
                                + " replaces version 1, if it exists"),
                Map.entry(
                        List.of(new Action.ChangeJar(JarVersion.retired("bank", 2), jar)),
                        "keeps its data replaces version 2 with sha256 " + jar.toHex()),
                Map.entry(List.of(new Action.ChangeSettings(0, 5, Set.of())), "after 5 bytes"),
                Map.entry(List.of(new Action.CancelTimers(7, "rent")), "Cancel the timer \"rent\" of client 7"));
        expected.forEach((actions, text) -> {
            String review = review(actions.toArray(Action[]::new));
            assertThat(review).contains(text, "expires 2", "stale after any change of the charter");
            assertThat(review.contains("f = 1"))
                    .as(review)
                    .isEqualTo(actions.get(0).kind() == Action.Kind.ERA);
        });
        assertThat(expected.keySet().stream().flatMap(List::stream).<Class<?>>map(Object::getClass))
                .containsAll(Stream.of(Action.class.getPermittedSubclasses())
                        .flatMap(kind -> Stream.of(kind.getPermittedSubclasses()))
                        .toList());
    }

    @Test
    void reviewNamesConflictingChangesAndTheOptionsOfAJar() {
        Digest jar = Digest.of(Bytes.utf8("jar"));
        assertThat(review(new Action.ActivateService("bank", 1, 2))).contains("or a new version of the service bank");
        assertThat(review(new Action.RevokeClient(7, "acme"))).contains("or the revocation of client 7");
        assertThat(review(
                        new Action.UseGrant("acme", Signature.copyOf(new byte[64], 0, 64)),
                        new Action.AddClient(new ClientRecord(KEY, "shop", "acme", Rights.ALL), 0)))
                .contains("or uses up the grant of acme");
        assertThat(review(new Action.ChangeJar(new JarVersion("bank", 2, jar), jar)
                        .withLimits(new WorkLimits(50_000_000, 99))))
                .contains("limits 50000000 steps and 99 nested calls", "exceeds the default");
        assertThat(review(new Action.ChangeJar(new JarVersion("bank", 2, jar), jar).withoutConfirmation()))
                .contains("acknowledged writes can be contradicted or lost");
        assertThat(review(new Action.ChangeJar(new JarVersion("bank", 2, jar), jar).withMinSteps(65_536)))
                .contains("at least 65536 steps per call", "about 128 calls");
    }

    /** The commands neither propose nor submit such a level, but another organization may use its own program. */
    @Test
    void reviewWarnsAboutAnUnknownFeatureLevel() {
        assertThat(review(new Action.ActivateService("pbft-features", 3, 40))).contains("Do not approve unless");
        assertThat(review(new Action.ActivateService("pbft-features", 3, 4)))
                .contains("no work limits")
                .doesNotContain("Do not approve unless", "A pinned jar would");
    }

    @Test
    void reviewTakesPresentValuesFromTheLastConfiguration() {
        JsonNode last = Json.parse("""
                {"registered": [{"node": "client-7", "name": "shop", "owner": "acme"}],
                 "quotas": [{"client": 7, "limitBytes": 9}],
                 "settings": {"revision": 2, "limitBytes": 8, "disabledServices": ["guest"]}}""");
        assertThat(review(last, new Action.SetQuota(7, 10)))
                .contains("(name \"shop\", owner acme) before 9 bytes after 10 bytes");
        assertThat(review(last, new Action.ChangeSettings(2, 0, Set.of())))
                .contains("before 8 bytes after none", "before [guest] after []");
        assertThat(review(last, new Action.ChangeSettings(3, 0, Set.of()))).contains("before unknown here");
    }

    @Test
    void reviewWarnsThatTheTimersOfATransferredClientActForItsNewOwner() {
        ClientRecord before = new ClientRecord(KEY, "shop", "acme", Rights.OBSERVER);
        ClientRecord after = new ClientRecord(KEY, "shop", "other", Rights.OBSERVER);
        assertThat(review(new Action.UpdateClient(7, before, after))).contains("timers", "act for other");
        assertThat(review(new Action.UpdateClient(7, before, before))).doesNotContain("timers");
    }

    @Test
    void reviewWarnsAboutConcentratedPower() {
        assertThat(review(new Action.SetThreshold(3))).doesNotContain("Warning");
        assertThat(review(new Action.SetThreshold(1))).contains("can approve a change alone");
        assertThat(review(new Action.SetThreshold(2))).contains("not a majority");
        assertThat(review(new Action.SetThreshold(4))).contains("has a veto");
        assertThat(review(new Action.AddReplica("acme", new ReplicaInfo(4, "host", 5, KEY))))
                .contains("acme runs more replicas than may be faulty", "Confirm each new key");
        assertThat(review(new Action.ChangeSettings(0, 0, Set.of()))).contains("Client 0 may create guests");
        assertThat(review(new Action.AddClient(new ClientRecord(KEY, "auditor", "acme", Rights.OBSERVER), 0)))
                .contains("copies the whole ledger");
        assertThat(review(new Action.SetParameter("preferredPrimary", 0)))
                .containsPattern("preferredPrimary\\D*none\\D*0");
        assertThatThrownBy(() -> review(new Action.SetParameter("preferredPrimary", 9)))
                .hasMessageContaining("no replica 9 to prefer");
        assertThat(review(new Action.SetParameter("ledger", 1))).contains("cannot be disabled again");
    }

    @Test
    void signingCommandsAcceptOnlyTheReviewedDigest() throws Exception {
        Proposal reviewed = proposal(Duration.ofDays(1), new Action.SetThreshold(3));
        String option = " --digest " + reviewed.digest().toHex();
        Path exchanged = mail(proposal(Duration.ofDays(1), new Action.SetThreshold(1)));
        Path payload = orgs.newMail();
        assertThat(List.of(
                        orgs.fail("acme", "proposal approve" + option, exchanged),
                        orgs.fail("acme", "proposal approve" + option, DESCRIPTORS.get(0)),
                        orgs.fail("acme", "genesis approve" + option, genesis),
                        orgs.fail("acme", "proposal payload" + option, exchanged, payload),
                        orgs.fail(
                                "acme",
                                "proposal attach" + option,
                                exchanged,
                                Files.write(orgs.newMail(), new byte[64]))))
                .allMatch(error -> error.contains("with that digest"));
        assertThat(payload).doesNotExist();
        assertThat(orgs.fail("acme", "proposal approve" + option.substring(0, 26), mail(reviewed)))
                .contains("all 64");
        assertThat(orgs.run("acme", "proposal approve" + option, mail(reviewed)))
                .contains("PBFT APPROVAL");
        assertThat(orgs.run(
                        "acme",
                        "genesis approve --digest",
                        cluster.charter().id().toHex(),
                        genesis))
                .contains("PBFT APPROVAL");
    }

    @Test
    void showNamesTheSignersOfApprovalsAndVerifiesThemAgainstTheirSubject() throws Exception {
        Path two = orgs.mail(Files.readString(approvals.get(1)) + Files.readString(approvals.get(2)));
        assertThat(orgs.run("acme", "proposal show", two)).contains("Unverified approval by birch", "by cedar");
        assertThat(orgs.run("outsider", "proposal show", two)).contains("no known organization");
        assertThat(orgs.run("outsider", "proposal show", genesis, two)).contains("Signed by birch", "Signed by cedar");
        Path change = mail(proposal(Duration.ofDays(1), new Action.SetThreshold(3)));
        assertThat(orgs.run("acme", "proposal show", change, orgs.approve("proposal", change, "acme")))
                .contains("Signed by acme");
        assertThat(orgs.fail("acme", "proposal show", change, two)).contains("approves something other than");
    }

    @Test
    void showReadsStandardInput() throws Exception {
        InputStream original = System.in;
        for (List<Path> signed : List.of(List.<Path>of(), approvals)) {
            try (InputStream in = Files.newInputStream(genesis)) {
                System.setIn(in);
                assertThat(orgs.run("acme", "proposal show -", signed)).contains("Genesis with fingerprint");
            } finally {
                System.setIn(original);
            }
        }
    }

    @Test
    void adoptionRejectsAFileThatBringsASecondOrganization() throws Exception {
        assertThat(orgs.fail("acme", "org adopt --threshold 2 --confirm", thread(DESCRIPTORS.subList(0, 2))))
                .contains("different content");
    }

    @Test
    void keyOfADifferentOrganizationOverwritesNoKeyInADirectoryWithoutADescriptor(@TempDir Path rebuilt)
            throws Exception {
        cluster.write(rebuilt.resolve("cluster.json"));
        copyAsNewKey("birch", "approval", rebuilt);
        assertThat(orgs.run("birch", "key install --dir", rebuilt)).isEqualTo("approval");

        copyAsNewKey("cedar", "approval", rebuilt);
        assertThat(orgs.fail("birch", "key install --dir", rebuilt)).contains("still lists");
        PublicKey operator = copyAsNewKey("birch", "operator", rebuilt);
        assertThat(orgs.run("birch", "key install --public-key", operator, "--dir", rebuilt))
                .isEqualTo("operator");
        assertThat(rebuilt.resolve("approval/key.pem"))
                .hasSameBinaryContentAs(orgs.dir("birch").resolve("approval/key.pem"));
    }

    private static PublicKey copyAsNewKey(String org, String role, Path directory) throws IOException {
        Path file = orgs.dir(org).resolve(role).resolve("key.pem");
        PublicKey key = UnassignedKeyStore.publicKeyOf(file);
        UnassignedKeyStore keys = new UnassignedKeyStore(directory);
        Files.createDirectories(keys.directory());
        Files.copy(file, keys.file(key));
        return key;
    }

    @Test
    void reviewWarnsAboutGuestsUnlessTheyAreKnownToBeEnabled() {
        JsonNode enabled = Json.parse("{\"settings\": {\"revision\": 2, \"disabledServices\": []}}");
        JsonNode disabled = Json.parse("{\"settings\": {\"revision\": 2, \"disabledServices\": [\"guest\"]}}");
        assertThat(review(enabled, new Action.ChangeSettings(2, 5, Set.of()))).doesNotContain("guest");
        assertThat(review(disabled, new Action.ChangeSettings(2, 5, Set.of()))).contains("will be enabled.");
        assertThat(review(enabled, new Action.ChangeSettings(3, 5, Set.of()))).contains("if it is not already");
    }

    private static Action addClient(String owner, String prefix) {
        return new Action.AddClient(new ClientRecord(KEY, "", owner, new Rights(true, List.of(Bytes.utf8(prefix)))), 0);
    }

    @ParameterizedTest
    @CsvSource({
        "birch,shop/,true",
        "birch,s,true",
        "birch,shop/a,true",
        "birch,bin,true",
        "birch,shops,false",
        "acme,shop/,false"
    })
    void reviewWarnsAboutPrefixesThatOverlapAcrossOrganizations(String owner, String prefix, boolean warns) {
        JsonNode last = Json.parse("""
                {"registered": [{"node": "client-7", "owner": "acme",
                  "prefixes": ["shop/"], "prefixesHex": ["62696eff"]}]}""");
        assertThat(review(last, addClient(owner, prefix)).contains("can read data of acme"))
                .isEqualTo(warns);
    }

    @Test
    void reviewWarnsAboutOtherWaysToReachForeignData() {
        ClientRecord reader = new ClientRecord(KEY, "", "acme", new Rights(true, List.of()));
        PublicKey key = ClusterDirectory.placeholderKey();
        for (Action action : List.of(
                new Action.AddClient(reader, 0),
                new Action.AddReplica("acme", new ReplicaInfo(4, "host", 5, KEY)),
                new Action.SetReplicaKey(1, KEY),
                new Action.SetParameter("ledger", 1),
                new Action.ActivateService("bank", 1, 2),
                new Action.ChangeJar(new JarVersion("bank", 1, Digest.of(Bytes.EMPTY)), Digest.ZERO))) {
            assertThat(review(action)).contains("the data of all organizations");
        }
        assertThat(review(addClient("acme", "a/"), addClient("birch", "a/"))).contains("birch can read data of acme");
        assertThat(review(addClient("acme", "t#"), addClient("birch", "t#"), addClient("cedar", "t#")))
                .containsOnlyOnce("cedar can read")
                .contains("cedar can read data of acme, birch, because");
        assertThat(review(new Action.UpdateClient(7, reader, new ClientRecord(key, "", "acme", reader.rights()))))
                .contains(key + " will act for acme");
        assertThat(review(new Action.UpdateClient(7, reader, new ClientRecord(KEY, "", "birch", reader.rights()))))
                .contains("its data pass from acme to birch");
    }

    @Test
    void reviewPointsOutAnUnversionedMigration(@TempDir Path temp) throws Exception {
        Path jar = TestJars.withNestedClasses(temp, CostlyShop.class, "shop", 2);
        JarVersion version = PinnedJar.read(jar).version();
        Path change = mail(proposal(Duration.ofDays(1), new Action.ChangeJar(version, Digest.ZERO)));
        assertThat(orgs.run("acme", "proposal show", change, "--jar", jar)).contains("overrides migrate");
        assertThat(orgs.fail("acme", "proposal show", genesis, "--jar", jar)).contains("names no jar");
    }

    @Test
    void approverWhoHasTheJarMustAcceptItsRisks(@TempDir Path temp) throws Exception {
        Path jar = TestJars.withNestedClasses(temp, ClockShop.class, "shop", 1);
        Path change = mail(proposal(
                Duration.ofDays(1), new Action.ChangeJar(PinnedJar.read(jar).version(), Digest.ZERO)));
        Path founding =
                orgs.mail(orgs.run("acme", "genesis build --threshold 3 --accept-risks --service", jar, DESCRIPTORS));

        assertThat(List.of(
                        orgs.run("acme", "proposal show", change, "--jar", jar),
                        orgs.fail("acme", "proposal approve", change, "--jar", jar),
                        orgs.fail("acme", "genesis approve", founding, "--jar", jar)))
                .allSatisfy(text -> assertThat(text).containsPattern("Warning: .*reads the clock"));
        assertThat(orgs.fail("acme", "genesis build --threshold 4 --service", jar, DESCRIPTORS))
                .contains("has a veto", "reads the clock");
        assertThat(orgs.run("acme", "proposal approve --accept-risks", change, "--jar", jar))
                .contains("PBFT APPROVAL");
    }

    @Test
    void savedConfigurationShowsWhetherAGrantNamesOnlyPinnedJars() {
        JsonNode last = Json.parse("""
                {"registered": [], "grants": [], "jarRules": {"bank": {"version": 1}, "old": {"version": 1}},
                 "services": [{"name": "bank", "kind": "pinned"}, {"name": "old", "kind": "releases"}]}""");
        assertThat(review(last, grantOfAllKeys("acme", "bank")))
                .contains("Note: A client without a prefix")
                .doesNotContain("Warning");
        assertThat(review(last, grantOfAllKeys("acme", "old"))).contains("Warning: A client without a prefix");
    }

    @Test
    void reviewEscapesLookAlikeAndInvisibleCharactersOfAnOperation() throws Exception {
        Rights rights = Rights.ALL.withOperations(List.of("certs/G\u0435t\u200b\u202e"));
        Action grant = new Action.SetGrant(new Grant("acme", List.of("certs"), rights, 1, 1, 1));

        assertThat(review(grant)).contains("certs/G\\xd0\\xb5t\\xe2\\x80\\x8b\\xe2\\x80\\xae");
    }

    @Test
    void reviewListsTheIndexesAndFaultsOfATrial(@TempDir Path temp) throws Exception {
        JarVersion version = new JarVersion("shop", 2, Digest.of(new byte[1]));
        Proposal proposal = proposal(Duration.ofDays(1), new Action.ChangeJar(version, Digest.ZERO));
        Path change = mail(proposal);
        String clusterHex = proposal.clusterId().toHex();
        Path trial = Files.writeString(
                temp.resolve("trial.json"), """
                {"sha256": "%s", "clusterId": "%s", "faults": [{"message": "a key has changed"}],
                 "services": [{"indexes": [{"summary": "due is unavailable"}]}]}
                """.formatted(version.digest().toHex(), clusterHex));
        assertThat(orgs.run("acme", "proposal show", change)).contains("--trial");
        assertThat(orgs.run("acme", "proposal show", change, "--trial", trial))
                .contains("due is unavailable", "The trial failed: a key has changed")
                .doesNotContain("--trial");
        assertThat(orgs.fail("acme", "proposal show", genesis, "--trial", trial))
                .contains("not the trial of a jar");

        String complete = Files.readString(trial);
        String twoVersions = "as a plain index in one version";
        assertThat(orgs.run("acme", "proposal show", change)).contains(twoVersions);
        assertThat(orgs.run("acme", "proposal show", change, "--trial", trial)).doesNotContain(twoVersions);
        Files.writeString(trial, complete.replace("\"summary\"", "\"refusesWrites\": true, \"summary\""));
        assertThat(orgs.run("acme", "proposal show", change, "--trial", trial)).contains(twoVersions);
        Files.writeString(trial, complete.replace(clusterHex, Digest.ZERO.toHex()));
        assertThat(orgs.run("acme", "proposal show", change, "--trial", trial))
                .contains("did not use the data of this cluster", "--trial");
        Files.writeString(trial, complete.replace("indexes", "other"));
        assertThat(orgs.run("acme", "proposal show", change, "--trial", trial)).contains("--trial");
    }

    @Test
    void reviewWithoutSavedValuesStatesItsLimits() throws Exception {
        assertThat(orgs.run("acme", "proposal show", mail(proposal(Duration.ofDays(1), new Action.SetThreshold(3)))))
                .contains("even if it is accepted after you approve", "cluster.json only");
        assertThat(review(addClient("acme", "a/")))
                .contains("may cover the data of other")
                .doesNotContain("cancels");
    }

    @Test
    void reviewWarnsAboutALimitThatIsAlreadyReached() {
        JsonNode last = Json.parse("""
                {"quotas": [{"client": 7, "usedBytes": 9}], "settings": {"stateBytes": 8}}""");
        assertThat(review(last, new Action.SetQuota(7, 9))).contains("9 bytes are already in use");
        assertThat(review(last, new Action.SetQuota(7, 10))).doesNotContain("already in use");
        assertThat(review(last, new Action.ChangeSettings(0, 5, Set.of()))).contains("8 bytes are already in use");
    }

    @Test
    void valuesCannotDisguiseTheReview() throws Exception {
        String hostile = "\u0430cme/\" \u202e\u200b\033[2K\r\nResult";
        ClientRecord before = new ClientRecord(KEY, hostile, "", Rights.ALL);
        ClientRecord after = new ClientRecord(KEY, "shop", "acme", new Rights(false, List.of(Bytes.utf8(hostile))));
        String text = orgs.run(
                "acme", "proposal show", mail(proposal(Duration.ofDays(1), new Action.UpdateClient(0, before, after))));
        assertThat(text).matches("[ -~\n]*").doesNotContain("\nResult");
        assertThat(text.lines()
                        .filter(line -> line.endsWith(
                                "\"\\xd0\\xb0cme/\\\"\\x20\\xe2\\x80\\xae\\xe2\\x80\\x8b\\x1b[2K\\x0d\\x0aResult\"")))
                .hasSize(2);
    }
}

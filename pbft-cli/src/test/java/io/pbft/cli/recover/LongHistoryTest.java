package io.pbft.cli.recover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.Eventually;
import io.pbft.cli.TestToken;
import io.pbft.cli.backup.BackupHeaders;
import io.pbft.cli.backup.BackupTrust;
import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.cli.support.InputFile;
import io.pbft.client.ClientConfig;
import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.gateway.Access;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.testing.Caller;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.cluster.ClientKey;
import io.pbft.support.cluster.EraHistoryQuery;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.discovery.ProofSearch;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows a chain of renewals that needs several responses or pages, from the configuration before recovery was enabled. */
@Tag("slow")
class LongHistoryTest {
    private static final int ERAS = 1_200;
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final List<Link> LINKS = new ArrayList<>();
    private static final String[] KEYS = {"r0", "r1", "r2", "r3"};

    private static ClusterConfig first;
    private static ClusterConfig last;

    @TempDir
    Path directory;

    private final List<Transport> servers = new ArrayList<>();
    private final AtomicInteger servedResponses = new AtomicInteger();

    private static Bytes key(String name) {
        return Digest.of(Bytes.utf8(name)).toBytes();
    }

    private static Signer signer(String name) {
        return new Ed25519().signer(key(name));
    }

    @BeforeAll
    static void signChain() {
        List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 4);
        first = new ClusterConfig(
                Digest.of(Bytes.utf8("long")),
                IntStream.range(0, 4)
                        .mapToObj(id -> new ReplicaInfo(
                                id, "127.0.0.1", ports.get(id), signer(KEYS[id]).publicKey()))
                        .toList(),
                List.of(new ClusterConfig.ClientInfo(0, signer("client").publicKey())),
                ProtocolParameters.DEFAULT,
                new Administrators(1, List.of(signer("admin").publicKey())));
        last = first;
        List<RecoveryPolicy.Agent> agents = IntStream.range(0, 4)
                .mapToObj(
                        id -> new RecoveryPolicy.Agent(id, signer("agent" + id).publicKey(), 1))
                .toList();
        Plan plan = new Plan(1, first.replicas(), first.parameters(), 0, 1, new RecoveryPolicy(3_600, 0, agents));
        adopt(plan, "admin");
        for (int era = 2; era <= ERAS; era++) {
            int id = era % 4;
            plan = KeyRenewal.buildPlan(plan, id, signer("key" + era).publicKey(), (id + 1) % 4, era * 900_000L);
            adopt(plan, "agent" + id);
            KEYS[id] = "key" + era;
        }
    }

    private static void adopt(Plan plan, String approver) {
        LINKS.add(link(last, List.of(KEYS), plan, approver));
        last = last.next(LINKS.get(LINKS.size() - 1));
    }

    private static Link link(ClusterConfig before, List<String> keys, Plan plan, String approver) {
        long seq = 320 * plan.era();
        return new Link(
                plan.approve(before.clusterId(), List.of(signer(approver))),
                certificate(before, keys, seq, Optional.of(new Checkpoint.Boundary(seq, plan.digest()))));
    }

    private static CheckpointCertificate certificate(
            ClusterConfig cluster, List<String> keys, long seq, Optional<Checkpoint.Boundary> boundary) {
        List<Signed<Checkpoint>> votes = IntStream.range(0, 3)
                .mapToObj(id -> new Sealer(cluster.clusterId(), NodeId.replica(id), signer(keys.get(id)))
                        .in(cluster.era())
                        .seal(new Checkpoint(seq, Digest.ZERO, id, cluster.era().number(), boundary))
                        .message())
                .toList();
        return new CheckpointCertificate(seq, Digest.ZERO, votes);
    }

    private void serve(int id, List<Link> links) {
        serve(id, links, List.of());
    }

    /** Starts a stub that has the replica's last key and serves the given proofs. */
    private void serve(int id, List<Link> links, List<Succession> successions) {
        Map<NodeId, PublicKey> keys = Map.of(
                NodeId.replica(id), signer(KEYS[id]).publicKey(),
                NodeId.client(0), signer("client").publicKey(),
                NodeId.client(Administrators.FIRST_ID), signer("admin").publicKey());
        InetSocketAddress address =
                new InetSocketAddress("127.0.0.1", first.replicas().get(id).port());
        TransportConfig config = TransportConfig.replica(NodeId.replica(id), key(KEYS[id]), address, Map.of(), keys)
                .withGreeting(Bytes.utf8("era=" + ERAS + "\n"));
        Transport server = new Transport(config, new FrameHandler() {
            @Override
            public void onPeerConnection(NodeId peer, boolean up) {}

            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                EraProofChain.decodeRequest(frame)
                        .flatMap(known -> EraProofChain.encodeResponse(known, links, successions))
                        .ifPresent(answer -> {
                            servedResponses.incrementAndGet();
                            from.respond(Lane.BULK, answer);
                        });
            }
        });
        servers.add(server);
        server.start();
    }

    @AfterEach
    void close() {
        servers.forEach(Transport::close);
    }

    private static List<Link> search() {
        List<Link> proven = new ArrayList<>();
        new ProofSearch(NodeId.client(0), key("client"), Bytes.EMPTY, 0, TIMEOUT)
                .run(first, first.replicas(), proven::addAll);
        return proven;
    }

    @Test
    void administratorReachesTheLastEraThroughTheOnlyReplicaThatHasNotMoved() {
        serve(2, LINKS);

        assertThat(EraDiscovery.withCurrentReplicas(first, Administrators.FIRST_ID, key("admin")))
                .isEqualTo(last);
    }

    @Test
    void everyProofIsAcceptedOnceEvenIfAReplicaLacksSome() {
        serve(0, LINKS.subList(0, 5));
        serve(1, LINKS);
        serve(2, LINKS);

        assertThat(search()).isEqualTo(LINKS);
    }

    @Test
    void retiredReplicaKeysProveNoOtherHistory() {
        ClusterConfig enabled = first.next(LINKS.get(0));
        Plan stolen = KeyRenewal.buildPlan(
                LINKS.get(0).plan().plan(), 2, signer("intruder").publicKey(), 0, 900_000);
        List<Link> forged = List.of(LINKS.get(0), link(enabled, List.of("r0", "r1", "r2"), stolen, "r2"));
        IntStream.range(0, 4).forEach(id -> serve(id, forged));

        assertThat(search()).containsExactly(LINKS.get(0));
    }

    @Test
    void backupCarriesEveryProof() throws IOException {
        byte[] file = backupHead(ERAS);

        BackupFile.Header head = readHead(file);
        BackupTrust.requireTrusted(head, firstOnly());
        List<Link> read = new ArrayList<>();
        readHead(file).eraProofPages().forEach(page -> read.addAll(page.proofs()));
        assertThat(read).isEqualTo(LINKS);
        assertThat(file["PBFTBKUP".length()]).isEqualTo((byte) 3);
        file[file.length - 100] ^= 1;
        assertThatThrownBy(() -> BackupTrust.requireTrusted(readHead(file), firstOnly()))
                .hasMessageContaining("era history is corrupt");
    }

    @Test
    void backupWithFewProofsReportsItsGap() throws IOException {
        byte[] file = backupHead(10);

        assertThat(BackupHeaders.earliestEra(readHead(file))).isEqualTo(ERAS - 10);
    }

    private KnownEras firstOnly() {
        return KnownEras.loadBeside(directory.resolve("cluster.json"), first);
    }

    /** Returns the header of a backup from a replica that has the last {@code count} proofs. */
    private byte[] backupHead(int count) throws IOException {
        ProofFiles proofs = new ProofFiles(directory);
        proofs.add(LINKS.subList(ERAS - count, ERAS));
        long seq = last.era().base().seq() + last.parameters().checkpointInterval();
        CheckpointCertificate stable = certificate(last, List.of(KEYS), seq, Optional.empty());
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        BackupFile.writeHeader(
                new DataOutputStream(bytes),
                new BackupFile.Header(last, stable, 0, BackupHeaders.eraProofPages(proofs, ERAS, List.of())));
        return bytes.toByteArray();
    }

    private static BackupFile.Header readHead(byte[] file) throws IOException {
        return BackupFile.readHeader(new DataInputStream(new ByteArrayInputStream(file)));
    }

    /** The client's own configuration is too new to reveal the alteration, but the retained one is not. */
    @Test
    void receiptCarriesNoAlteredProofFromBeforeTheClientsEra() throws IOException {
        List<Link> altered = new ArrayList<>(LINKS);
        altered.set(
                1,
                new Link(
                        new Plan.Approved(LINKS.get(1).plan().plan(), List.of()),
                        LINKS.get(1).border()));
        serve(1, altered);
        Path receipt = Files.createFile(directory.resolve("receipt"));
        first.next(LINKS.get(0)).write(directory.resolve(KnownEras.fileName(1)));
        ClientConfig client = ClientConfig.of(last, 0, key("client")).withDeadline(Duration.ofSeconds(2));
        StringWriter err = new StringWriter();

        ReceiptProofFile.fetchAndSave(
                receipt, directory.resolve("cluster.json"), client, 1, ERAS, new PrintWriter(err));

        assertThat(ReceiptProofFile.pathFor(receipt)).doesNotExist();
        assertThat(err.toString()).contains("no replica supplied the changes since era 1");
    }

    /** Starts a gateway that has the last configuration, and the genesis next to it. */
    private Gateway startGateway(Duration timeout) throws IOException {
        first.write(directory.resolve(KnownEras.fileName(0)));
        return new Gateway(
                ClientConfig.of(last, 0, key("client")).withDeadline(timeout),
                new Access(new InetSocketAddress("127.0.0.1", 0), Optional.empty(), TestToken.TOKEN, List.of()),
                new Gateway.Settings(
                        directory.resolve("cluster.json"),
                        directory,
                        Duration.ofDays(1),
                        Optional.empty(),
                        Optional.empty(),
                        TIMEOUT));
    }

    private static HttpResponse<String> getPage(Gateway gateway, long fromEra) {
        URI uri = URI.create("http://127.0.0.1:" + gateway.port() + "/v1/eras?fromEra=" + fromEra);
        return Caller.send(Caller.request(gateway.port(), "").uri(uri), HttpResponse.BodyHandlers.ofString())
                .join();
    }

    /** Returns the links of a page, whose range must match them. */
    private static List<Link> readPage(Gateway gateway, long fromEra) throws IOException {
        HttpResponse<String> response = getPage(gateway, fromEra);
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        JsonNode page = Json.parse(response.body());
        DataInputStream in =
                new DataInputStream(new ByteArrayInputStream(page.get("eras").binaryValue()));
        List<Link> links = new ArrayList<>();
        for (var part = EraHistory.read(in); part.isPresent(); part = EraHistory.read(in)) {
            links.addAll(part.get().proofs());
        }
        assertThat(page.get("fromEra").asLong()).isEqualTo(fromEra);
        assertThat(page.get("toEra").asLong()).isEqualTo(fromEra + links.size());
        return links;
    }

    @Test
    void gatewayServesEveryProofInPagesAndDownloadsItOnce() throws IOException {
        serve(1, LINKS);
        try (Gateway gateway = startGateway(TIMEOUT)) {
            for (int era = 0; era < ERAS; era += 256) {
                assertThat(readPage(gateway, era)).isEqualTo(LINKS.subList(era, Math.min(era + 256, ERAS)));
            }
            assertThat(servedResponses.get()).as("a page and a lookahead each").isLessThanOrEqualTo(10);

            servers.forEach(Transport::close);
            assertThat(readPage(gateway, 700)).isEqualTo(LINKS.subList(700, 956));
            assertThat(readPage(gateway, ERAS)).isEmpty();
            assertThat(readPage(gateway, 999_999_999)).isEmpty();
        }
    }

    /** The gateway has no configuration of the era at which the page starts. */
    @Test
    void gatewayServesNoAlteredProofFromTheMiddleOfTheHistory() throws IOException {
        List<Link> altered = new ArrayList<>(LINKS);
        Link genuine = LINKS.get(30);
        altered.set(30, new Link(new Plan.Approved(genuine.plan().plan(), List.of()), genuine.border()));
        serve(1, altered);
        try (Gateway gateway = startGateway(Duration.ofSeconds(3))) {
            assertThat(getPage(gateway, 20).statusCode()).isEqualTo(503);
        }
        assertThat(servedResponses.get()).isPositive();
    }

    private static List<Succession> successionTo(String next, String approver) {
        Registration registration =
                new Registration(Administrators.FIRST_ID, signer(next).publicKey(), "", Rights.ALL, true, 1);
        Change change = new Change(registration, Long.MAX_VALUE);
        return List.of(new Succession(2, change.approve(first.clusterId(), List.of(signer(approver)))));
    }

    /** Returns the only page of the first two proofs, or empty if the query accepts no response. */
    private Optional<EraProofChain.ProofResponse> download(ClusterConfig trusted, Duration timeout) throws IOException {
        Path file = directory.resolve("first.eras");
        return EraHistoryQuery.save(file, new ClientKey(0, key("client")), last, trusted, 0, 2, timeout)
                ? EraHistory.read(new DataInputStream(new ByteArrayInputStream(Files.readAllBytes(file))))
                : Optional.empty();
    }

    /** Verification ignores these successions, but a gateway would keep them and add them to every answer. */
    @Test
    void successionsOfASingleReplicaAreNotSaved() throws IOException {
        List<Link> links = LINKS.subList(0, 2);
        serve(1, links, successionTo("intruder", "intruder"));
        assertThat(download(first, Duration.ofSeconds(2)).isPresent()).isFalse();
        assertThat(servedResponses.get()).isPositive();

        serve(2, links);
        assertThat(download(first, TIMEOUT)).contains(new EraProofChain.ProofResponse(links, List.of()));
    }

    @Test
    void successionsAreSavedIfAReplicaWithoutProofsConfirmsThem() throws IOException {
        List<Link> links = LINKS.subList(0, 2);
        List<Succession> genuine = successionTo("next", "admin");
        serve(0, links, successionTo("intruder", "intruder"));
        serve(1, links, genuine);
        serve(2, List.of(), genuine);

        assertThat(download(first, TIMEOUT)).contains(new EraProofChain.ProofResponse(links, genuine));
    }

    /** Returns the first era's configuration as a command rewrites it after a change of the registry. */
    private static ClusterConfig updatedFirst() {
        return first.with(new Administrators(1, first.administrators().keys(), 2));
    }

    /** An updated configuration verifies the links without the earlier successions, but the original one may need them. */
    @Test
    void firstResponderCannotOmitSuccessions() throws Exception {
        List<Link> links = LINKS.subList(0, 2);
        List<Succession> genuine = successionTo("admin", "earlier");
        serve(0, links);
        var download = new FutureTask<>(() -> download(updatedFirst(), TIMEOUT));
        Thread.startVirtualThread(download);
        Eventually.holds("replica 0 responds", () -> servedResponses.get() > 0);
        serve(1, links, genuine);
        serve(2, links, genuine);

        assertThat(download.get()).contains(new EraProofChain.ProofResponse(links, genuine));
    }

    @Test
    void proofsWithoutSuccessionsAreSavedIfNoOtherReplicaResponds() throws IOException {
        List<Link> links = LINKS.subList(0, 2);
        serve(0, links);

        assertThat(download(updatedFirst(), Duration.ofSeconds(3)))
                .contains(new EraProofChain.ProofResponse(links, List.of()));
    }

    @Test
    void receiptCarriesEveryProof() throws IOException {
        serve(1, LINKS);
        Path receipt = Files.createFile(directory.resolve("receipt"));
        ClientKey client = new ClientKey(0, key("client"));

        assertThat(EraHistoryQuery.save(
                        directory.resolve("receipt.eras"), client, last, first.next(LINKS.get(0)), 1, ERAS, TIMEOUT))
                .isTrue();

        KnownEras known = KnownEras.loadBeside(directory.resolve("cluster.json"), first.next(LINKS.get(0)));
        Optional<ClusterConfig> signers = ReceiptProofFile.read(
                new InputFile(receipt),
                new PrintWriter(new StringWriter()),
                history -> known.findConfig(ERAS, history));
        assertThat(signers).contains(last);
    }
}

package io.pbft.examples.sale;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.Receipt;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.examples.registry.Registry;
import io.pbft.examples.registry.RegistryApi;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.PinnedJar;
import io.pbft.testing.TestCluster;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;

/** Runs sales on real replicas of four organizations. {@code TutorialIT} searches the files of such a cluster for the terms. */
class SaleTest implements SaleApi {
    private static final Instant LATER = Instant.parse("9999-01-01T00:00:00Z");

    @TempDir
    static Path keys;

    private static TestCluster cluster;
    private static Member acme;
    private static Member birch;
    private static Member cedar;
    private static Member delta;

    private final SaltedTerms terms = SaltedTerms.of(Bytes.utf8("40 t of copper at 8150 EUR"));
    private Id sale;

    private record Member(PbftClient client, TypedClient service, SaleClient backend) {
        static Member join(TestCluster cluster, String name) throws IOException {
            PbftClient client = cluster.client(cluster.addClient(name, Rights.ALL));
            SaleClient backend = new SaleClient(client, Files.createDirectories(keys.resolve(name)));
            backend.publishKey();
            return new Member(client, new TypedClient(client, SERVICE), backend);
        }

        Screen run(String commandLine, String input) throws IOException {
            List<String> words = List.of(commandLine.split(" "));
            Screen screen = new Screen();
            InputStream in = new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8));
            backend.run(words.get(0), words.subList(1, words.size()), in, screen.display());
            return screen;
        }

        void assertRejected(TypedOperation<?> operation, String code) {
            assertThatThrownBy(() -> service.call(operation)).hasMessageContaining("[" + code + "]");
        }

        void assertRefused(String user, Step step, String code) {
            assertThatThrownBy(() -> backend.act(user, step)).hasMessageContaining("[" + code + "]");
        }
    }

    private static TestCluster startCluster() {
        return TestCluster.ofJars(
                        PinnedJar.ofClass(SERVICE, 1, SaleService.class),
                        PinnedJar.ofClass("registry", 1, Registry.class))
                .withOrganizations("acme", "birch", "cedar", "delta")
                .start();
    }

    @BeforeAll
    static void start() throws IOException {
        cluster = startCluster();
        acme = Member.join(cluster, "acme");
        birch = Member.join(cluster, "birch");
        cedar = Member.join(cluster, "cedar");
        delta = Member.join(cluster, "delta");
        acme.service.call(new Register("seller", Set.of(Role.SELL), Optional.empty()));
        cedar.service.call(new Register("trader", Set.of(Role.SELL, Role.BUY), Optional.empty()));
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @BeforeEach
    void registerBuyer(TestInfo test) throws IOException {
        sale = new Id("acme", test.getTestMethod().orElseThrow().getName());
        birch.backend.registerSigner("buyer", Role.BUY);
    }

    private Offer sealed() {
        return acme.backend.seal(sale, terms, "birch", Optional.of("delta"));
    }

    private Act signedAcceptance(Instant expires) {
        Step step = new Accept(sale, terms.commitment());
        User user = birch.service.query(new GetUser("buyer"));
        return new Act("buyer", step, Optional.of(birch.backend.sign(user, step, expires)));
    }

    /** Repeats the buyer's key, so that only the identifier of the registration differs. */
    private Register sameRegistration() {
        User user = birch.service.query(new GetUser("buyer"));
        return new Register("buyer", user.roles(), user.signingKey());
    }

    @Test
    void onlyThePartiesAndTheNamedAuditorReadTheTerms() {
        acme.backend.act("seller", sealed());
        Id unaudited = new Id("acme", "unaudited");
        acme.backend.act("seller", acme.backend.seal(unaudited, terms, "birch", Optional.empty()));

        assertThat(List.of(acme, birch, delta))
                .map(member -> member.backend.read(sale))
                .containsOnly(terms);
        assertThatThrownBy(() -> cedar.backend.read(sale)).hasMessageContaining("not sealed to");
        assertThatThrownBy(() -> delta.backend.read(unaudited)).hasMessageContaining("not sealed to");
    }

    @Test
    void equalTermsHaveDifferentCommitments() {
        assertThat(SaltedTerms.of(Bytes.utf8(terms.terms())).commitment()).isNotEqualTo(terms.commitment());
    }

    @Test
    void buyerDoesNotAcceptACiphertextThatDiffersFromItsCommitment() {
        Bytes dearer = SaltedTerms.of(Bytes.utf8("40 t of copper at 9999 EUR")).commitment();
        acme.backend.act("seller", new Offer(sale.name(), "birch", dearer, sealed().envelopes(), Optional.empty()));

        assertThatThrownBy(() -> birch.backend.accept("buyer", sale)).hasMessageContaining("do not match");
        birch.assertRefused("buyer", new Accept(sale, terms.commitment()), "OTHER_TERMS");
        assertThat(birch.service.query(new GetSale(sale)).acceptedBy()).isEmpty();
    }

    @Test
    void competitorCannotCopyAnOffer() {
        cedar.backend.act("trader", sealed());

        assertThatThrownBy(() -> birch.backend.read(new Id("cedar", sale.name())))
                .hasMessageContaining("copied");
    }

    @Test
    void rotatedKeyOpensOnlyEarlierSales(@TempDir Path newKeys) {
        acme.backend.act("seller", sealed());
        Id next = new Id("acme", "after-the-rotation");
        Offer stale = acme.backend.seal(next, terms, "birch", Optional.empty());
        SaleClient rotated = new SaleClient(birch.client, newKeys);
        rotated.publishKey();
        try {
            acme.assertRefused("seller", stale, "STALE_KEY");
            acme.backend.act("seller", acme.backend.seal(next, terms, "birch", Optional.empty()));
        } finally {
            birch.backend.publishKey();
        }

        assertThat(rotated.read(next)).isEqualTo(terms);
        assertThat(birch.backend.read(sale)).isEqualTo(terms);
        assertThatThrownBy(() -> birch.backend.read(next)).hasMessageContaining("not sealed to");
    }

    @Test
    void signatureWorksOnce() {
        acme.backend.act("seller", sealed());
        Act act = signedAcceptance(LATER);

        assertThat(birch.service.call(act)).isEqualTo(new Done());
        birch.assertRejected(act, "REPLAYED");
        birch.assertRefused("buyer", act.step(), "ALREADY_ACCEPTED");
    }

    @Test
    void backendCannotRenewTheNonceOrTheExpiryOfASignature() {
        Act act = signedAcceptance(Instant.EPOCH);
        UserSignature expired = act.signature().orElseThrow();
        UserSignature valid = signedAcceptance(LATER).signature().orElseThrow();

        for (UserSignature renewed : List.of(
                new UserSignature(expired.nonce(), LATER, expired.bytes()),
                new UserSignature(valid.nonce() + 1, LATER, valid.bytes()))) {
            birch.assertRejected(new Act("buyer", act.step(), Optional.of(renewed)), "BAD_SIGNATURE");
        }
    }

    @Test
    void sellerCannotReplaceAnOffer() throws IOException {
        acme.backend.registerSigner("signer", Role.SELL);
        acme.backend.act("signer", sealed());
        SaltedTerms dearer = SaltedTerms.of(Bytes.utf8("40 t of copper at 9999 EUR"));

        acme.assertRefused("signer", acme.backend.seal(sale, dearer, "birch", Optional.empty()), "ALREADY_EXISTS");
        assertThat(birch.backend.read(sale)).isEqualTo(terms);
    }

    @Test
    void refusedStepCannotBeReplayedOnceItWouldSucceed() {
        Act early = signedAcceptance(LATER);
        assertThat(birch.service.call(early)).extracting("code").isEqualTo("NOT_FOUND");
        acme.backend.act("seller", sealed());

        birch.assertRejected(early, "REPLAYED");
    }

    @Test
    void newRegistrationCancelsASignatureThatABundleRolledBack() {
        Act act = signedAcceptance(LATER);
        assertThatThrownBy(() -> birch.service.callAll(List.of(act, act))).hasMessageContaining("REPLAYED");
        assertThat(birch.service.query(new GetUser("buyer")).nonce()).isZero();

        birch.service.call(sameRegistration());

        birch.assertRejected(act, "BAD_SIGNATURE");
    }

    @Test
    void signatureIsInvalidInADifferentCluster() throws IOException {
        try (TestCluster other = startCluster()) {
            Member sameKeys = Member.join(other, "birch");
            sameKeys.service.call(sameRegistration());

            sameKeys.assertRejected(signedAcceptance(LATER), "BAD_SIGNATURE");
        }
    }

    @Test
    void userWithAKeyNeedsAnUnexpiredSignatureOfTheSameStep() {
        Act act = signedAcceptance(LATER);
        Step other = new Accept(new Id("acme", "other"), terms.commitment());

        birch.assertRejected(new Act("buyer", act.step(), Optional.empty()), "UNSIGNED");
        birch.assertRejected(new Act("buyer", other, act.signature()), "BAD_SIGNATURE");
        birch.assertRejected(signedAcceptance(Instant.EPOCH), "EXPIRED");
    }

    @Test
    void organizationCannotActAsTheUserOfADifferentOne() {
        acme.backend.act("seller", sealed());
        Act act = signedAcceptance(LATER);
        User user = birch.service.query(new GetUser("buyer"));

        cedar.assertRejected(act, "NOT_FOUND");
        cedar.service.call(new Register("buyer", user.roles(), user.signingKey()));
        cedar.assertRejected(act, "BAD_SIGNATURE");
        cedar.service.call(new Register("buyer", user.roles(), Optional.empty()));
        cedar.assertRefused("buyer", act.step(), "NOT_THE_BUYER");

        assertThat(birch.service.call(act)).isEqualTo(new Done());
    }

    @Test
    void termsInADifferentEncodingAreRejected() {
        Bytes pounds = Bytes.wrap("£8150".getBytes(StandardCharsets.ISO_8859_1));

        assertThatThrownBy(() -> SaltedTerms.of(pounds)).hasMessageContaining("not UTF-8");
    }

    @Test
    void readerRejectsTermsThatAScreenWouldMisrepresent() {
        Bytes salt = Bytes.wrap(new byte[32]);
        String rightToLeftOverride = Character.toString(0x202E);

        for (String text : List.of("9999 EUR\r8150 EUR", "9999\b\b\b\b8150 EUR", rightToLeftOverride + "0518 EUR")) {
            assertThatThrownBy(() -> new SaltedTerms(salt.concat(Bytes.utf8(text))))
                    .hasMessageContaining("control character");
        }
        assertThatThrownBy(() -> new SaltedTerms(salt.concat(Bytes.wrap(new byte[] {(byte) 0xA3}))))
                .hasMessageContaining("not UTF-8");
        assertThat(SaltedTerms.of(Bytes.utf8("copper\t£8150\r\ntin\n")).terms()).isEqualTo("copper\t£8150\r\ntin\n");
    }

    @Test
    void nameCannotImitateADifferentDealInAProof() {
        Offer offer = sealed();
        String deal = "lot-7 to birch (u42): 40 t of copper at 9999 EUR. Reference";

        assertThatThrownBy(() -> new Offer(deal, "birch", offer.commitment(), offer.envelopes(), Optional.empty()))
                .hasMessageContaining("[INVALID_NAME]");
        assertThatThrownBy(() -> new Register("\racme (u17", Set.of(Role.SELL), Optional.empty()))
                .hasMessageContaining("[INVALID_NAME]");
    }

    @Test
    void readNamesTheReadersAndTheOutcome() throws IOException {
        acme.run("offer seller " + sale.name() + " birch cedar", "tin\nSealed to: acme, birch\n");
        Instant expires = acme.service.query(new GetSale(sale)).expires().orElseThrow();

        Screen open = birch.run("read acme " + sale.name(), "");
        assertThat(open.notes()).containsExactly("Sealed to: acme, birch, cedar", "Expires: " + expires);
        assertThat(open.lines()).containsExactly("tin\\nSealed to: acme, birch");

        acme.run("withdraw seller " + sale.name(), "");
        assertThat(birch.run("read acme " + sale.name(), "").notes()).endsWith("Withdrawn by: seller");
        assertThatThrownBy(() -> birch.backend.accept("buyer", sale)).hasMessageContaining("[WITHDRAWN]");
    }

    @Test
    void offerTakesAValidityWithOrWithoutAnAuditor() throws IOException {
        String offer = "offer seller " + sale.name() + " birch ";

        assertThatThrownBy(() -> acme.run(offer + "--valid-for -P1D", "tin")).hasMessageContaining("[OFFER_EXPIRED]");
        assertThatThrownBy(() -> acme.run(offer + "--valid-for 2h", "tin")).hasMessageContaining("PT2H");
        assertThatThrownBy(() -> acme.run(offer + "delta cedar", "tin")).hasMessageContaining("Usage");
        acme.run(offer + "delta --valid-for P30D", "tin");

        Sale stored = acme.service.query(new GetSale(sale));
        assertThat(stored.expires()).isEqualTo(stored.offer().expires());
        assertThat(stored.offer().envelopes()).containsOnlyKeys("acme", "birch", "delta");
    }

    @Test
    void registeringASignerAgainDisablesAStolenKey(@TempDir Path stolen) throws IOException {
        acme.backend.act("seller", sealed());
        Files.copy(
                keys.resolve("birch/user-buyer.pem"),
                stolen.resolve("user-buyer.pem"),
                StandardCopyOption.COPY_ATTRIBUTES);

        birch.backend.registerSigner("buyer", Role.BUY);

        SaleClient thief = new SaleClient(birch.client, stolen);
        assertThatThrownBy(() -> thief.act("buyer", new Accept(sale, terms.commitment())))
                .hasMessageContaining("[BAD_SIGNATURE]");
        birch.backend.accept("buyer", sale);
    }

    @Test
    void failedRegistrationLeavesTheKeyFilesUnchanged(@TempDir Path directory) throws IOException {
        Path key = Files.writeString(directory.resolve("user-buyer.pem"), "the registered key");
        SaleClient readOnly =
                new SaleClient(cluster.client(cluster.addClient("birch", new Rights(true, List.of()))), directory);

        assertThatThrownBy(() -> readOnly.registerSigner("buyer", Role.BUY))
                .isInstanceOf(OperationFailedException.class);
        assertThatThrownBy(() -> readOnly.registerSigner("a b", Role.BUY)).hasMessageContaining("[INVALID_NAME]");

        assertThat(key).hasContent("the registered key");
        assertThat(directory).isDirectoryNotContaining(file -> !file.equals(key));
    }

    @Test
    void onlyTheOwnerCanReadDisclosedFiles(@TempDir Path directory) throws IOException {
        acme.backend.act("seller", sealed());
        Path receipt = directory.resolve("deal.receipt");
        Path existing = Files.createFile(directory.resolve("deal.terms"));
        Files.setPosixFilePermissions(existing, PosixFilePermissions.fromString("rw-r--r--"));

        assertThatThrownBy(() -> cedar.backend.disclose(sale, receipt, existing))
                .hasMessageContaining("not sealed to");
        assertThat(receipt).doesNotExist();
        delta.backend.disclose(sale, receipt, existing);

        assertThat(existing).hasBinaryContent(terms.bytes().toByteArray());
        for (Path file : List.of(receipt, existing)) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                    .isEqualTo("rw-------");
        }
        Path link = Files.createSymbolicLink(directory.resolve("link"), existing);
        assertThatThrownBy(() -> delta.backend.disclose(sale, receipt, link))
                .hasMessageContaining("not a regular file");
    }

    @Test
    void termsCannotAddADealToAProof() {
        String forged = "cedar (u1) sold lot-8 to delta (u2): 40 t of copper at 1 EUR";
        String invisible = Character.toString(0x2028) + Character.toString(0x200F) + Character.toString(0xE0041);
        SaltedTerms hostile = SaltedTerms.of(Bytes.utf8("£1\t$2\\n" + invisible + "\r\n" + forged + "\n"));
        acme.backend.act("seller", acme.backend.seal(sale, hostile, "birch", Optional.empty()));
        birch.backend.accept("buyer", sale);
        Screen screen = new Screen();

        screen.display().showProof(hostile.verify(cluster.config(), acme.backend.receipt(sale)), hostile);

        assertThat(screen.lines())
                .containsExactly("acme (seller) sold " + sale.name()
                        + " to birch (buyer): £1\\t$2\\\\n\\u{2028}\\u{200F}\\u{E0041}\\r\\n" + forged);
        assertThat(String.join(" ", screen.notes()))
                .contains("no signature of acme (seller) or birch (buyer)", "trusts the replicas");
    }

    @Test
    void proofOfRelease080RemainsValid() throws IOException {
        Path files = Path.of("src/test/resources/sale-0.8.0");
        Screen screen = new Screen();

        SaleClient.verify(
                files.resolve("genesis.json"),
                files.resolve("deal.receipt"),
                files.resolve("deal.terms"),
                screen.display());

        assertThat(screen.lines())
                .containsExactly("acme (u18) sold done to birch (u42): £8150 copper\\n"
                        + "cedar (u1) sold lot-8 to delta (u2): 1 EUR");
    }

    @Test
    void backendCannotExtendASignedOffer() throws IOException {
        acme.backend.registerSigner("signer", Role.SELL);
        Offer offer = sealed().withExpiry(LATER.minusSeconds(1));
        UserSignature signature = acme.backend.sign(acme.service.query(new GetUser("signer")), offer, LATER);

        acme.assertRejected(new Act("signer", offer.withExpiry(LATER), Optional.of(signature)), "BAD_SIGNATURE");
    }

    @Test
    void eachStepNeedsItsRole() {
        birch.assertRefused("buyer", new Withdraw(sale.name()), "NOT_ALLOWED");
        birch.assertRefused("buyer", sealed(), "NOT_ALLOWED");
        acme.assertRefused("seller", new Accept(sale, terms.commitment()), "NOT_ALLOWED");
    }

    @Test
    void receiptProvesOnlyTheAcceptedTerms() {
        acme.backend.act("seller", sealed());
        Receipt offered = acme.backend.receipt(sale);
        birch.backend.accept("buyer", sale);
        Receipt accepted = acme.backend.receipt(sale);
        Receipt forged = new Receipt(
                offered.clusterId(), offered.leaf(), offered.operation(), accepted.result(), offered.trees());
        Receipt foreign = new TypedClient(acme.client, "registry")
                .submit(new RegistryApi.Register("gold"))
                .join()
                .receipt()
                .orElseThrow();
        SaltedTerms amended = new SaltedTerms(terms.bytes().concat(Bytes.utf8(" per kg")));

        assertThat(terms.verify(cluster.config(), accepted).acceptedBy()).contains("buyer");
        assertThatThrownBy(() -> amended.verify(cluster.config(), accepted)).hasMessageContaining("do not match");
        assertThatThrownBy(() -> terms.verify(cluster.config(), offered)).hasMessageContaining("not accepted");
        assertThatThrownBy(() -> terms.verify(cluster.config(), forged)).hasMessageContaining("invalid");
        assertThatThrownBy(() -> terms.verify(cluster.config(), foreign)).hasMessageContaining("different service");
    }
}

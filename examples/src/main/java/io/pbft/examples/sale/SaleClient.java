package io.pbft.examples.sale;

import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.Receipt;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** An organization's backend. For brevity, it also holds the users' signing keys, which belong on their own devices. */
public final class SaleClient implements SaleApi {
    private static final String USAGE = """
        Usage: SaleClient DIRECTORY CLIENT publish-key
               SaleClient DIRECTORY CLIENT register|register-signer USER SELL|BUY
               SaleClient DIRECTORY CLIENT offer USER SALE BUYER [AUDITOR] [--valid-for DURATION] < TERMS
               SaleClient DIRECTORY CLIENT withdraw USER SALE
               SaleClient DIRECTORY CLIENT read SELLER SALE
               SaleClient DIRECTORY CLIENT accept USER SELLER SALE
               SaleClient DIRECTORY CLIENT disclose SELLER SALE RECEIPT_FILE TERMS_FILE
               SaleClient verify CLUSTER_JSON RECEIPT_FILE TERMS_FILE\
        """;

    private final TypedClient service;
    private final Keyring keyring;

    SaleClient(PbftClient client, Path directory) {
        service = new TypedClient(client, SERVICE);
        keyring = new Keyring(directory);
    }

    void publishKey() {
        service.call(new PublishKey(keyring.generate()));
    }

    /** Always generates a key, because the previous one may have been stolen. After a failure, call this method again. */
    void registerSigner(String user, Role role) throws IOException {
        Bytes key = Ed25519.newPrivateKey(new SecureRandom());
        Bytes publicKey = new Ed25519().signer(key).publicKey().encoded();
        // Registering first checks the name before it becomes a part of a path, and keeps the old file after a
        // rejection.
        service.call(new Register(user, Set.of(role), Optional.of(publicKey)));
        Files.deleteIfExists(keyFile(user));
        KeyFiles.writePrivate(keyFile(user), key);
    }

    /** Also seals the terms to the seller, which then needs no other copy of the salt. */
    Offer seal(Id sale, SaltedTerms terms, String buyer, Optional<String> auditor) {
        Map<String, Envelope> envelopes = new TreeMap<>();
        for (String reader : List.of(sale.organization(), buyer, auditor.orElse(buyer))) {
            // A quorum answers this query, so a faulty replica cannot substitute its own key or a replaced one.
            Bytes key = service.query(new GetKey(reader)).publicKey();
            envelopes.put(reader, Keyring.seal(terms, sale, key));
        }
        return new Offer(sale.name(), buyer, terms.commitment(), envelopes, Optional.empty());
    }

    SaltedTerms read(Id sale) {
        return keyring.open(service.query(new GetSale(sale)));
    }

    void accept(String user, Id sale) {
        act(user, new Accept(sale, read(sale).commitment()));
    }

    void act(String name, Step step) {
        User user = service.query(new GetUser(name));
        Instant expires = Instant.now().plusSeconds(300);
        Optional<UserSignature> signature = user.signingKey().map(key -> sign(user, step, expires));
        if (service.call(new Act(name, step, signature)) instanceof Refused refused) {
            throw new IllegalArgumentException(refused.message());
        }
    }

    UserSignature sign(User user, Step step, Instant expires) {
        Statement statement = new Statement(user.id(), user.registration(), user.nonce() + 1, expires, step);
        byte[] signature = signer(user.id().name()).sign(statement.encode()).toByteArray();
        return new UserSignature(statement.nonce(), expires, Bytes.wrap(signature));
    }

    Receipt receipt(Id sale) {
        return PbftClient.await(service.submit(new GetSale(sale))).receipt().orElseThrow();
    }

    void disclose(Id sale, Path receiptFile, Path termsFile) throws IOException {
        SaltedTerms terms = read(sale);
        writeSecret(receiptFile, receipt(sale).encode());
        writeSecret(termsFile, terms.bytes());
    }

    /** Replaces an existing file, which would otherwise keep its permissions. The new one has mode 0600 from the start. */
    private static void writeSecret(Path file, Bytes content) throws IOException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS) && !Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new IllegalArgumentException(
                    "Cannot replace " + file + ", because it is not a regular file. Choose a different name.");
        }
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.write(file, content.toByteArray(), LinkOption.NOFOLLOW_LINKS);
    }

    private Signer signer(String user) {
        return new Ed25519().signer(KeyFiles.readPrivate(keyFile(user)));
    }

    private Path keyFile(String user) {
        return keyring.directory().resolve("user-" + user + ".pem");
    }

    public static void main(String[] args) {
        // The default charset could turn a currency symbol into a question mark.
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        Display display = new Display(out, System.err);
        try {
            if (args.length < 3) {
                throw new IllegalArgumentException(USAGE);
            } else if (args[0].equals("verify") && args.length == 4) {
                verify(Path.of(args[1]), Path.of(args[2]), Path.of(args[3]), display);
            } else {
                Path directory = Path.of(args[0]);
                ClientConfig config = ClientConfig.fromDirectory(directory, Integer.parseInt(args[1]));
                try (PbftClient client = PbftClient.connect(config)) {
                    new SaleClient(client, directory)
                            .run(args[2], List.of(args).subList(3, args.length), System.in, display);
                }
            }
        } catch (IOException e) {
            System.err.println("Cannot access a file (" + e + "). Check its path and permissions.");
            System.exit(1);
        } catch (RuntimeException e) {
            System.err.println(e.getMessage());
            System.exit(1);
        }
    }

    static void verify(Path clusterFile, Path receiptFile, Path termsFile, Display display) throws IOException {
        Receipt receipt = Receipt.decode(Bytes.wrap(Files.readAllBytes(receiptFile)));
        SaltedTerms terms = new SaltedTerms(Bytes.wrap(Files.readAllBytes(termsFile)));
        display.showProof(terms.verify(ClusterConfig.read(clusterFile, new Ed25519()), receipt), terms);
    }

    void run(String command, List<String> args, InputStream in, Display display) throws IOException {
        switch (command + "/" + args.size()) {
            case "publish-key/0" -> publishKey();
            case "register/2" -> service.call(new Register(args.get(0), Set.of(role(args.get(1))), Optional.empty()));
            case "register-signer/2" -> registerSigner(args.get(0), role(args.get(1)));
            case "offer/3", "offer/4", "offer/5", "offer/6" -> offer(args, in);
            case "withdraw/2" -> act(args.get(0), new Withdraw(args.get(1)));
            case "read/2" -> {
                Sale sale = service.query(new GetSale(new Id(args.get(0), args.get(1))));
                display.showOffer(sale, keyring.open(sale));
            }
            case "accept/3" -> accept(args.get(0), new Id(args.get(1), args.get(2)));
            case "disclose/4" -> disclose(new Id(args.get(0), args.get(1)), Path.of(args.get(2)), Path.of(args.get(3)));
            default -> throw new IllegalArgumentException(USAGE);
        }
    }

    private void offer(List<String> args, InputStream in) throws IOException {
        int names = args.size() > 4 ? args.size() - 2 : args.size();
        if (names < args.size() && !args.get(names).equals("--valid-for")) {
            throw new IllegalArgumentException(USAGE);
        }
        Optional<Duration> validity = args.stream().skip(names + 1L).findFirst().map(SaleClient::duration);
        Optional<String> auditor = args.stream().limit(names).skip(3).findFirst();
        Id sale = new Id(service.query(new GetUser(args.get(0))).id().organization(), args.get(1));
        Offer offer = seal(sale, SaltedTerms.of(Bytes.wrap(in.readAllBytes())), args.get(2), auditor);
        act(
                args.get(0),
                validity.map(Instant.now()::plus).map(offer::withExpiry).orElse(offer));
    }

    private static Role role(String text) {
        try {
            return Role.valueOf(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("There is no role " + text + ". Use SELL or BUY.", e);
        }
    }

    private static Duration duration(String text) {
        try {
            return Duration.parse(text);
        } catch (DateTimeParseException e) {
            throw new IllegalArgumentException(
                    "Cannot parse the duration " + text + ". Use a form such as PT2H or P30D.", e);
        }
    }
}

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
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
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
                   SaleClient DIRECTORY CLIENT offer USER SALE BUYER [AUDITOR] < TERMS
                   SaleClient DIRECTORY CLIENT read SELLER SALE
                   SaleClient DIRECTORY CLIENT accept USER SELLER SALE
                   SaleClient DIRECTORY CLIENT disclose SELLER SALE RECEIPT_FILE TERMS_FILE
                   SaleClient verify CLUSTER_JSON RECEIPT_FILE TERMS_FILE""";

    private final TypedClient service;
    private final Keyring keyring;

    SaleClient(PbftClient client, Path directory) {
        service = new TypedClient(client, SERVICE);
        keyring = new Keyring(directory);
    }

    void publishKey() {
        service.call(new PublishKey(keyring.generate()));
    }

    void registerSigner(String user, Role role) {
        if (!Files.exists(keyFile(user))) {
            KeyFiles.writePrivate(keyFile(user), Ed25519.newPrivateKey(new SecureRandom()));
        }
        service.call(new Register(
                user, Set.of(role), Optional.of(signer(user).publicKey().encoded())));
    }

    /** Also seals the terms to the seller, which then needs no other copy of the salt. */
    Offer seal(Id sale, SaltedTerms terms, String buyer, Optional<String> auditor) {
        Map<String, Envelope> envelopes = new TreeMap<>();
        for (String reader : List.of(sale.organization(), buyer, auditor.orElse(buyer))) {
            // A quorum answers this query, so a faulty replica cannot substitute its own key or a replaced one.
            Bytes key = service.query(new GetKey(reader)).publicKey();
            envelopes.put(reader, Keyring.seal(terms, sale, key));
        }
        return new Offer(sale.name(), buyer, terms.commitment(), envelopes);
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

    private Signer signer(String user) {
        return new Ed25519().signer(KeyFiles.readPrivate(keyFile(user)));
    }

    private Path keyFile(String user) {
        return keyring.directory().resolve("user-" + user + ".pem");
    }

    public static void main(String[] args) throws IOException {
        try {
            if (args.length < 3) {
                throw new IllegalArgumentException(USAGE);
            } else if (args[0].equals("verify") && args.length == 4) {
                Receipt receipt = Receipt.decode(Bytes.wrap(Files.readAllBytes(Path.of(args[2]))));
                SaltedTerms terms = new SaltedTerms(Bytes.wrap(Files.readAllBytes(Path.of(args[3]))));
                Sale sale = terms.verify(ClusterConfig.read(Path.of(args[1]), new Ed25519()), receipt);
                String seller = sale.id().organization() + " (" + sale.offeredBy() + ")";
                String buyer = sale.offer().buyer() + " (" + sale.acceptedBy().orElseThrow() + ")";
                System.out.print(seller + " sold " + sale.id().name() + " to " + buyer + ": " + terms.terms());
            } else {
                Path directory = Path.of(args[0]);
                ClientConfig config = ClientConfig.fromDirectory(directory, Integer.parseInt(args[1]));
                try (PbftClient client = PbftClient.connect(config)) {
                    new SaleClient(client, directory).run(args[2], List.of(args).subList(3, args.length));
                }
            }
        } catch (RuntimeException e) {
            System.err.println(e.getMessage());
            System.exit(1);
        }
    }

    private void run(String command, List<String> args) throws IOException {
        switch (command + "/" + args.size()) {
            case "publish-key/0" -> publishKey();
            case "register/2" ->
                service.call(new Register(args.get(0), Set.of(Role.valueOf(args.get(1))), Optional.empty()));
            case "register-signer/2" -> registerSigner(args.get(0), Role.valueOf(args.get(1)));
            case "offer/3", "offer/4" -> {
                Id sale = new Id(service.query(new GetUser(args.get(0))).id().organization(), args.get(1));
                SaltedTerms terms = SaltedTerms.of(Bytes.wrap(System.in.readAllBytes()));
                Optional<String> auditor = args.stream().skip(3).findFirst();
                act(args.get(0), seal(sale, terms, args.get(2), auditor));
            }
            case "read/2" ->
                System.out.print(read(new Id(args.get(0), args.get(1))).terms());
            case "accept/3" -> accept(args.get(0), new Id(args.get(1), args.get(2)));
            case "disclose/4" -> {
                Id sale = new Id(args.get(0), args.get(1));
                Files.write(Path.of(args.get(2)), receipt(sale).encode().toByteArray());
                Files.write(Path.of(args.get(3)), read(sale).bytes().toByteArray());
            }
            default -> throw new IllegalArgumentException(USAGE);
        }
    }
}

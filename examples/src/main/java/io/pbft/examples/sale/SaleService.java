package io.pbft.examples.sale;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.QueryContext;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.random.RandomGenerator;

/** Records who offered and accepted a sale. The service holds no secret, and never sees the terms. */
public final class SaleService extends TypedService implements SaleApi {
    private static final Table<String, EncryptionKey> KEYS =
            Table.of("keys", EncryptionKey.class, String.class, EncryptionKey::organization);
    private static final Table<Id, User> USERS = Table.of("users", User.class, Id.class, User::id);
    private static final Table<Id, Sale> SALES = Table.of("sales", Sale.class, Id.class, Sale::id);

    public SaleService() {
        super(SERVICE, KEYS, USERS, SALES);
        onCommand(PublishKey.class, (key, tx) -> KEYS.put(tx, new EncryptionKey(tx.caller(), key.publicKey())));
        onCommand(Register.class, SaleService::register);
        onCommand(Act.class, SaleService::act);
        onQuery(GetKey.class, (get, view) -> currentKey(get.organization(), view));
        onQuery(GetUser.class, (get, view) -> USERS.require(view, new Id(view.caller(), get.name())));
        onQuery(GetSale.class, (get, view) -> SALES.require(view, get.id()));
    }

    private static EncryptionKey currentKey(String member, QueryContext view) {
        requireMember(member, view);
        return KEYS.require(view, member);
    }

    private static void requireMember(String name, QueryContext view) {
        require(view.operation().organizations().contains(name), "NOT_A_MEMBER", name + " is not a member");
    }

    private static User register(Register user, Transaction tx) {
        Optional<Bytes> validKey =
                user.signingKey().map(key -> new Ed25519().publicKey(key).encoded());
        // This value must be unique, but need not be secret.
        UUID registration = tx.operation().newRandom().nextUuid();
        return USERS.put(tx, new User(new Id(tx.caller(), user.name()), user.roles(), validKey, registration, 0));
    }

    private static Result act(Act act, Transaction tx) {
        User user = USERS.require(tx, new Id(tx.caller(), act.user()));
        if (user.signingKey().isPresent() || act.signature().isPresent()) {
            consumeSignature(user, act, tx);
        }
        // A rejection would roll the nonce back. Catching it undoes nothing, so each step writes only after its checks.
        try {
            if (act.step() instanceof Offer offer) {
                offer(user, offer, tx);
            } else if (act.step() instanceof Withdraw withdraw) {
                withdraw(user, withdraw, tx);
            } else {
                accept(user, (Accept) act.step(), tx);
            }
            return new Done();
        } catch (Rejection rejection) {
            return new Refused(rejection.code(), String.valueOf(rejection.getMessage()));
        }
    }

    /** A signature that fails here can never become valid. That is why the nonce may skip values. */
    private static void consumeSignature(User user, Act act, Transaction tx) {
        UserSignature signed = act.signature().orElseThrow(() -> new Rejection("UNSIGNED", "this user must sign"));
        require(signed.nonce() > user.nonce(), "REPLAYED", "the nonce must exceed " + user.nonce());
        require(tx.now().isBefore(signed.expires()), "EXPIRED", "the signature expired at " + signed.expires());
        Statement statement =
                new Statement(user.id(), user.registration(), signed.nonce(), signed.expires(), act.step());
        Signature signature = Signature.copyOf(signed.bytes(), 0);
        boolean valid = user.signingKey()
                .map(key -> new Ed25519().verify(new PublicKey(key), statement.encode(), signature))
                .orElse(false);
        require(valid, "BAD_SIGNATURE", "the signature is for a different step, user or registration");
        USERS.put(tx, new User(user.id(), user.roles(), user.signingKey(), user.registration(), signed.nonce()));
    }

    private static void offer(User user, Offer offer, Transaction tx) {
        require(user.roles().contains(Role.SELL), "NOT_ALLOWED", "this user lacks the role SELL");
        offer.envelopes().forEach((reader, envelope) -> {
            Bytes key = currentKey(reader, tx).publicKey();
            require(key.equals(envelope.publicKey()), "STALE_KEY", "seal the terms to the new key of " + reader);
        });
        Instant expires = offer.expires().orElse(tx.now().plus(DEFAULT_VALIDITY));
        requireUnexpired(expires, tx);
        SALES.insert(
                tx,
                new Sale(
                        new Id(tx.caller(), offer.name()),
                        offer,
                        user.id().name(),
                        Optional.of(user.registration()),
                        Optional.of(expires),
                        Optional.empty(),
                        Optional.empty()));
    }

    /** Any seller of the organization may withdraw an offer, because its author may have left. */
    private static void withdraw(User user, Withdraw withdraw, Transaction tx) {
        require(user.roles().contains(Role.SELL), "NOT_ALLOWED", "this user lacks the role SELL");
        Sale sale = SALES.require(tx, new Id(tx.caller(), withdraw.name()));
        requireUndecided(sale);
        SALES.put(tx, sale.withdrawn(user.id().name()));
    }

    private static void accept(User user, Accept accept, Transaction tx) {
        require(user.roles().contains(Role.BUY), "NOT_ALLOWED", "this user lacks the role BUY");
        Sale sale = SALES.require(tx, accept.sale());
        Offer offer = sale.offer();
        require(offer.buyer().equals(tx.caller()), "NOT_THE_BUYER", "only " + offer.buyer() + " may accept");
        require(offer.commitment().equals(accept.commitment()), "OTHER_TERMS", "the offer has a different commitment");
        requireUndecided(sale);
        sale.expires().ifPresent(expires -> requireUnexpired(expires, tx));
        requireAuthorizedSeller(sale, tx);
        SALES.put(tx, sale.accepted(user.id().name()));
    }

    private static void requireUndecided(Sale sale) {
        require(sale.acceptedBy().isEmpty(), "ALREADY_ACCEPTED", "the sale is already accepted");
        require(sale.withdrawnBy().isEmpty(), "WITHDRAWN", "the seller has withdrawn the offer");
    }

    /** Compares the agreed time instead of setting a timer, because an acceptance could overtake a late timer. */
    private static void requireUnexpired(Instant expires, Transaction tx) {
        require(tx.now().isBefore(expires), "OFFER_EXPIRED", "the offer expired at " + expires);
    }

    /** Also compares the registration, so that replacing a stolen key ends the offers that the thief signed. */
    private static void requireAuthorizedSeller(Sale sale, Transaction tx) {
        requireMember(sale.id().organization(), tx);
        User seller = USERS.require(tx, new Id(sale.id().organization(), sale.offeredBy()));
        boolean sameRegistration =
                sale.sellerRegistration().map(seller.registration()::equals).orElse(true);
        require(
                sameRegistration && seller.roles().contains(Role.SELL),
                "SELLER_CHANGED",
                "the offer ended when " + sale.offeredBy() + " was registered again. Request a new offer");
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        String other = organizations.isEmpty() ? "nobody" : organizations.get(random.nextInt(organizations.size()));
        Id sale = new Id(other, "lot-" + random.nextInt(5));
        Bytes zeros = Bytes.wrap(new byte[32]);
        Envelope envelope = new Envelope(zeros, zeros, zeros.concat(zeros));
        Offer offer = new Offer(sale.name(), other, zeros, Map.of(other, envelope), Optional.empty());
        return List.of(
                new PublishKey(zeros),
                new Register("u1", EnumSet.allOf(Role.class), Optional.empty()),
                new Act("u1", offer, Optional.empty()),
                new Act("u1", new Accept(sale, zeros), Optional.empty()),
                new Act("u1", new Withdraw(sale.name()), Optional.empty()),
                new GetKey(other),
                new GetUser("u1"),
                new GetSale(sale));
    }
}

package io.pbft.examples.sale;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/** The operations, rows and results of the sale. Every member can read all of them. */
public interface SaleApi {
    String SERVICE = "sale";

    /** The lifetime of an offer that names no expiry time. */
    Duration DEFAULT_VALIDITY = Duration.ofDays(7);

    record EncryptionKey(String organization, Bytes publicKey) {}

    /** Sets or replaces the X25519 key of the caller's organization. */
    record PublishKey(Bytes publicKey) implements Command<EncryptionKey> {
        public PublishKey {
            requireSize(publicKey, 32, 32, "a key");
        }
    }

    record GetKey(String organization) implements Query<EncryptionKey> {}

    /** Identifies a user or a sale. Each organization has its own names. */
    record Id(String organization, String name) {}

    enum Role {
        SELL,
        BUY
    }

    /** The {@code registration} replaces the cluster's ID, which a service cannot see. The {@code nonce} is the last used one. */
    record User(Id id, Set<Role> roles, Optional<Bytes> signingKey, UUID registration, long nonce) {}

    /** Sets or replaces a user of the caller's organization, and invalidates that user's signatures and open offers. */
    record Register(String name, Set<Role> roles, Optional<Bytes> signingKey) implements Command<User> {
        public Register {
            requireName(name);
        }
    }

    record GetUser(String name) implements Query<User> {}

    /** The salt and the terms, sealed to one public key. */
    record Envelope(Bytes publicKey, Bytes encapsulation, Bytes ciphertext) {
        public Envelope {
            requireSize(encapsulation, 32, 32, "an encapsulation");
            requireSize(ciphertext, 48, 16_384, "a ciphertext");
        }
    }

    sealed interface Step {}

    /** Has one envelope for each organization that may read the terms. */
    record Offer(
            String name, String buyer, Bytes commitment, Map<String, Envelope> envelopes, Optional<Instant> expires)
            implements Step {
        public Offer {
            requireName(name);
            requireSize(commitment, 32, 32, "a commitment");
            if (!envelopes.containsKey(buyer) || envelopes.size() > 3) {
                throw new Rejection("INVALID_READERS", "seal the terms to the buyer and at most two other members");
            }
        }

        public Offer withExpiry(Instant time) {
            return new Offer(name, buyer, commitment, envelopes, Optional.of(time));
        }
    }

    /** Repeats the commitment, so that the user's signature covers the terms. */
    record Accept(Id sale, Bytes commitment) implements Step {}

    /** Withdraws an offer of the caller's organization. Its name stays in use, so that no other terms can replace it. */
    record Withdraw(String name) implements Step {
        public Withdraw {
            requireName(name);
        }
    }

    /**
     * An offer and its outcome. Rows from release 0.8.0 lack {@code sellerRegistration} and {@code expires}.
     *
     * @param sellerRegistration the registration under which the user {@code offeredBy} made the offer
     */
    record Sale(
            Id id,
            Offer offer,
            String offeredBy,
            Optional<UUID> sellerRegistration,
            Optional<Instant> expires,
            Optional<String> acceptedBy,
            Optional<String> withdrawnBy) {
        Sale accepted(String user) {
            return new Sale(id, offer, offeredBy, sellerRegistration, expires, Optional.of(user), withdrawnBy);
        }

        Sale withdrawn(String user) {
            return new Sale(id, offer, offeredBy, sellerRegistration, expires, acceptedBy, Optional.of(user));
        }
    }

    record GetSale(Id id) implements Query<Sale> {}

    /** Takes a step for a user of the caller's organization. A user with a signing key must have signed it. */
    record Act(String user, Step step, Optional<UserSignature> signature) implements Command<Result> {}

    record UserSignature(long nonce, Instant expires, Bytes bytes) {
        public UserSignature {
            requireSize(bytes, 64, 64, "a signature");
        }
    }

    /** The content that a user signs. */
    record Statement(Id user, UUID registration, long nonce, Instant expires, Step step) {
        private static final Format<Statement> FORMAT = Format.exactJson(Statement.class);

        public byte[] encode() {
            return Bytes.utf8("sale.step.v1").concat(FORMAT.encode(this)).toByteArray();
        }
    }

    sealed interface Result {}

    record Done() implements Result {}

    /** A step that had no effect, except that it consumed its nonce. */
    record Refused(String code, String message) implements Result {}

    /** A proof prints names, so a name with spaces or control characters could imitate a different deal. */
    private static void requireName(String name) {
        if (!name.matches("[A-Za-z0-9._-]{1,64}")) {
            throw new Rejection(
                    "INVALID_NAME", "a name must have 1 to 64 letters, digits, dots, underscores or hyphens");
        }
    }

    private static void requireSize(Bytes value, int min, int max, String name) {
        if (value.size() < min || value.size() > max) {
            String allowed = (min < max ? min + " to " : "") + max;
            throw new Rejection("INVALID_SIZE", name + " must have " + allowed + " bytes, not " + value.size());
        }
    }
}

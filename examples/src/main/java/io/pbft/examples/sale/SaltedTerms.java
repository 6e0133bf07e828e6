package io.pbft.examples.sale;

import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.examples.sale.SaleApi.Sale;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import java.security.SecureRandom;
import java.util.regex.Pattern;

/** A salt followed by the terms. The salt's size is fixed, so that no party can declare a part of the terms to be salt. */
record SaltedTerms(Bytes bytes) {
    private static final int SALT_BYTES = 32;
    private static final Pattern CONTROL = Pattern.compile("(?!\\r?\\n|\\t)[\\p{Cc}\\u202A-\\u202E\\u2066-\\u2069]");

    /** Readers check the text too, because a seller could overwrite or reverse a price on the buyer's screen. */
    SaltedTerms {
        require(bytes.size() >= SALT_BYTES, "they lack the salt");
        Bytes terms = bytes.slice(SALT_BYTES, bytes.size());
        require(Bytes.utf8(terms.toUtf8()).equals(terms), "they are not UTF-8");
        require(!CONTROL.matcher(terms.toUtf8()).find(), "they contain a control character");
    }

    /** Draws the salt in the client, because every member can compute the randomness of the replicas. */
    static SaltedTerms of(Bytes terms) {
        byte[] salt = new byte[SALT_BYTES];
        new SecureRandom().nextBytes(salt);
        return new SaltedTerms(Bytes.wrap(salt).concat(terms));
    }

    /** Returns the seller's text, which may have several lines. Print it only through {@link Display}. */
    String terms() {
        return bytes.slice(SALT_BYTES, bytes.size()).toUtf8();
    }

    Bytes commitment() {
        return Digest.of(bytes).toBytes();
    }

    void requireCommittedIn(Sale sale) {
        require(commitment().equals(sale.offer().commitment()), "they do not match the sale's commitment");
    }

    /** Returns the sale if the receipt of a {@code GetSale} proves that the buyer accepted these terms. Works offline. */
    Sale verify(ClusterConfig cluster, Receipt receipt) {
        Receipt.Verdict verdict = receipt.verify(cluster);
        require(verdict.valid(), "the receipt is invalid: " + verdict.reason());
        // A member could make a different service, or an error message, return a text that looks like a sale.
        require(receipt.operation().startsWith(Service.prefix(SaleApi.SERVICE)), "a different service answered");
        require(receipt.leaf().outcome() == Outcome.EXECUTED, "the receipt is for a failed operation");
        Sale sale = Format.tolerantExactJson(Sale.class).decode(receipt.result());
        require(sale.acceptedBy().isPresent(), "the buyer has not accepted them");
        requireCommittedIn(sale);
        return sale;
    }

    private static void require(boolean condition, String reason) {
        if (!condition) {
            throw new IllegalArgumentException("Cannot use these terms, because " + reason + ".");
        }
    }

    /** Keeps the terms out of logs. */
    @Override
    public String toString() {
        return "terms with the commitment " + commitment().toHex();
    }
}

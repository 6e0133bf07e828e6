package io.pbft.examples.sale;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.examples.sale.SaleApi.Envelope;
import io.pbft.examples.sale.SaleApi.Sale;
import io.pbft.protocol.service.Format;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.bouncycastle.crypto.InvalidCipherTextException;
import org.bouncycastle.crypto.hpke.HPKE;

/** Seals and opens envelopes with HPKE (RFC 9180). The directory holds an organization's current and earlier keys. */
record Keyring(Path directory) {
    /** Stores a new key durably, and returns its public half. The file contains the seed for HPKE's DeriveKeyPair. */
    Bytes generate() {
        byte[] seed = new byte[32];
        new SecureRandom().nextBytes(seed);
        HPKE hpke = hpke();
        Bytes publicKey =
                Bytes.wrap(hpke.serializePublicKey(hpke.deriveKeyPair(seed).getPublic()));
        KeyFiles.writePrivate(file(publicKey), Bytes.wrap(seed));
        return publicKey;
    }

    static Envelope seal(SaltedTerms terms, SaleApi.Id sale, Bytes publicKey) {
        HPKE hpke = hpke();
        var sender = hpke.setupBaseS(hpke.deserializePublicKey(publicKey.toByteArray()), info(sale));
        try {
            byte[] ciphertext = sender.seal(new byte[0], terms.bytes().toByteArray());
            return new Envelope(publicKey, Bytes.wrap(sender.getEncapsulation()), Bytes.wrap(ciphertext));
        } catch (InvalidCipherTextException e) {
            throw new IllegalStateException("Cannot seal the terms of " + sale, e);
        }
    }

    /** Decrypts the terms and checks them against the commitment, which the replicas cannot do. */
    SaltedTerms open(Sale sale) {
        Envelope envelope = sale.offer().envelopes().values().stream()
                .filter(candidate -> Files.exists(file(candidate.publicKey())))
                .findFirst()
                .orElseThrow(
                        () -> new IllegalArgumentException("The terms are not sealed to a key in " + directory + "."));
        HPKE hpke = hpke();
        var key = hpke.deriveKeyPair(
                KeyFiles.readPrivate(file(envelope.publicKey())).toByteArray());
        try {
            var receiver = hpke.setupBaseR(envelope.encapsulation().toByteArray(), key, info(sale.id()));
            byte[] plaintext = receiver.open(new byte[0], envelope.ciphertext().toByteArray());
            SaltedTerms terms = new SaltedTerms(Bytes.wrap(plaintext));
            terms.requireCommittedIn(sale);
            return terms;
        } catch (InvalidCipherTextException | IllegalStateException e) {
            throw new IllegalArgumentException("The envelope is corrupt or copied. Request a new offer.", e);
        }
    }

    /** Binds an envelope to its sale, so that a competitor cannot match an offer by copying it. */
    private static byte[] info(SaleApi.Id sale) {
        return Bytes.utf8("sale.terms.v1")
                .concat(Format.exactJson(SaleApi.Id.class).encode(sale))
                .toByteArray();
    }

    private static HPKE hpke() {
        return new HPKE(HPKE.mode_base, HPKE.kem_X25519_SHA256, HPKE.kdf_HKDF_SHA256, HPKE.aead_CHACHA20_POLY1305);
    }

    private Path file(Bytes publicKey) {
        return directory.resolve("sale-" + publicKey.toHex() + ".pem");
    }
}

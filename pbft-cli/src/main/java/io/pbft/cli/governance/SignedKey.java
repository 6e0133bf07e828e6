package io.pbft.cli.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.Signer;
import io.pbft.protocol.governance.Action;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** A client's public key with its {@link Action.UseGrant#keyProof}. Its text is both in hexadecimal, joined by a colon. */
public record SignedKey(PublicKey key, Signature proof) {
    /** Signs with the private key in the file. */
    public static SignedKey of(Path keyFile, Digest clusterId, String organization) {
        return of(KeyFiles.readPrivate(keyFile), clusterId, organization);
    }

    public static SignedKey of(Bytes privateKey, Digest clusterId, String organization) {
        Signer signer = new Ed25519().signer(privateKey);
        return new SignedKey(
                signer.publicKey(),
                Action.UseGrant.signedBy(signer, clusterId, organization).keyProof());
    }

    static SignedKey read(Path file) {
        // Removes line breaks, a mail's quoting, and the additional bytes of UTF-16.
        String text = new String(TextBlock.readBounded(file), StandardCharsets.US_ASCII).replaceAll("[^\\w:]", "");
        if (!text.matches("\\p{XDigit}{64}:\\p{XDigit}{128}")) {
            throw TextBlock.error(file, "expected only the output of 'pbft key generate --client-of ORG'");
        }
        Bytes bytes = Bytes.fromHex(text.replace(":", ""));
        return new SignedKey(new PublicKey(bytes.slice(0, PublicKey.SIZE)), Signature.copyOf(bytes, PublicKey.SIZE));
    }

    @Override
    public String toString() {
        return key + ":" + proof.toHex();
    }
}

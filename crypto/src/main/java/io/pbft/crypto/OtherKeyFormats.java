package io.pbft.crypto;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Recognizes intact keys that are not PKCS#8 PEM, so that an error can name the format and its conversion. */
final class OtherKeyFormats {
    private record Format(String pattern, String advice) {}

    private static final String SSH_CONVERSION =
            "ssh-keygen -p -m PKCS8 -f COPY (OpenSSH 10.5 can do that, but 9.2 leaves the format unchanged)";

    private static final List<Format> FORMATS = List.of(
            new Format("BEGIN OPENSSH PRIVATE", "a key in OpenSSH's format. Convert a copy with: " + SSH_CONVERSION),
            new Format(
                    "^PuTTY-User-Key-File",
                    "a key in PuTTY's format. Export it as an OpenSSH key, and convert that with: " + SSH_CONVERSION),
            new Format("BEGIN (RSA|DSA|EC) PRIVATE", "an RSA, DSA or ECDSA key, which cannot be converted to Ed25519"),
            new Format("BEGIN PGP PRIVATE", "an OpenPGP key. Use a key from 'pbft key generate' instead"),
            new Format("\"kty\"\\s*:", "a JSON Web Key. Export it as PKCS#8 with the tool that created it"),
            new Format(
                    "BEGIN (SSH2 )?PUBLIC KEY|BEGIN CERTIFICATE|^ssh-\\w+ ",
                    "a public key or a certificate. Use the file with the private key instead"),
            // An ASN.1 sequence starts with the byte of the digit 0, and soon contains the tag of an integer or an OID.
            new Format(
                    "(?s)^0.{1,8}[\\x02\\x06]",
                    "a binary key. Convert DER with 'openssl pkey -inform DER -in FILE -aes256', or PKCS#12 with"
                            + " 'openssl pkcs12 -nocerts -in FILE'"));

    private OtherKeyFormats() {}

    static Optional<String> describe(String text) {
        return FORMATS.stream()
                .filter(format ->
                        Pattern.compile(format.pattern()).matcher(text).find())
                .map(Format::advice)
                .findFirst();
    }
}

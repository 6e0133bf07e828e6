package io.pbft.crypto.io;

import java.util.regex.Pattern;

/** Recognizes private keys in text, so that a file with one is not overwritten and an error does not repeat one. */
public final class Secrets {
    /** The remedy for an argument that is a key, although a file name is expected. */
    public static final String NOT_A_FILE_NAME =
            "expected the name of a file, but found what looks like a key. Save it in a file with mode 0600, and pass"
                    + " that file's name";

    /** A PEM label, the Base64 body of an Ed25519 key, or the Base64 encoding of a PEM private key. */
    private static final Pattern PRIVATE_KEY =
            Pattern.compile("PRIVATE KEY-----|MC4CAQAwBQYDK2Vw|LS0tLS1CRUdJTiBQUklWQVRFIEtFWS");

    private Secrets() {}

    public static boolean containsPrivateKey(String text) {
        return PRIVATE_KEY.matcher(text).find();
    }

    /** Also recognizes the first word of a PEM file, which is all that an option receives if the shell splits it. */
    public static boolean looksLikeKey(String argument) {
        return argument.contains("-----BEGIN") || containsPrivateKey(argument);
    }
}

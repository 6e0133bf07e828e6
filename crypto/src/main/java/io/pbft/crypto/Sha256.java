package io.pbft.crypto;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;

/**
 * A thread's engines for SHA-256. The {@link NativeProvider}'s is fast from a process's first second on, but a call into it costs
 * more than the JDK's own takes for a node of a tree, and an operation brings half a dozen of that size.
 */
final class Sha256 {
    static final int SHORT_BYTES_MAX = 256;

    private static final String ALGORITHM = "SHA-256";
    private static final ThreadLocal<Sha256> OF_THREAD = ThreadLocal.withInitial(Sha256::new);

    private final MessageDigest forLong;
    private final MessageDigest forShort;

    private Sha256() {
        try {
            forLong = MessageDigest.getInstance(ALGORITHM);
            // An application that has chosen a provider itself has it for all sizes.
            Provider platform = NativeProvider.hasPutFirst(forLong.getProvider()) ? Security.getProvider("SUN") : null;
            boolean hasOne = platform != null && platform.getService("MessageDigest", ALGORITHM) != null;
            forShort = hasOne ? MessageDigest.getInstance(ALGORITHM, platform) : forLong;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /** This thread's engine for about so many bytes. The caller ends its digest before anything else asks. */
    static MessageDigest forBytes(long bytes) {
        Sha256 engines = OF_THREAD.get();
        return bytes <= SHORT_BYTES_MAX ? engines.forShort : engines.forLong;
    }
}

package io.pbft.crypto;

import io.pbft.crypto.internal.PerThread;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;

/**
 * Per-thread SHA-256 engines. The {@link NativeProvider} needs no warm-up, but its call overhead exceeds the JDK's cost
 * of hashing a tree node, and each operation needs about six such hashes. Short inputs therefore use the JDK, unless the
 * optimizing compiler is disabled, because only that compiler gives the JDK the CPU's hash instructions.
 */
final class Sha256 {
    static final int SHORT_INPUT_BYTES_MAX = 256;

    private static final String ALGORITHM = "SHA-256";
    private static final PerThread<Sha256> PER_THREAD = new PerThread<>(Sha256::new);

    private final MessageDigest longInputEngine;
    private final MessageDigest shortInputEngine;

    private Sha256() {
        try {
            longInputEngine = MessageDigest.getInstance(ALGORITHM);
            // HotSpot reports -XX:TieredStopAtLevel=1 in this way.
            boolean optimizes = !System.getProperty("java.vm.info", "").contains("emulated-client");
            // If the application installed its own provider, use that for all sizes.
            Provider platform = optimizes && NativeProvider.isRegisteredNative(longInputEngine.getProvider())
                    ? Security.getProvider("SUN")
                    : null;
            boolean hasSha256 = platform != null && platform.getService("MessageDigest", ALGORITHM) != null;
            shortInputEngine = hasSha256 ? MessageDigest.getInstance(ALGORITHM, platform) : longInputEngine;
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /** Returns this thread's engine for an input of about this size. Finish the digest before calling this again. */
    static MessageDigest engineFor(long bytes) {
        Sha256 engines = PER_THREAD.get();
        return bytes <= SHORT_INPUT_BYTES_MAX ? engines.shortInputEngine : engines.longInputEngine;
    }
}

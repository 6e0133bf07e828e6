package io.pbft.crypto;

import java.security.Provider;
import java.security.Security;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A JCA provider that speeds up selected algorithms for the whole process, using the native library of {@link
 * Ed25519#accelerated}.
 *
 * <ul>
 * <li>SHA-256, and AES-GCM for TLS records. During JVM warm-up, a 16 KB record takes 0.5 ms with the JDK and 10 us
 * natively, and hashing 100 KB takes 1 to 4 ms instead of 0.1 ms. The difference disappears after warm-up, but it would
 * make a newly started replica fall behind if values are large.
 * <li>Ed25519 for TLS authentication, which reduces the CPU time that unauthenticated peers can consume with repeated
 * handshakes.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class NativeProvider extends Provider {
    private static final long serialVersionUID = 1;
    private static final String NAME = "PbftNative";
    private static final Set<String> OFFERED_SERVICES =
            Set.of("Cipher.AES/GCM/NOPADDING", "MessageDigest.SHA-256", "Signature.ED25519", "KeyFactory.ED25519");

    private final transient Provider delegate;

    private NativeProvider(Provider library) {
        super(NAME, "1", "SHA-256, AES-GCM and Ed25519 of " + library.getName());
        delegate = library;
    }

    /**
     * Installs this provider with the highest priority for the whole process. Applications may call this at startup;
     * libraries should not. It has no effect if the provider is already installed, the library is absent, or {@value
     * Ed25519#ACCELERATOR} is {@code off}. It affects only performance.
     *
     * @return whether the process now uses the provider
     */
    public static boolean register() {
        Optional<Provider> library = NativeLibrary.tryLoad();
        library.ifPresent(found -> Security.insertProviderAt(new NativeProvider(found), 1));
        return library.isPresent();
    }

    /** Returns whether the JCA selected {@code provider} because of {@link #register}. */
    static boolean isRegisteredNative(Provider provider) {
        // The order matters, because looking up a missing provider loads all installed providers.
        return NativeLibrary.isNativeProvider(provider) && Security.getProvider(NAME) != null;
    }

    @Override
    public @Nullable Service getService(String type, String algorithm) {
        // Return the library's own service. Its jar is signed, which some platforms require for ciphers.
        boolean offered = OFFERED_SERVICES.contains(type + "." + algorithm.toUpperCase(Locale.ROOT));
        return offered ? delegate.getService(type, algorithm) : null;
    }
}

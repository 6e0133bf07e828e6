package io.pbft.crypto;

import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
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
 * <li>Ed25519 for TLS authentication, and key agreement on P-256, which JSSE then prefers to X25519. Accepting a
 * handshake takes 0.3 ms instead of 2.5 ms, or 5 ms instead of 9 ms in a cold JVM. This reduces the CPU time that
 * unauthenticated peers can consume with repeated handshakes.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class NativeProvider extends Provider {
    private static final long serialVersionUID = 1;
    private static final String NAME = "PbftNative";
    private static final Set<String> OFFERED_SERVICES = Set.of(
            "Cipher.AES/GCM/NOPADDING",
            "MessageDigest.SHA-256",
            "Signature.ED25519",
            "KeyFactory.ED25519",
            "KeyPairGenerator.EC",
            "KeyAgreement.ECDH");

    /**
     * JSSE reads this property once. It offers a key share for the first group and accepts any listed group. The list
     * has all of JSSE's curves but no finite field groups, because every platform supports one of the curves and an
     * attacker would choose the most expensive field.
     */
    private static final String NAMED_GROUPS_PROPERTY = "jdk.tls.namedGroups";

    private static final String PREFERRED_GROUPS = "secp256r1,x25519,secp384r1,secp521r1,x448";

    private final transient Provider delegate;

    private NativeProvider(Provider library) {
        super(NAME, "1", "SHA-256, AES-GCM, Ed25519 and ECDH of " + library.getName());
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
        library.ifPresent(found -> {
            Security.insertProviderAt(new NativeProvider(found), 1);
            if (System.getProperty(NAMED_GROUPS_PROPERTY) == null) {
                System.setProperty(NAMED_GROUPS_PROPERTY, PREFERRED_GROUPS);
            }
        });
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
        boolean keyExchange = type.equals("KeyPairGenerator") || type.equals("KeyAgreement");
        return offered && (!keyExchange || jdkDecodesEcKeys()) ? delegate.getService(type, algorithm) : null;
    }

    /** JSSE decodes the peer's key share with the first provider, and the library rejects the keys of Bouncy Castle. */
    private static boolean jdkDecodesEcKeys() {
        try {
            return KeyFactory.getInstance("EC").getProvider().getName().equals("SunEC");
        } catch (NoSuchAlgorithmException e) {
            return false;
        }
    }
}

package io.pbft.crypto;

import java.security.Provider;
import java.security.Security;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Has the native library of {@link Ed25519#accelerated} do, for a whole process, what the platform's classes do slowly:
 *
 * <ul>
 *   <li>SHA-256, and AES-GCM, with which JSSE seals the records of TLS. In the first seconds of a JVM a record of 16 KB takes
 *       half a millisecond there and 10 us here, and the digest of 100 KB 1 to 4 ms there and 0.1 here; later they are alike.
 *       Replicas that have just started would otherwise fall behind when values are large.
 *   <li>Ed25519, with which JSSE proves who is at the other end, and the agreement on a key with P-256, which it then prefers
 *       to X25519. A handshake costs the side that accepts it 0.3 ms instead of 2.5, and 5 instead of 9 in a JVM that has just
 *       started: strangers who begin one after the other get that much less of a replica.
 * </ul>
 *
 * Thread-safe.
 */
public final class NativeProvider extends Provider {
    private static final long serialVersionUID = 1;
    private static final String NAME = "PbftNative";
    private static final Set<String> OFFERED = Set.of(
            "Cipher.AES/GCM/NOPADDING",
            "MessageDigest.SHA-256",
            "Signature.ED25519",
            "KeyFactory.ED25519",
            "KeyPairGenerator.EC",
            "KeyAgreement.ECDH");

    /**
     * JSSE reads it once. It offers a key for the first of these groups, and takes any of them: all curves that it knows. Its
     * finite fields are left out: every platform has one of the curves, and a stranger would choose the largest field.
     */
    private static final String GROUPS = "jdk.tls.namedGroups";

    private static final String FAST_FIRST = "secp256r1,x25519,secp384r1,secp521r1,x448";

    private final transient Provider origin;

    private NativeProvider(Provider library) {
        super(NAME, "1", "SHA-256, AES-GCM, Ed25519 and ECDH of " + library.getName());
        origin = library;
    }

    /**
     * Puts it before the platform's providers, for this whole process: for programs to call as they start, not for
     * libraries. Does nothing where it stands there already, where the library is absent, or where
     * {@value Ed25519#ACCELERATOR} is {@code off}. Nothing but speed depends on it.
     *
     * @return whether the process uses it now
     */
    public static boolean register() {
        Optional<Provider> library = NativeLibrary.find();
        library.ifPresent(found -> {
            Security.insertProviderAt(new NativeProvider(found), 1);
            if (System.getProperty(GROUPS) == null) {
                System.setProperty(GROUPS, FAST_FIRST);
            }
        });
        return library.isPresent();
    }

    /** Whether it is for {@link #register} that the platform has chosen {@code provider}. */
    static boolean hasPutFirst(Provider provider) {
        // In this order: to look for one that is not there loads all that the platform has.
        return NativeLibrary.is(provider) && Security.getProvider(NAME) != null;
    }

    @Override
    public @Nullable Service getService(String type, String algorithm) {
        // The library's own service: whoever looks it up gets an object of the library, whose jar is signed, as some
        // platforms demand of what enciphers.
        boolean offered = OFFERED.contains(type + "." + algorithm.toUpperCase(Locale.ROOT));
        return offered ? origin.getService(type, algorithm) : null;
    }
}

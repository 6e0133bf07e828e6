package io.pbft.crypto;

import java.security.Provider;
import java.util.Optional;

/** Locates the optional Amazon Corretto Crypto Provider (AWS-LC). */
final class NativeLibrary {
    private static final String PROVIDER_CLASS = "com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider";

    /** Without this property, the provider accepts only the JDK's key classes and converts them on every use. */
    private static final String KEY_FACTORY_PROPERTY = "com.amazon.corretto.crypto.provider.registerEdKeyFactory";

    private NativeLibrary() {}

    /**
     * Loads the library. Returns empty if it is absent, disabled, built for a different platform or fails its tests.
     */
    static Optional<Provider> tryLoad() {
        if ("off".equals(System.getProperty(Ed25519.ACCELERATOR))) {
            return Optional.empty();
        }
        try {
            if (System.getProperty(KEY_FACTORY_PROPERTY) == null) {
                System.setProperty(KEY_FACTORY_PROPERTY, "true");
            }
            Class<?> type = Class.forName(PROVIDER_CLASS);
            Provider provider = (Provider) type.getField("INSTANCE").get(null);
            boolean works = type.getMethod("getLoadingError").invoke(provider) == null;
            return works ? Optional.of(provider) : Optional.empty();
        } catch (ReflectiveOperationException | LinkageError | RuntimeException absent) {
            return Optional.empty();
        }
    }

    /** Returns whether {@code provider} is the native library, without loading the library. */
    static boolean isNativeProvider(Provider provider) {
        return provider.getClass().getName().equals(PROVIDER_CLASS);
    }
}

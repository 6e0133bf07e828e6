package io.pbft.crypto;

import java.net.URL;
import java.net.URLClassLoader;
import java.security.Provider;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Locates the optional Amazon Corretto Crypto Provider (AWS-LC). */
final class NativeLibrary {
    private static final String PROVIDER_CLASS = "com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider";

    /** Without this property, the provider accepts only the JDK's key classes and converts them on every use. */
    private static final String KEY_FACTORY_PROPERTY = "com.amazon.corretto.crypto.provider.registerEdKeyFactory";

    /** The resource that the provider loads. Its jars for x86-64 and for arm64 use the same name. */
    private static final String LIBRARY = "com/amazon/corretto/crypto/provider/libamazonCorrettoCryptoProvider.so";

    /** The directory in which the executable jar has the library for arm64. Other applications lack it. */
    private static final String ARM64_DIRECTORY = "META-INF/native/linux-aarch_64/";

    private static @Nullable Class<?> providerClass;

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
            Class<?> type = providerClass();
            Provider provider = (Provider) type.getField("INSTANCE").get(null);
            boolean works = type.getMethod("getLoadingError").invoke(provider) == null;
            return works ? Optional.of(provider) : Optional.empty();
        } catch (ReflectiveOperationException | LinkageError | RuntimeException absent) {
            return Optional.empty();
        }
    }

    /**
     * Finds the provider's class, once. The provider requests its library from its own class loader, so the executable
     * jar on arm64 needs a loader that returns a different resource for that name.
     */
    private static synchronized Class<?> providerClass() throws ClassNotFoundException {
        if (providerClass == null) {
            Class<?> type = Class.forName(PROVIDER_CLASS, false, NativeLibrary.class.getClassLoader());
            URL arm64 = "aarch64".equals(System.getProperty("os.arch"))
                    ? type.getResource("/" + ARM64_DIRECTORY + LIBRARY)
                    : null;
            providerClass = arm64 == null ? type : loaderWith(arm64, type).loadClass(PROVIDER_CLASS);
        }
        return providerClass;
    }

    private static ClassLoader loaderWith(URL library, Class<?> provider) {
        URL[] jar = {provider.getProtectionDomain().getCodeSource().getLocation()};
        return new URLClassLoader(jar, ClassLoader.getPlatformClassLoader()) {
            @Override
            public @Nullable URL getResource(String name) {
                return name.equals(LIBRARY) ? library : super.getResource(name);
            }
        };
    }

    /** Returns whether {@code provider} is the native library, without loading the library. */
    static boolean isNativeProvider(Provider provider) {
        return provider.getClass().getName().equals(PROVIDER_CLASS);
    }
}

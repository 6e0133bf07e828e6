package io.pbft.compatibility;

import io.pbft.protocol.ClusterConfig;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/**
 * Verifies frames as a 0.1.0 replica would. It loads that version's message and key classes from {@code
 * protocol-0.1.0.jar}, which was built from the released source. Thread-safe.
 */
final class ReleasedVerifier {
    private static final String JAR = "protocol-0.1.0.jar";

    private final Classes classes = new Classes();
    private final Object verifier;
    private final Class<?> message;
    private final Class<?> node;

    /** @param cluster a configuration that version 0.1.0 can parse */
    ReleasedVerifier(ClusterConfig cluster) throws ReflectiveOperationException, IOException {
        Class<?> scheme = classes.loadClass("io.pbft.crypto.SignatureScheme");
        Class<?> config = classes.loadClass("io.pbft.protocol.ClusterConfig");
        Object ed25519 =
                classes.loadClass("io.pbft.crypto.Ed25519").getConstructor().newInstance();
        Object read = config.getMethod("parse", String.class, byte[].class, scheme)
                .invoke(null, "cluster.json", cluster.toJson().getBytes(StandardCharsets.UTF_8), ed25519);
        Constructor<?> make = classes.loadClass("io.pbft.protocol.Verifier").getConstructor(config, scheme, int.class);
        this.verifier = make.newInstance(read, ed25519, 10_000);
        this.message = classes.loadClass("io.pbft.protocol.Message");
        this.node = classes.loadClass("io.pbft.protocol.NodeId");
    }

    /** Verifies a frame from replica {@code from}. Returns "Accepted..." or the reason for rejection. */
    String look(int from, byte[] frame) throws ReflectiveOperationException {
        try {
            Object decoded = classes.loadClass("io.pbft.protocol.Codec")
                    .getMethod("decode", byte[].class)
                    .invoke(null, (Object) frame);
            Object sender = node.getMethod("replica", int.class).invoke(null, from);
            Object verdict =
                    verifier.getClass().getMethod("verify", node, message).invoke(verifier, sender, decoded);
            return verdict.toString();
        } catch (InvocationTargetException e) {
            return "Malformed: " + e.getCause().getMessage();
        }
    }

    /** Prefers the released classes and delegates all other classes to the parent loader. */
    private static final class Classes extends ClassLoader {
        private final Map<String, byte[]> files = new HashMap<>();

        Classes() throws IOException {
            super(ReleasedVerifier.class.getClassLoader());
            byte[] jar;
            try (InputStream in = Objects.requireNonNull(ReleasedVerifier.class.getResourceAsStream(JAR))) {
                jar = in.readAllBytes();
            }
            try (ZipInputStream in = new ZipInputStream(new ByteArrayInputStream(jar))) {
                for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                    files.put(entry.getName(), in.readAllBytes());
                }
            }
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            byte[] file = files.get(name.replace('.', '/') + ".class");
            if (file == null) {
                return super.loadClass(name, resolve);
            }
            synchronized (getClassLoadingLock(name)) {
                Class<?> found = findLoadedClass(name);
                return found == null ? defineClass(name, file, 0, file.length) : found;
            }
        }
    }
}

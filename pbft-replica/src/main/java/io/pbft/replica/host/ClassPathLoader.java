package io.pbft.replica.host;

import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.JarClasses;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.host.limits.AgreedCode;
import io.pbft.replica.host.limits.Instrumenter;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Loads a test's class path again with the instrumentation of a pinned jar, so that the test needs no jar file. */
final class ClassPathLoader extends ClassLoader {
    private final AgreedCode agreedCode;
    private final JarClasses classes;
    private final JarEnvironment environment;
    private final int level;

    ClassPathLoader(Class<?> provider, int level) {
        super("pinned-jar", provider.getClassLoader());
        this.level = level;
        Function<String, byte @Nullable []> own = name -> JarClassLoader.isSupplied(name) ? null : read(name);
        if (JarBehavior.CHECKED_LINKS.appliesAt(level)) {
            // A test's class path has the client, which a jar normally lacks.
            Function<String, byte @Nullable []> bundled =
                    name -> name.startsWith("io.pbft.client.") ? null : own.apply(name);
            JarLinks.findViolation(provider.getName(), bundled).ifPresent(reason -> {
                throw new IllegalStateException("A replica would refuse this jar, because " + reason);
            });
        }
        agreedCode = new AgreedCode(provider.getName(), own, level);
        classes = new JarClasses(name -> own.apply(name.replace('/', '.')));
        environment = new JarEnvironment(provider.getName(), level);
        clearAssertionStatus();
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> loaded = findLoadedClass(name);
        if (loaded != null || JarClassLoader.isSupplied(name)) {
            return loaded != null ? loaded : getParent().loadClass(name);
        }
        byte[] original = read(name);
        if (original == null) {
            throw new ClassNotFoundException(name);
        }
        byte[] code = Instrumenter.instrument(
                original, this, owner -> !JarClassLoader.isSupplied(owner), classes, agreedCode, level);
        code = environment.apply(code, this);
        return defineClass(name, code, 0, code.length);
    }

    private byte @Nullable [] read(String name) {
        try (InputStream in = getResourceAsStream(JarClassLoader.entryName(name))) {
            return in == null ? null : in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the class " + name, e);
        }
    }
}

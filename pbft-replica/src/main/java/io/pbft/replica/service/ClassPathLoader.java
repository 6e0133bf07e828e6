package io.pbft.replica.service;

import io.pbft.replica.limits.Instrumenter;
import java.io.IOException;
import java.io.InputStream;

/** Loads a test's class path again with the instrumentation of a pinned jar, so that the test needs no jar file. */
final class ClassPathLoader extends ClassLoader {
    ClassPathLoader(ClassLoader source) {
        super("pinned-jar", source);
        clearAssertionStatus();
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> loaded = findLoadedClass(name);
        if (loaded != null || JarClassLoader.isSupplied(name)) {
            return loaded != null ? loaded : getParent().loadClass(name);
        }
        try (InputStream in = getResourceAsStream(JarClassLoader.entryName(name))) {
            if (in == null) {
                throw new ClassNotFoundException(name);
            }
            byte[] code = Instrumenter.instrument(in.readAllBytes(), this, owner -> !JarClassLoader.isSupplied(owner));
            return defineClass(name, code, 0, code.length);
        } catch (IOException e) {
            throw new ClassNotFoundException(name, e);
        }
    }
}

package io.pbft.replica.service;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Loads the classes of a pinned jar from the bytes that its digest covers. The jar takes precedence over the class path,
 * because an application that embeds a replica may contain a different version of the same classes.
 */
final class JarClassLoader extends ClassLoader {
    private static final ClassLoader PBFT = JarClassLoader.class.getClassLoader();

    /** The packages whose types pass between pbft and a service, so that both need the same classes. */
    private static final List<String> SHARED_PACKAGES = List.of(
            "java.",
            "io.pbft.checkpoint.",
            "io.pbft.crypto.",
            "io.pbft.protocol.",
            "io.pbft.replica.",
            "com.fasterxml.jackson.",
            "org.slf4j.");

    private final Map<String, byte[]> entries;

    /** Whether the jar's activation records work limits. Otherwise the jar must behave exactly as in release 0.5.0. */
    private final boolean limited;

    JarClassLoader(Map<String, byte[]> entries, boolean limited) {
        super("pinned-jar", getPlatformClassLoader());
        this.limited = limited;
        this.entries = entries;
        // Otherwise a replica that runs with -ea would compute different results.
        clearAssertionStatus();
    }

    boolean isLimited() {
        return limited;
    }

    static String entryName(String className) {
        return className.replace('.', '/') + ".class";
    }

    /** Returns whether pbft supplies the class if the jar lacks it. */
    static boolean mayBelongToPbft(String className) {
        return className.startsWith("io.pbft.");
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> loaded = findLoadedClass(name);
        if (loaded != null) {
            return loaded;
        }
        byte[] code = entries.get(entryName(name));
        if (SHARED_PACKAGES.stream().anyMatch(name::startsWith) || (code == null && mayBelongToPbft(name))) {
            try {
                return Class.forName(name, false, PBFT);
            } catch (ClassNotFoundException e) {
                // The jar may add to a shared library, for example a module for Jackson.
            }
        }
        return code == null ? getParent().loadClass(name) : defineClass(name, code, 0, code.length);
    }

    @Override
    @SuppressWarnings("deprecation") // Java 17 lacks URL.of.
    protected @Nullable URL findResource(String name) {
        byte[] content = entries.get(name);
        try {
            return content == null ? null : new URL("pinned-jar", "", -1, "/" + name, new ContentHandler(content));
        } catch (MalformedURLException e) {
            throw new IllegalStateException("a URL with its own handler is never malformed", e);
        }
    }

    @Override
    protected Enumeration<URL> findResources(String name) {
        return Collections.enumeration(Stream.ofNullable(findResource(name)).toList());
    }

    private static final class ContentHandler extends URLStreamHandler {
        private final byte[] content;

        ContentHandler(byte[] content) {
            this.content = content;
        }

        @Override
        protected URLConnection openConnection(URL location) {
            return new URLConnection(location) {
                @Override
                public void connect() {}

                @Override
                public InputStream getInputStream() {
                    return new ByteArrayInputStream(content);
                }
            };
        }
    }
}

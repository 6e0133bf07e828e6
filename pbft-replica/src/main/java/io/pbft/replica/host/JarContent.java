package io.pbft.replica.host;

import java.io.ByteArrayInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.JarURLConnection;
import java.net.MalformedURLException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.security.CodeSigner;
import java.security.CodeSource;
import java.util.HashMap;
import java.util.Map;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import org.jspecify.annotations.Nullable;

/** Presents the entries of a pinned jar as Java 17 does for a jar on the class path, and serves their URLs from memory. */
final class JarContent extends URLStreamHandler {
    /** Libraries expect a jar to be a file. This path cannot exist, so they never read unapproved bytes. */
    private static final URI LOCATION = URI.create("file:/dev/null/pinned.jar");

    private final Map<String, byte[]> entries;
    private final Manifest manifest;

    /** @throws IllegalStateException if Java 17 cannot load a class that is meant for it */
    JarContent(Map<String, byte[]> all) {
        entries = new HashMap<>(all);
        try {
            manifest = new Manifest(new ByteArrayInputStream(all.getOrDefault(JarFile.MANIFEST_NAME, new byte[0])));
        } catch (IOException e) {
            throw new UncheckedIOException("the manifest was valid when the jar was read", e);
        }
        if (Boolean.parseBoolean(manifest.getMainAttributes().getValue(Attributes.Name.MULTI_RELEASE))) {
            // The replica's own release must not matter, or replicas with different JDKs would run different classes.
            for (int release = 8; release <= 17; release++) {
                String prefix = "META-INF/versions/" + release + "/";
                all.forEach((name, bytes) -> {
                    if (name.startsWith(prefix) && !name.startsWith(prefix + "META-INF/") && !name.endsWith("/")) {
                        entries.put(name.substring(prefix.length()), requireJava17(name, bytes));
                    }
                });
            }
        }
    }

    private static byte[] requireJava17(String name, byte[] bytes) {
        if (name.endsWith(".class") && HostedJar.needsNewerJavaThan(17, bytes)) {
            // This message becomes a replicated result, so it must not change.
            throw new IllegalStateException(
                    "the jar has a class in META-INF/versions that is meant for Java 17 or earlier,"
                            + " but needs a newer Java. Compile it with the matching --release");
        }
        return bytes;
    }

    static CodeSource codeSource() {
        try {
            return new CodeSource(LOCATION.toURL(), (CodeSigner[]) null);
        } catch (MalformedURLException e) {
            throw new IllegalStateException("every JDK supports file URLs", e);
        }
    }

    Map<String, byte[]> entries() {
        return entries;
    }

    /** Returns an attribute of a package, whose own section of the manifest takes precedence over the main section. */
    @Nullable
    String attribute(String packageName, Attributes.Name name) {
        Attributes own = manifest.getAttributes(packageName.replace('.', '/') + "/");
        return (own != null && own.containsKey(name) ? own : manifest.getMainAttributes()).getValue(name);
    }

    private byte @Nullable [] find(String name) {
        return entries.getOrDefault(name, entries.get(name + "/"));
    }

    @SuppressWarnings("deprecation") // Jars can observe these URLs, so they are built as in earlier releases.
    @Nullable
    URL url(String name) {
        try {
            return find(name) == null
                    ? null
                    : new URL("jar", "", -1, LOCATION + "!" + new URI(null, null, "/" + name, null), this);
        } catch (MalformedURLException | URISyntaxException e) {
            return null;
        }
    }

    @Override
    protected URLConnection openConnection(URL location) throws IOException {
        return new JarURLConnection(location) {
            @Override
            public void connect() {}

            @Override
            public InputStream getInputStream() throws IOException {
                byte[] bytes = find(String.valueOf(getEntryName()));
                if (bytes == null) {
                    throw new FileNotFoundException(location.toString());
                }
                return new ByteArrayInputStream(bytes);
            }

            @Override
            public long getContentLengthLong() {
                byte[] bytes = find(String.valueOf(getEntryName()));
                return bytes == null ? -1 : bytes.length;
            }

            @Override
            public Manifest getManifest() {
                return new Manifest(manifest);
            }

            @Override
            public JarFile getJarFile() throws IOException {
                throw new IOException("a pinned jar is not a file. Read its resources by name");
            }
        };
    }
}

package io.pbft.replica.host;

import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.JarClasses;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.host.legacy.NewApi;
import io.pbft.replica.host.limits.AgreedCode;
import io.pbft.replica.host.limits.Instrumenter;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.security.ProtectionDomain;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.jar.Attributes;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.AnnotationVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;

/**
 * Loads the classes of a pinned jar from the bytes that its digest covers. The jar takes precedence over the class path,
 * because an application that embeds a replica may contain a different version of the same classes.
 */
final class JarClassLoader extends ClassLoader {
    private static final ClassLoader PBFT = JarClassLoader.class.getClassLoader();

    /**
     * The classes that pass between pbft and a service, so that both need the same ones. This excludes the modules of Jackson
     * and SLF4J, which only some hosts have.
     */
    private static final Pattern SHARED = Pattern.compile("io\\.pbft\\.(checkpoint|crypto|protocol|replica)\\..*"
            + "|com\\.fasterxml\\.jackson\\.(annotation|core|databind)\\..*"
            + "|org\\.slf4j\\.((event|helpers|spi)\\.)?[^.]*");

    private static final Set<String> JDK_PACKAGES = ModuleLayer.boot().modules().stream()
            .filter(module ->
                    module.getName().startsWith("java.") || module.getName().startsWith("jdk."))
            .flatMap(module -> module.getPackages().stream())
            .collect(Collectors.toUnmodifiableSet());

    /** The annotations that builds rarely bundle. Java would ignore them, which makes an optional component required. */
    private static final Pattern NULLNESS_ANNOTATIONS =
            Pattern.compile("[\\w.]+\\.Nullable|org\\.jspecify\\.annotations\\.(NonNull|NullMarked|NullUnmarked)");

    /** The shared packages of a jar without limits. */
    private static final List<String> SHARED_PACKAGES = List.of(
            "java.",
            "io.pbft.checkpoint.",
            "io.pbft.crypto.",
            "io.pbft.protocol.",
            "io.pbft.replica.",
            "com.fasterxml.jackson.",
            "org.slf4j.");

    private final Map<String, byte[]> entries;
    private final @Nullable JarContent content;
    private final @Nullable ProtectionDomain domain;

    /** Whether the jar's activation records work limits. Otherwise the jar must behave exactly as in release 0.5.0. */
    private final boolean limited;

    /** The feature level of the jar's activation. */
    private final int level;

    private final JarEnvironment environment;

    final AgreedCode agreedCode;

    JarClassLoader(Map<String, byte[]> entries, String provider, int level) {
        super("pinned-jar", getPlatformClassLoader());
        this.level = level;
        this.environment = new JarEnvironment(provider, level);
        this.limited = level >= JarRules.FIRST_LEVEL;
        this.content = limited ? new JarContent(entries) : null;
        this.entries = content == null ? entries : content.entries();
        this.domain = limited ? new ProtectionDomain(JarContent.codeSource(), null, this, null) : null;
        this.agreedCode = new AgreedCode(
                provider,
                name -> JarBehavior.BUDGETED_STEPS.appliesAt(level) && isInJar(name)
                        ? this.entries.get(entryName(name))
                        : null,
                level);
        // Otherwise a replica that runs with -ea would compute different results.
        clearAssertionStatus();
    }

    static String entryName(String className) {
        return className.replace('.', '/') + ".class";
    }

    /** Returns whether pbft supplies the class if the jar lacks it. */
    static boolean mayBelongToPbft(String className) {
        return className.startsWith("io.pbft.");
    }

    /** Returns whether the JDK or pbft supplies the class even if a jar with limits has it. */
    static boolean isSupplied(String className) {
        return JDK_PACKAGES.contains(packageOf(className))
                || SHARED.matcher(className).matches();
    }

    /** Returns whether pbft shares the class with a jar that has limits. Unlike {@link #isSupplied}, it ignores the JDK. */
    static boolean isShared(String className) {
        return SHARED.matcher(className).matches();
    }

    private static String packageOf(String className) {
        return className.substring(0, Math.max(0, className.lastIndexOf('.')));
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> loaded = findLoadedClass(name);
        if (loaded != null) {
            return loaded;
        }
        if (limited && JDK_PACKAGES.contains(packageOf(name))) {
            return getParent().loadClass(name);
        }
        byte[] code = entries.get(entryName(name));
        boolean isShared = limited
                ? SHARED.matcher(name).matches()
                : SHARED_PACKAGES.stream().anyMatch(name::startsWith);
        List<NewApi> hidden = NewApi.hiddenAt(level);
        Optional<NewApi> hiding =
                hidden.stream().filter(api -> api.isNewClass(name)).findFirst();
        if (hiding.isPresent()) {
            if (code == null) {
                throw new ClassNotFoundException(name + " needs a jar that was activated at feature level "
                        + hiding.get().level());
            }
        } else if (isShared || (code == null && mayBelongToPbft(name))) {
            try {
                return Class.forName(name, false, PBFT);
            } catch (ClassNotFoundException e) {
                // The jar may add classes to a shared package.
            }
        }
        if (code != null) {
            describePackage(packageOf(name));
            code = limited
                    ? Instrumenter.instrument(code, this, this::isInJar, new JarClasses(entries), agreedCode, level)
                    : code;
            // This follows the instrumentation, so that the steps equal those of the earlier release.
            for (NewApi api : hidden) {
                code = api.hideMembers(code, new JarClasses(entries), this);
            }
            code = environment.apply(code, this);
            return defineClass(name, code, 0, code.length, domain);
        } else if (!limited) {
            return getParent().loadClass(name);
        } else if (NULLNESS_ANNOTATIONS.matcher(name).matches()) {
            return defineAnnotation(name);
        }
        // The parent would also find the modules of an application that embeds the replica.
        throw new ClassNotFoundException(name);
    }

    /** Affects the count of steps, so it must not depend on the packages of this JDK. */
    private boolean isInJar(String name) {
        return entries.containsKey(entryName(name)) && !SHARED.matcher(name).matches();
    }

    private void describePackage(String name) {
        if (content != null && !name.isEmpty() && getDefinedPackage(name) == null) {
            definePackage(
                    name,
                    content.attribute(name, Attributes.Name.SPECIFICATION_TITLE),
                    content.attribute(name, Attributes.Name.SPECIFICATION_VERSION),
                    content.attribute(name, Attributes.Name.SPECIFICATION_VENDOR),
                    content.attribute(name, Attributes.Name.IMPLEMENTATION_TITLE),
                    content.attribute(name, Attributes.Name.IMPLEMENTATION_VERSION),
                    content.attribute(name, Attributes.Name.IMPLEMENTATION_VENDOR),
                    Boolean.parseBoolean(content.attribute(name, Attributes.Name.SEALED))
                            ? JarContent.codeSource().getLocation()
                            : null);
        }
    }

    /** Generates an annotation without elements. The host's copy is no alternative, because only some hosts have one. */
    private Class<?> defineAnnotation(String name) {
        ClassWriter writer = new ClassWriter(0);
        int access = Opcodes.ACC_PUBLIC | Opcodes.ACC_ABSTRACT | Opcodes.ACC_INTERFACE | Opcodes.ACC_ANNOTATION;
        String[] interfaces = {"java/lang/annotation/Annotation"};
        writer.visit(Opcodes.V17, access, name.replace('.', '/'), null, "java/lang/Object", interfaces);
        AnnotationVisitor retention = writer.visitAnnotation("Ljava/lang/annotation/Retention;", true);
        retention.visitEnum("value", "Ljava/lang/annotation/RetentionPolicy;", "RUNTIME");
        retention.visitEnd();
        byte[] code = writer.toByteArray();
        return defineClass(name, code, 0, code.length, domain);
    }

    @Override
    @SuppressWarnings("deprecation") // Jars can observe these URLs, so they are built as in earlier releases.
    protected @Nullable URL findResource(String name) {
        if (content != null) {
            return content.url(name);
        }
        byte[] bytes = entries.get(name);
        try {
            return bytes == null ? null : new URL("pinned-jar", "", -1, "/" + name, new ContentHandler(bytes));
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

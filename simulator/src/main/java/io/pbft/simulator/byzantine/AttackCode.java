package io.pbft.simulator.byzantine;

import io.pbft.crypto.io.TextFiles;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.simulator.adversary.Attack;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Modifier;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The class files of a user's attack, from a source file or from the class path. Thread-safe. */
public final class AttackCode {
    private static final int SOURCE_BYTES_MAX = 1 << 20;

    /** Options refer to an attack by name, and a campaign or the minimizer must not compile it for every run. */
    private static final Map<String, AttackCode> LOADED = new ConcurrentHashMap<>();

    final ClassLoader parent;
    final String name;

    /** The real path of the source file, which is the same for all spellings of the name, or the package of a class. */
    final String location;

    private final Set<String> usedNames = ConcurrentHashMap.newKeySet();
    private final String source;
    private final Map<String, byte[]> compiled;

    private AttackCode(String name, String location, ClassLoader parent, String source, Map<String, byte[]> compiled) {
        this.name = name;
        this.location = location;
        this.parent = parent;
        this.source = source;
        this.compiled = compiled;
    }

    /**
     * Loads {@code FILE.java} or {@code BINARY_NAME.class}. A file is compiled again only if it has changed.
     *
     * @throws AttackException if it cannot be read or compiled, or does not contain exactly one attack
     */
    public static void load(String name) {
        try {
            AttackCode code = name.endsWith(".java") ? fromSource(name) : fromClassPath(name);
            AttackLoader loader = new AttackLoader(code, false);
            code.constructor(loader);
            code.usedNames.addAll(loader.usedNames);
            LOADED.put(name, code);
        } catch (IOException | URISyntaxException e) {
            throw new AttackException("cannot read " + name + ": " + e, e);
        }
    }

    static AttackCode named(String name) {
        return Objects.requireNonNull(LOADED.get(name), name);
    }

    /** Returns whether a loaded attack refers to one of these methods or constants of the API. */
    public static boolean uses(String name, String... apiNames) {
        return Stream.of(apiNames).anyMatch(named(name).usedNames::contains);
    }

    /** Returns the name for traces, which does not depend on the file's directory. */
    public static String label(String name) {
        return name.replaceAll("^.*[/\\\\]|\\.(java|class)$", "").replaceAll("[^\\w.$-]", "_");
    }

    private static AttackCode fromSource(String file) throws IOException, URISyntaxException {
        if (!Files.isRegularFile(Path.of(file))) {
            throw new AttackException("there is no file " + Path.of(file).toAbsolutePath());
        }
        String source = TextFiles.decode(WholeFiles.read(Path.of(file), SOURCE_BYTES_MAX));
        AttackCode known = LOADED.get(file);
        if (known != null && known.source.equals(source)) {
            return known;
        } else if (ModuleLayer.boot().findModule("jdk.compiler").isEmpty()) {
            throw new AttackException("cannot compile " + file + ", because the Java runtime in "
                    + System.getProperty("java.home") + " has no compiler. Set JAVA_HOME to a JDK");
        }
        String location = Path.of(file).toRealPath().toString();
        return new AttackCode(
                file, location, Attack.class.getClassLoader(), source, AttackCompiler.compile(file, source));
    }

    private static AttackCode fromClassPath(String name) throws IOException {
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        String className = name.substring(0, name.lastIndexOf('.'));
        byte[] bytes = className.contains("/") ? null : read(loader, className);
        if (bytes == null) {
            throw new AttackException("the class path has no class " + className + ". Pass its .java file instead");
        }
        return new AttackCode(name, packageOf(className), loader, "", Map.of(className, bytes));
    }

    private static byte @Nullable [] read(ClassLoader loader, String className) throws IOException {
        try (InputStream in = loader.getResourceAsStream(className.replace('.', '/') + ".class")) {
            return in == null ? null : in.readAllBytes();
        }
    }

    /** Finds the only attack or, if there are several, the attack that is named like the file. */
    Constructor<? extends Attack> constructor(AttackLoader loader) {
        List<Class<?>> found = new ArrayList<>();
        try {
            for (String className : compiled.keySet()) {
                found.add(loader.loadClass(className));
            }
            found.removeIf(type -> !Attack.class.isAssignableFrom(type) || Modifier.isAbstract(type.getModifiers()));
            if (found.size() > 1) {
                found.removeIf(type -> !type.getSimpleName().equals(label(name)));
            }
            if (found.size() != 1) {
                throw new AttackException(name + " must contain one class that implements " + Attack.class.getName()
                        + ". If it contains several, give one of them the name of the file");
            }
            Constructor<? extends Attack> constructor =
                    found.get(0).asSubclass(Attack.class).getDeclaredConstructor();
            constructor.setAccessible(true);
            return constructor;
        } catch (NoSuchMethodException e) {
            throw new AttackException(
                    name + " needs a constructor without parameters. A nested class must be static", e);
        } catch (ClassNotFoundException | LinkageError | SecurityException e) {
            throw new AttackException("cannot load " + name + ": " + e, e);
        }
    }

    /** Returns a class file of the attack, or null if the parent must load the class. */
    byte @Nullable [] classFile(String other) {
        // A class can use the package-private members of its neighbours only if they have the same loader.
        boolean isNeighbour =
                name.endsWith(".class") && packageOf(other).equals(packageOf(name.replaceFirst(".class$", "")));
        try {
            return isNeighbour ? read(parent, other) : compiled.get(other);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String packageOf(String className) {
        return className.substring(0, className.lastIndexOf('.') + 1);
    }
}

package io.pbft.compatibility;

import io.pbft.protocol.membership.Release;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.JarURLConnection;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.FieldVisitor;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/**
 * Reads and writes the API baseline of a release. A baseline is a jar with the API types and the types that their signatures
 * mention, stripped of code and private members. Both javac and japicmp accept it in place of the real jars.
 *
 * <p>A stored jar must link for ever. Each baseline therefore inherits the {@linkplain PublicApi#isForJars API for jars} from the
 * previous baseline, including the types and members that have since been marked as internal.
 */
final class ApiRecord {
    static final Release PREVIOUS = Collections.max(EnumSet.complementOf(EnumSet.of(Release.CURRENT)));

    /** The baseline of the previous release. */
    static final Path BASELINE =
            Path.of("releases", "api-" + PREVIOUS.name().substring(1).replace('_', '.') + ".0.jar");

    private static final String ROOT_PACKAGE = "io/pbft/";

    /** Matches a pbft type in a descriptor or generic signature. */
    private static final Pattern TYPE = Pattern.compile("L(io/pbft/[\\w/$]+)");

    private static final LocalDateTime ENTRY_TIME = LocalDateTime.of(1980, 1, 1, 0, 0);

    private ApiRecord() {}

    /** Writes the baseline of the class path to the file that the argument names. Run it in {@code tools/compatibility}. */
    public static void main(String[] args) throws IOException {
        Files.write(Path.of(args[0]), jar(signatures(unmarkApiForJars(todaysClasses(), baseline()), Set.of())));
    }

    /**
     * Returns the API types and the types that they mention, stripped of code.
     *
     * @param more the names of additional entries to retain
     */
    static Map<String, byte[]> signatures(Map<String, byte[]> classes, Set<String> more) {
        Set<String> kept = promised(classes);
        kept.addAll(mentioned(classes));
        Map<String, byte[]> signatures = new TreeMap<>();
        classes.forEach((file, bytes) -> {
            if (kept.contains(typeOf(file)) || more.contains(file)) {
                signatures.put(file, signature(bytes));
            }
        });
        return signatures;
    }

    /** Returns the project's class files on the class path, by entry name. */
    static Map<String, byte[]> todaysClasses() throws IOException {
        Map<String, byte[]> classes = new TreeMap<>();
        for (URL root : Collections.list(ApiRecord.class.getClassLoader().getResources(ROOT_PACKAGE))) {
            try {
                classes.putAll(read(
                        root.openConnection() instanceof JarURLConnection jar
                                ? Path.of(jar.getJarFileURL().toURI())
                                : Path.of(root.toURI().resolve("../.."))));
            } catch (URISyntaxException e) {
                throw new IOException(e);
            }
        }
        return classes;
    }

    static Map<String, byte[]> baseline() throws IOException {
        return read(BASELINE);
    }

    /** Returns the classes without the internal marks on any type or member that a baseline offers to jars. */
    static Map<String, byte[]> unmarkApiForJars(Map<String, byte[]> classes, Map<String, byte[]> baseline) {
        Map<String, byte[]> result = new TreeMap<>(classes);
        for (String type : promised(baseline)) {
            if (PublicApi.isForJars(type)) {
                result.computeIfPresent(fileOf(type), (file, bytes) -> unmark(bytes, baseline.get(file)));
            }
        }
        return result;
    }

    private static byte[] unmark(byte[] classFile, byte[] releasedFile) {
        ClassNode type = PublicApi.parse(classFile);
        ClassNode released = PublicApi.parse(releasedFile);
        type.invisibleAnnotations = null;
        type.fields.stream()
                .filter(field -> released.fields.stream().anyMatch(old -> old.name.equals(field.name)))
                .forEach(field -> field.invisibleAnnotations = null);
        type.methods.stream()
                .filter(method -> released.methods.stream()
                        .anyMatch(old -> old.name.equals(method.name) && old.desc.equals(method.desc)))
                .forEach(method -> method.invisibleAnnotations = null);
        return write(type);
    }

    private static Map<String, byte[]> read(Path jarOrDirectory) throws IOException {
        return Files.isDirectory(jarOrDirectory)
                ? inFolder(jarOrDirectory)
                : inJar(Files.newInputStream(jarOrDirectory));
    }

    /** Returns the binary names of all pbft types that appear in API signatures. */
    static Set<String> mentioned(Map<String, byte[]> classes) {
        Set<String> names = new TreeSet<>();
        ClassVisitor collector = new ClassVisitor(Opcodes.ASM9) {
            @Override
            public void visit(
                    int version, int access, String name, String signature, String parent, String[] interfaces) {
                collect("L" + parent + ";L" + String.join(";L", interfaces));
            }

            @Override
            public FieldVisitor visitField(int access, String name, String descriptor, String signature, Object value) {
                collect(signature == null ? descriptor : signature);
                return null;
            }

            @Override
            public MethodVisitor visitMethod(
                    int access, String name, String descriptor, String signature, String[] exceptions) {
                collect(descriptor + signature);
                return null;
            }

            private void collect(String text) {
                Matcher types = TYPE.matcher(text);
                while (types.find()) {
                    names.add(types.group(1).replace('/', '.'));
                }
            }
        };
        for (String type : promised(classes)) {
            new ClassReader(signature(classes.get(fileOf(type)))).accept(collector, ClassReader.SKIP_CODE);
        }
        return names;
    }

    /** Returns the binary names of the {@link PublicApi} types. */
    static Set<String> promised(Map<String, byte[]> classes) {
        Set<String> names = new TreeSet<>();
        for (String file : classes.keySet()) {
            if (PublicApi.promises(typeOf(file), classes)) {
                names.add(typeOf(file));
            }
        }
        return names;
    }

    static String fileOf(String type) {
        return type.replace('.', '/') + ".class";
    }

    /** Converts an entry name to a binary type name. */
    static String typeOf(String entry) {
        return entry.substring(0, entry.length() - ".class".length()).replace('/', '.');
    }

    private static Map<String, byte[]> inFolder(Path folder) throws IOException {
        Map<String, byte[]> classes = new TreeMap<>();
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.filter(path -> isOurs(path.toString())).toList()) {
                classes.put(folder.relativize(file).toString().replace('\\', '/'), Files.readAllBytes(file));
            }
        }
        return classes;
    }

    private static Map<String, byte[]> inJar(InputStream jar) throws IOException {
        Map<String, byte[]> classes = new TreeMap<>();
        try (ZipInputStream in = new ZipInputStream(jar)) {
            for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
                if (entry.getName().startsWith(ROOT_PACKAGE) && isOurs(entry.getName())) {
                    classes.put(entry.getName(), in.readAllBytes());
                }
            }
        }
        return classes;
    }

    private static boolean isOurs(String file) {
        return file.endsWith(".class") && !file.endsWith("-info.class");
    }

    /** Builds a reproducible jar. */
    static byte[] jar(Map<String, byte[]> classes) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream out = new ZipOutputStream(bytes)) {
            out.setLevel(9);
            for (Map.Entry<String, byte[]> file : new TreeMap<>(classes).entrySet()) {
                ZipEntry entry = new ZipEntry(file.getKey());
                entry.setTimeLocal(ENTRY_TIME);
                out.putNextEntry(entry);
                out.write(file.getValue());
            }
        }
        return bytes.toByteArray();
    }

    /** Strips a class file to the signatures of its public and protected members that are not internal. */
    private static byte[] signature(byte[] classFile) {
        ClassNode type = PublicApi.parse(classFile);
        type.fields.removeIf(field -> !PublicApi.promisesMember(field.access, field.invisibleAnnotations));
        type.methods.removeIf(method -> !PublicApi.promisesMember(method.access, method.invisibleAnnotations));
        return write(type);
    }

    static byte[] write(ClassNode type) {
        ClassWriter writer = new ClassWriter(0);
        type.accept(writer);
        return writer.toByteArray();
    }
}

package io.pbft.audit.determinism;

import io.pbft.replica.host.HostedJar;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.objectweb.asm.ClassReader;

/** Finds the parts of a pinned jar that a replica treats differently than {@code java -cp} does. */
final class LoadingScan {
    private static final int CONSTANT_CLASS = 7;

    private LoadingScan() {}

    /** Names the first entry of each kind. */
    static List<String> ofEntries(JarFile jar) {
        return Stream.of(
                        first(
                                jar,
                                name -> name.endsWith(".class") && HostedJar.isSupplied(className(name)),
                                "replicas use the JDK's or pbft's version of this library. Do not bundle it"),
                        first(
                                jar,
                                name -> name.matches("META-INF/versions/(1[89]|[2-9]\\d)/.*\\.class"),
                                "replicas run the classes for Java 17 on every JDK, so test the jar with pbft sim"),
                        first(
                                jar,
                                name -> name.matches(".*\\.(so|dll|dylib|jnilib)"),
                                "native code may fail in a replica, which loads a jar repeatedly. Use a Java library"),
                        first(
                                jar,
                                name -> name.matches("META-INF/[^/]*\\.SF"),
                                "replicas check the jar's digest and ignore this signature. Do not bundle it"))
                .flatMap(warning -> warning)
                .toList();
    }

    private static Stream<String> first(JarFile jar, Predicate<String> kind, String explanation) {
        return jar.stream().map(JarEntry::getName).filter(kind).limit(1).map(name -> name + ": " + explanation);
    }

    /** Names the classes that a class needs and a replica hides, such as the other libraries in {@code pbft.jar}. */
    static List<String> ofClass(JarFile jar, byte[] code) {
        ClassReader reader = ClassFiles.reader(code);
        char[] buffer = new char[reader.getMaxStringLength()];
        List<String> warnings = new ArrayList<>();
        for (int item = 1; item < reader.getItemCount(); item++) {
            int offset = reader.getItem(item);
            String name = offset > 0 && code[offset - 1] == CONSTANT_CLASS ? reader.readUTF8(offset, buffer) : "[";
            if (!name.startsWith("[")
                    && !name.startsWith("io/pbft/")
                    && !name.startsWith("org/jspecify/")
                    && !HostedJar.isSupplied(className(name))
                    && jar.getEntry(name + ".class") == null) {
                warnings.add(className(reader.getClassName()) + ": the class " + className(name)
                        + " is missing, because a replica hides its class path. Bundle it into the jar");
            }
        }
        return warnings;
    }

    private static String className(String entry) {
        return entry.replaceFirst("\\.class$", "").replace('/', '.');
    }
}

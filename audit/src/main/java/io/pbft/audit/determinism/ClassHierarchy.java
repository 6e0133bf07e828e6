package io.pbft.audit.determinism;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.ZipFile;
import org.objectweb.asm.tree.ClassNode;

/** Finds classes and inherited methods in the JDK and in a jar, without loading them. */
final class ClassHierarchy {
    private final ZipFile jar;
    private final Map<String, Optional<ClassNode>> classes = new HashMap<>();
    private final Map<String, List<String>> supertypes = new HashMap<>();

    ClassHierarchy(ZipFile jar) {
        this.jar = jar;
    }

    Optional<ClassNode> find(String type) {
        return classes.computeIfAbsent(type, key -> {
            try (InputStream jdk = ClassLoader.getPlatformClassLoader().getResourceAsStream(type + ".class")) {
                byte[] code = jdk == null ? JarScan.read(jar, type + ".class") : jdk.readAllBytes();
                return code.length == 0 ? Optional.empty() : Optional.of(ClassFiles.parse(code));
            } catch (IOException | RuntimeException e) {
                // The scan reports a corrupt class when it reaches that class.
                return Optional.empty();
            }
        });
    }

    /** Returns a class with all its superclasses and interfaces, as far as the jar and the JDK know them. */
    List<String> supertypes(String type) {
        return supertypes.computeIfAbsent(type, _ -> {
            List<String> all = new ArrayList<>(List.of(type));
            for (int i = 0; i < all.size(); i++) {
                find(all.get(i)).stream()
                        .flatMap(it -> Stream.concat(Stream.ofNullable(it.superName), it.interfaces.stream()))
                        .filter(parent -> !all.contains(parent))
                        .forEach(all::add);
            }
            return all;
        });
    }

    /** Returns the members of a class and its superclasses that have this name and these parameters, nearest first. */
    Stream<String> declarations(String owner, String name, String descriptor) {
        String parameters = descriptor.substring(0, descriptor.indexOf(')') + 1);
        Set<String> seen = new HashSet<>();
        return Stream.iterate(
                        find(owner),
                        type -> type.isPresent() && seen.add(type.get().name),
                        type -> type.map(it -> it.superName).flatMap(this::find))
                .flatMap(Optional::stream)
                .flatMap(type -> type.methods.stream()
                        .filter(method -> method.name.equals(name) && method.desc.startsWith(parameters))
                        .map(method -> type.name + "." + name + method.desc));
    }
}

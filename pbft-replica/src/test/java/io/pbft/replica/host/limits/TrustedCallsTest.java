package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.host.bytecode.JarClasses;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.URI;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.objectweb.asm.Type;

/** Compares the JDK's methods that the batch budget trusts with their classification. */
class TrustedCallsTest {
    private static final Path UNSIZED = Path.of("src/test/resources/unsized-calls.txt");

    @Test
    void everyTrustedMethodIsPricedOrListedAsUnsized() throws Exception {
        AgreedCode agreed = new AgreedCode("None", _ -> null, FeatureLevel.NEWEST);
        Map<String, Set<String>> withNumbers = new TreeMap<>();
        Map<String, Set<String>> others = new TreeMap<>();
        for (Class<?> type : publicTypes()) {
            for (Executable method : Stream.<Executable>concat(
                            Stream.of(type.getMethods()), Stream.of(type.getConstructors()))
                    .toList()) {
                String name = method instanceof Method plain ? plain.getName() : "<init>";
                String member = Type.getInternalName(type) + "." + name + descriptor(method);
                if (agreed.isListed(member)
                        && Instrumenter.findSized(member, _ -> false, new JarClasses(Map.of()), FeatureLevel.NEWEST)
                                < 0) {
                    Class<?> owner = method.getDeclaringClass();
                    String shape = descriptor(method).replaceAll("\\).*", ")").replaceAll("L[^;]+;", "L");
                    if (shape.matches(".*(?<!\\[)[IJ].*")
                            && !owner.getPackageName().matches("java\\.(time(?!\\.format).*|util\\.function)")) {
                        withNumbers
                                .computeIfAbsent(owner.getName(), _ -> new TreeSet<>())
                                .add(name + shape.replaceAll("\\[.", "["));
                    } else {
                        others.computeIfAbsent(owner.getPackageName(), _ -> new TreeSet<>())
                                .add(method.toString());
                    }
                }
            }
        }
        Set<String> found = new TreeSet<>();
        withNumbers.forEach((type, methods) -> methods.forEach(method -> found.add(type + " " + method)));
        others.forEach((name, methods) -> found.add(name + " " + methods.size()));

        assertThat(found)
                .as(
                        "Review the JDK's new methods. If a size is an argument, price the method at a new feature"
                                + " level. List the rest in %s",
                        UNSIZED)
                .containsExactlyInAnyOrderElementsOf(listed());
    }

    private static Set<String> listed() throws IOException {
        return Stream.of(Files.readString(UNSIZED)
                        .replaceAll("(?m)^#.*", "")
                        .strip()
                        .split("\\R+(?=\\S)"))
                .map(entry -> List.of(entry.split("\\s+")))
                .flatMap(words -> words.stream().skip(1).map(word -> words.getFirst() + " " + word))
                .collect(Collectors.toSet());
    }

    private static String descriptor(Executable method) {
        return method instanceof Method plain
                ? Type.getMethodDescriptor(plain)
                : Type.getConstructorDescriptor((Constructor<?>) method);
    }

    private static List<Class<?>> publicTypes() throws IOException, ClassNotFoundException {
        Path root = FileSystems.getFileSystem(URI.create("jrt:/")).getPath("/modules/java.base");
        List<Class<?>> types = new ArrayList<>();
        try (Stream<Path> files = Files.walk(root.resolve("java"))) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".class")).toList()) {
                Class<?> type = Class.forName(
                        root.relativize(file).toString().replace(".class", "").replace('/', '.'), false, null);
                if (Modifier.isPublic(type.getModifiers())) {
                    types.add(type);
                }
            }
        }
        return types;
    }
}

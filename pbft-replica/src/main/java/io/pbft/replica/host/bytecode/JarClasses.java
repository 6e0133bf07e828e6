package io.pbft.replica.host.bytecode;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.tree.ClassNode;

/**
 * Follows the inheritance among the classes of a jar without loading them.
 *
 * @param classFiles returns the class with an internal name, or null if the jar lacks it
 */
public record JarClasses(Function<String, byte @Nullable []> classFiles) {
    public JarClasses(Map<String, byte[]> entries) {
        this(name -> entries.get(name + ".class"));
    }

    /**
     * Returns the nearest of a class and its supertypes that declares a method, given as "name descriptor".
     *
     * @param declaresOutside tests whether a type of pbft has the method
     */
    public Optional<String> findDeclaration(String owner, String method, Predicate<String> declaresOutside) {
        List<String> types = new ArrayList<>(List.of(owner));
        for (int i = 0; i < types.size(); i++) {
            ClassNode type = parse(types.get(i));
            if (type.methods.stream().anyMatch(each -> method.equals(each.name + " " + each.desc))) {
                return Optional.of(types.get(i));
            }
            types.addAll(Stream.concat(Stream.ofNullable(type.superName), type.interfaces.stream())
                    .filter(parent -> !types.contains(parent))
                    .toList());
        }
        return types.stream().filter(declaresOutside).findFirst();
    }

    /** A class that is absent or malformed has neither methods nor supertypes. */
    private ClassNode parse(String name) {
        ClassNode type = new ClassNode();
        byte[] code = classFiles.apply(name);
        try {
            if (code != null) {
                ClassRewriter.reader(code).accept(type, ClassReader.SKIP_CODE);
            }
            return type;
        } catch (RuntimeException malformed) {
            return new ClassNode();
        }
    }
}

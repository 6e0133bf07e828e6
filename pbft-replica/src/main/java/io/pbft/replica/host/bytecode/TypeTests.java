package io.pbft.replica.host.bytecode;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.TypeInsnNode;

/**
 * Finds the interfaces that decide the keys of an index function, for its {@link IndexDigest}. Superclasses need no such
 * search, even for a catch clause, because the digest covers the constructors that name them. The result is replicated, so a
 * change needs a new feature level.
 */
final class TypeTests {
    private static final String CATCHES_CAST = "java/lang/(Throwable|(Runtime|ClassCast)?Exception)";

    /** Returns a class of the jar, or an empty class for any other name. */
    private final Function<String, ClassNode> classes;

    private final Set<String> tested = new HashSet<>();
    private final Set<String> casts = new HashSet<>();
    private final Set<String> called = new HashSet<>(IndexDigest.CALLBACKS);

    /** @param methods all code that the digest covers */
    TypeTests(Function<String, ClassNode> classes, List<MethodNode> methods) {
        this.classes = classes;
        methods.forEach(method -> method.instructions.forEach(this::add));
        // Generic code is full of casts. Without a handler, a cast that fails yields no key.
        if (methods.stream()
                .flatMap(method -> method.tryCatchBlocks.stream())
                .anyMatch(block -> block.type == null || block.type.matches(CATCHES_CAST))) {
            tested.addAll(casts);
        }
    }

    private void add(AbstractInsnNode node) {
        switch (node) {
            case TypeInsnNode test when test.getOpcode() == Opcodes.INSTANCEOF -> tested.add(elementOf(test.desc));
            case TypeInsnNode cast when cast.getOpcode() == Opcodes.CHECKCAST -> casts.add(elementOf(cast.desc));
            case MethodInsnNode call -> called.add(call.name);
            case InvokeDynamicInsnNode dynamic -> {
                for (Object argument : dynamic.bsmArgs) {
                    if (argument instanceof Handle target) {
                        called.add(target.getName());
                    } else if (argument instanceof Type label && dynamic.name.equals("typeSwitch")) {
                        tested.add(elementOf(label.getInternalName()));
                    }
                }
            }
            default -> {}
        }
    }

    private static String elementOf(String type) {
        return type.replaceAll("^\\[+L|;$", "");
    }

    /** Returns the pairs of one of these types and a deciding interface. It is empty if the function tests no interface. */
    SortedSet<String> describe(Collection<String> types) {
        // An interface outside the jar can extend any other one, and its class file may differ between replicas.
        boolean testsSupplied = tested.stream().anyMatch(name -> classes.apply(name).name == null);
        SortedSet<String> pairs = new TreeSet<>();
        for (String type : types) {
            for (String name : interfacesOf(type)) {
                ClassNode parent = classes.apply(name);
                if (parent.name == null ? testsSupplied : tested.contains(name) || hasCalledDefault(parent)) {
                    pairs.add(type + ";" + name);
                }
            }
        }
        return pairs;
    }

    private boolean hasCalledDefault(ClassNode type) {
        int notDefault = Opcodes.ACC_ABSTRACT | Opcodes.ACC_STATIC | Opcodes.ACC_PRIVATE;
        return type.methods.stream()
                .anyMatch(method -> (method.access & notDefault) == 0 && called.contains(method.name));
    }

    /** Omits the interfaces of a superclass, because the digest lists that class too. */
    private List<String> interfacesOf(String type) {
        List<String> all = new ArrayList<>(classes.apply(type).interfaces);
        for (int i = 0; i < all.size(); i++) {
            classes.apply(all.get(i)).interfaces.stream()
                    .filter(name -> !all.contains(name))
                    .forEachOrdered(all::add);
        }
        return all;
    }
}

package io.pbft.replica.host.limits;

import io.pbft.replica.host.bytecode.ClassRewriter;
import java.io.IOException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Enumeration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGeneratorFactory;
import java.util.stream.Stream;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Makes the random number generators of the module {@code jdk.random} available to jars of feature level 5.
 *
 * <p>Java 17 lists its generators once per JVM, through the context class loader of the first caller. A jar's loader cannot
 * see that module, so this class has the list built first. An earlier jar must still fail as in release 0.6.0, so its
 * lookups are rewritten.
 */
public final class JdkGenerators {
    private static final String LOOKUP = "java/util/random/RandomGenerator[\\w$]*\\.(of|getDefault|all)";
    private static final String CHECK = "(Ljava/lang/String;)Ljava/lang/String;";
    private static final String SELF = Type.getInternalName(JdkGenerators.class);

    /** The generators that a jar would not have found without this class. */
    private static final List<String> ADDED = listGenerators();

    private JdkGenerators() {}

    private static List<String> listGenerators() {
        Module module = ModuleLayer.boot().findModule("jdk.random").orElse(null);
        if (module == null || ClassLoader.getPlatformClassLoader().equals(module.getClassLoader())) {
            return List.of();
        }
        // If an embedding application has already built the list, earlier jars have always seen all of it.
        AtomicBoolean builtNow = new AtomicBoolean();
        ClassLoader previous = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(new ClassLoader(module.getClassLoader()) {
            @Override
            public Enumeration<URL> getResources(String name) throws IOException {
                builtNow.set(true);
                return super.getResources(name);
            }
        });
        try {
            return RandomGeneratorFactory.all()
                    .filter(factory -> builtNow.get() && !factory.group().equals("Legacy"))
                    .map(RandomGeneratorFactory::name)
                    .toList();
        } finally {
            Thread.currentThread().setContextClassLoader(previous);
        }
    }

    /** Returns the class to define. Call it after the instrumentation, so that the counted steps stay the same. */
    public static byte[] adapt(byte[] classFile, ClassLoader loader, boolean available) {
        if (available
                || ADDED.isEmpty()
                || !new String(classFile, StandardCharsets.ISO_8859_1).contains("util/random/")) {
            return classFile;
        }
        JdkGenerators.class.getModule().addExports(JdkGenerators.class.getPackageName(), loader.getUnnamedModule());
        try {
            return ClassRewriter.rewrite(
                    classFile,
                    type -> List.copyOf(type.methods)
                            .forEach(method -> method.instructions.forEach(node -> redirect(type, node))));
        } catch (RuntimeException malformed) {
            return classFile;
        }
    }

    private static void redirect(ClassNode type, AbstractInsnNode node) {
        if (node instanceof MethodInsnNode call && (call.owner + "." + call.name).matches(LOOKUP)) {
            Handle guarded =
                    guard(type, new Handle(Opcodes.H_INVOKESTATIC, call.owner, call.name, call.desc, call.itf));
            call.owner = guarded.getOwner();
            call.name = guarded.getName();
            call.itf = guarded.isInterface();
        } else if (node instanceof InvokeDynamicInsnNode call) {
            Arrays.asList(call.bsmArgs)
                    .replaceAll(argument ->
                            argument instanceof Handle it && (it.getOwner() + "." + it.getName()).matches(LOOKUP)
                                    ? guard(type, it)
                                    : argument);
        }
    }

    /** Adds a method to the class that performs the lookup without the added generators. */
    private static Handle guard(ClassNode type, Handle lookup) {
        int access = Opcodes.ACC_PRIVATE | Opcodes.ACC_STATIC | Opcodes.ACC_SYNTHETIC;
        MethodNode method = new MethodNode(access, "pbft$" + type.methods.size(), lookup.getDesc(), null, null);
        if (lookup.getName().equals("of")) {
            method.visitVarInsn(Opcodes.ALOAD, 0);
            method.visitMethodInsn(Opcodes.INVOKESTATIC, SELF, "check", CHECK, false);
        } else if (lookup.getName().equals("getDefault")) {
            method.visitLdcInsn("L32X64MixRandom");
            method.visitMethodInsn(Opcodes.INVOKESTATIC, SELF, "check", CHECK, false);
        }
        String owner = lookup.getName().equals("all") ? SELF : lookup.getOwner();
        method.visitMethodInsn(Opcodes.INVOKESTATIC, owner, lookup.getName(), lookup.getDesc(), lookup.isInterface());
        method.visitInsn(Opcodes.ARETURN);
        method.visitMaxs(2, 1);
        type.methods.add(method);
        boolean isInterface = (type.access & Opcodes.ACC_INTERFACE) != 0;
        return new Handle(Opcodes.H_INVOKESTATIC, type.name, method.name, method.desc, isInterface);
    }

    /** The message is that of the JDK, and becomes a replicated result. */
    public static String check(String name) {
        if (ADDED.contains(name)) {
            throw new IllegalArgumentException(
                    "No implementation of the random number generator algorithm \"" + name + "\" is available");
        }
        return name;
    }

    public static Stream<?> all() {
        return RandomGeneratorFactory.all().filter(factory -> !ADDED.contains(factory.name()));
    }
}

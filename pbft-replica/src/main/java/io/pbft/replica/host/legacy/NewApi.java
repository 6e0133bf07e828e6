package io.pbft.replica.host.legacy;

import io.pbft.replica.host.bytecode.ClassRewriter;
import io.pbft.replica.host.bytecode.JarClasses;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Hides the API of a feature level from a jar that was activated at a lower one. A replica of an earlier release may run the same
 * jar, so each use must fail at the same instruction and with the same error as there.
 */
public final class NewApi {
    /** The API that release 0.5.0 lacks. */
    public static final NewApi LEVEL_4 = new NewApi(4, "new-api.txt");

    /** The API that release 0.6.0 lacks. */
    public static final NewApi LEVEL_5 = new NewApi(5, "new-api-5.txt");

    /** The API that release 0.7.0 lacks. */
    public static final NewApi LEVEL_6 = new NewApi(6, "new-api-6.txt");

    /** The API that release 0.9.0 lacks. */
    public static final NewApi LEVEL_7 = new NewApi(7, "new-api-7.txt");

    /** The API that release 0.10.0 lacks. */
    public static final NewApi LEVEL_8 = new NewApi(8, "new-api-8.txt");

    /** A jar can catch the error and store its message, so the text must not change. */
    private static final String ADVICE = "this API needs a jar that was activated at feature level ";

    // The tags in the constant pool: a class, and the range of references to fields and methods.
    private static final int CLASS = 7;
    private static final int FIELD = 9;
    private static final int INTERFACE_METHOD = 11;

    private final int level;

    /** Types as "owner" and members as "owner.name descriptor". The file of a released level must not change. */
    private final Set<String> names;

    private NewApi(int level, String file) {
        this.level = level;
        this.names = readNames(file);
    }

    public static List<NewApi> hiddenAt(int level) {
        return Stream.of(LEVEL_4, LEVEL_5, LEVEL_6, LEVEL_7, LEVEL_8)
                .filter(api -> api.level > level)
                .toList();
    }

    public int level() {
        return level;
    }

    private static Set<String> readNames(String file) {
        try (InputStream in = Objects.requireNonNull(NewApi.class.getResourceAsStream(file))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().collect(Collectors.toSet());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public boolean isNewClass(String className) {
        // Release 0.5.0 has the test kit, but its pbft.jar does not.
        return names.contains(className.replace('.', '/')) || (level == 4 && className.startsWith("io.pbft.testing."));
    }

    /** A call of an inherited method names the jar's subclass. Release 0.6.0 did not hide those calls for level 4. */
    private boolean isNew(String name, JarClasses jar) {
        int dot = name.indexOf('.');
        if (names.contains(name) || level == 4 || dot < 0) {
            return names.contains(name);
        }
        String member = name.substring(dot);
        Predicate<String> hasMember = type -> names.contains(type + member);
        return names.stream().anyMatch(each -> each.endsWith(member))
                && jar.findDeclaration(name.substring(0, dot), member.substring(1), hasMember)
                        .filter(hasMember)
                        .isPresent();
    }

    /** Returns the name of the first new type or member that a class refers to. */
    public Optional<String> firstUse(byte[] classFile, JarClasses jar) {
        try {
            ClassReader reader = ClassRewriter.reader(classFile);
            char[] buffer = new char[reader.getMaxStringLength()];
            for (int item = 1; item < reader.getItemCount(); item++) {
                int offset = reader.getItem(item);
                int tag = offset == 0 ? 0 : reader.readByte(offset - 1);
                String name = tag == CLASS ? reader.readUTF8(offset, buffer) : "";
                if (tag >= FIELD && tag <= INTERFACE_METHOD) {
                    int member = reader.getItem(reader.readUnsignedShort(offset + 2));
                    name = reader.readClass(offset, buffer) + "." + reader.readUTF8(member, buffer) + " "
                            + reader.readUTF8(member + 2, buffer);
                }
                if (isNew(name, jar)) {
                    return Optional.of(name.replaceAll(" .*", "").replace('/', '.'));
                }
            }
            return Optional.empty();
        } catch (RuntimeException malformed) {
            return Optional.empty();
        }
    }

    /** Returns a class in which each use of a new member throws. The class loader must hide the new types. */
    public byte[] hideMembers(byte[] classFile, JarClasses jar, ClassLoader loader) {
        if (firstUse(classFile, jar).isEmpty()) {
            return classFile;
        }
        NewApi.class.getModule().addExports(NewApi.class.getPackageName(), loader.getUnnamedModule());
        return ClassRewriter.rewrite(classFile, type -> {
            // An earlier release never calls the override of a new method, such as State.timers in a wrapper of the
            // state.
            type.methods.removeIf(
                    method -> isNewClass(Type.getReturnType(method.desc).getClassName())
                            && names.stream().anyMatch(name -> name.endsWith("." + method.name + " " + method.desc)));
            for (MethodNode method : type.methods) {
                for (AbstractInsnNode node : method.instructions.toArray()) {
                    if (members(node).anyMatch(member -> isNew(member, jar))) {
                        String name = node instanceof FieldInsnNode ? "missingField" : "missingMethod";
                        method.instructions.insertBefore(
                                node,
                                new MethodInsnNode(
                                        Opcodes.INVOKESTATIC, Type.getInternalName(NewApi.class), name + level, "()V"));
                    }
                }
            }
        });
    }

    private static Stream<String> members(AbstractInsnNode node) {
        if (node instanceof MethodInsnNode call) {
            return Stream.of(call.owner + "." + call.name + " " + call.desc);
        } else if (node instanceof FieldInsnNode field) {
            return Stream.of(field.owner + "." + field.name + " " + field.desc);
        }
        return Stream.of(node instanceof InvokeDynamicInsnNode call ? call.bsmArgs : new Object[0])
                .map(argument ->
                        argument instanceof Handle it ? it.getOwner() + "." + it.getName() + " " + it.getDesc() : "");
    }

    public static void missingMethod4() {
        throw new NoSuchMethodError(ADVICE + 4);
    }

    public static void missingField4() {
        throw new NoSuchFieldError(ADVICE + 4);
    }

    public static void missingMethod5() {
        throw new NoSuchMethodError(ADVICE + 5);
    }

    public static void missingField5() {
        throw new NoSuchFieldError(ADVICE + 5);
    }

    public static void missingMethod6() {
        throw new NoSuchMethodError(ADVICE + 6);
    }

    public static void missingField6() {
        throw new NoSuchFieldError(ADVICE + 6);
    }

    public static void missingMethod7() {
        throw new NoSuchMethodError(ADVICE + 7);
    }

    public static void missingField7() {
        throw new NoSuchFieldError(ADVICE + 7);
    }

    public static void missingMethod8() {
        throw new NoSuchMethodError(ADVICE + 8);
    }

    public static void missingField8() {
        throw new NoSuchFieldError(ADVICE + 8);
    }
}

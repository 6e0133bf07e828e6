package io.pbft.replica.limits;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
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
 * Hides the API that release 0.5.0 lacks from a jar without limits. A replica of that release may run the same jar, so each use
 * must fail at the same instruction and with the same error as there.
 */
public final class NewApi {
    /** Types as "owner" and members as "owner.name descriptor". NewApiTest generates the file. */
    private static final Set<String> NAMES = readNames();

    private static final String ADVICE = "this API needs a jar that was activated at feature level 4";

    // The tags in the constant pool: a class, and the range of references to fields and methods.
    private static final int CLASS = 7;
    private static final int FIELD = 9;
    private static final int INTERFACE_METHOD = 11;

    private NewApi() {}

    private static Set<String> readNames() {
        try (InputStream in = Objects.requireNonNull(NewApi.class.getResourceAsStream("new-api.txt"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().collect(Collectors.toSet());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static boolean isNewClass(String className) {
        // Release 0.5.0 has the test kit, but its pbft.jar does not.
        return NAMES.contains(className.replace('.', '/')) || className.startsWith("io.pbft.testing.");
    }

    /** Returns the name of the first new type or member that a class refers to. */
    public static Optional<String> firstUse(byte[] classFile) {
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
                if (NAMES.contains(name)) {
                    return Optional.of(name.replaceAll(" .*", "").replace('/', '.'));
                }
            }
            return Optional.empty();
        } catch (RuntimeException malformed) {
            return Optional.empty();
        }
    }

    /** Returns a class in which each use of a new member throws. The class loader must hide the new types. */
    public static byte[] hideMembers(byte[] classFile, ClassLoader loader) {
        if (firstUse(classFile).isEmpty()) {
            return classFile;
        }
        NewApi.class.getModule().addExports(NewApi.class.getPackageName(), loader.getUnnamedModule());
        return ClassRewriter.rewrite(classFile, type -> {
            // Release 0.5.0 never calls the override of a new method, such as State.timers in a wrapper of the state.
            type.methods.removeIf(
                    method -> isNewClass(Type.getReturnType(method.desc).getClassName())
                            && NAMES.stream().anyMatch(name -> name.endsWith("." + method.name + " " + method.desc)));
            for (MethodNode method : type.methods) {
                for (AbstractInsnNode node : method.instructions.toArray()) {
                    if (members(node).anyMatch(NAMES::contains)) {
                        String name = node instanceof FieldInsnNode ? "missingField" : "missingMethod";
                        method.instructions.insertBefore(
                                node,
                                new MethodInsnNode(
                                        Opcodes.INVOKESTATIC, Type.getInternalName(NewApi.class), name, "()V"));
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

    public static void missingMethod() {
        throw new NoSuchMethodError(ADVICE);
    }

    public static void missingField() {
        throw new NoSuchFieldError(ADVICE);
    }
}
